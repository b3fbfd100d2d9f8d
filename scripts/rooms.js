// Checks the rooms. An import leads only to a room that rooms.json permits, and only through its doors (index.ts;
// public.ts for the public API). No two files import each other, not even through others. The wings common and core do
// not know what is built on them, and only app uses core (S13). Imports between the parts of a room go one way. Pure
// rooms have no await, clock, timer, randomness, process or I/O. No file is longer than 700 lines.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, posix, relative, sep } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const { rooms, inside, doors, pure, noIo, platform, libraries, escaping } = JSON.parse(
  readFileSync(join(root, 'scripts', 'rooms.json'), 'utf8'),
);
const IMPURE =
  /\b(Date\.now|new Date\(\)|Math\.random|setTimeout|setInterval|setImmediate|queueMicrotask|process\.|performance\.now|crypto\.)/;
const LINES_MAX = 700;
/** A file of the core that is longer than this must say why: "The file is long because …". */
const CORE_LINES = 450;
const ROOM_DOORS = ['index.ts', 'public.ts'];
const errors = [];
const escapes = [];
/** Imports of each file. */
const importsOf = new Map();

function sourceFiles(directory) {
  return readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    if (statSync(path).isDirectory()) return sourceFiles(path);
    return /\.tsx?$/.test(path) ? [path] : [];
  });
}

/** Folders of src/ that contain rooms. All other folders are rooms themselves. */
const WINGS = ['common', 'core'];
const inWing = Object.fromEntries(
  WINGS.map((wing) => [wing, readdirSync(join(root, 'src', wing))]),
);

/** Returns the room of a file, and its path there. The folders of src/ and proof/, and bench/, are rooms, too. */
function placeOf(file) {
  const [folder, ...rest] = file.split('/');
  if (folder === 'bench') return [folder, ...rest];
  return WINGS.includes(rest[0]) ? rest.slice(1) : rest;
}

/** A room must not be permitted to import what its wing may not know. */
function checkWings(room, imported) {
  const { common, core } = inWing;
  const isProof = ['bench', 'chaos', 'sim'].includes(room);
  for (const other of imported) {
    const arrow = `rooms.json: ${room} -> ${other}`;
    if (common.includes(room) && !common.includes(other))
      errors.push(`${arrow}: common could not be understood without the rest any more`);
    else if (core.includes(room) && ![...common, ...core].includes(other))
      errors.push(`${arrow}: the database could not be read or changed without its tools any more`);
    else if (core.includes(other) && !core.includes(room) && room !== 'app' && !isProof)
      errors.push(`${arrow}: ${room} would break with each change inside the database; use app`);
  }
}

/**
 * Files that import each other in a circle can only be understood together. Files without remaining imports are removed
 * until only circles are left.
 */
function checkFileCircles() {
  const left = new Map(importsOf);
  for (;;) {
    const free = [...left].filter(([, imported]) => !imported.some((other) => left.has(other)));
    for (const [file] of free) left.delete(file);
    if (free.length > 0) continue;
    const [first] = left.keys();
    if (first === undefined) return;
    const path = [first];
    while (!path.slice(0, -1).includes(path.at(-1)))
      path.push(left.get(path.at(-1)).find((other) => left.has(other)));
    const circle = path.slice(path.indexOf(path.at(-1)));
    for (const file of circle) left.delete(file);
    errors.push(
      `circle of files: ${circle.join(' -> ')}; move what they share, often a type, to a file below them`,
    );
  }
}

function checkImports(file, room, text) {
  for (const [, specifier] of text.matchAll(/(?:from|import)\s*\(?\s*['"]([^'"]+)['"]/g)) {
    if (!specifier.startsWith('.')) {
      const known = libraries[room]?.includes(specifier) === true;
      if (!known && (pure.includes(room) || noIo.includes(room))) {
        errors.push(`${file}: ${room} imports "${specifier}"`);
      }
      continue;
    }
    const target = posix.join(posix.dirname(file), specifier);
    importsOf.get(file).push(target);
    const [targetRoom, ...rest] = placeOf(target);
    if (targetRoom === room) checkInside(file, room, placeOf(file).slice(1), rest);
    else if (!rooms[room].includes(targetRoom))
      errors.push(`${file}: ${room} -> ${targetRoom} is not allowed`);
    else if (!ROOM_DOORS.includes(rest.join('/')))
      errors.push(`${file}: use the door of ${targetRoom}, not ${specifier}`);
  }
}

/** Returns the part of a room to which a file belongs: its folder, or the file itself at the top of the room. */
const subRoom = (path) => (path.length > 1 ? `${path[0]}/` : path[0].replace(/\.tsx?$/, ''));

/** Files at the top of a room that no part needs may import everything in it. */
function checkInside(file, room, from, to) {
  const [here, there] = [subRoom(from), subRoom(to)];
  const allowed = inside[room]?.[here];
  if (here === there) return;
  if (allowed === undefined) {
    if (here.endsWith('/')) errors.push(`${file}: no sub-room "${here}" of ${room} in rooms.json`);
  } else if (!allowed.includes(there))
    errors.push(`${file}: ${here} -> ${there} is not allowed within ${room}`);
}

function checkPurity(file, room, text) {
  text.split('\n').forEach((line, index) => {
    const code = line.replace(/'[^']*'/g, "''").replace(/\/\/.*|^\s*\/?\*.*/, '');
    const at = `${file}:${index + 1}`;
    if (/biome-ignore|@ts-(ignore|expect-error)|\bas unknown as\b|\bas never\b/.test(line))
      escapes.push(`${at}: ${line.trim()}`);
    const impure = code.match(IMPURE);
    if (impure && (pure.includes(room) || noIo.includes(room)))
      errors.push(`${at}: ${room} uses ${impure[0]}`);
    if (pure.includes(room) && /\bawait\b/.test(code)) errors.push(`${at}: pure room awaits`);
  });
}

/** `arrows`: permitted imports of each name. These must be in the list themselves. */
function checkCycles(arrows, name, path = []) {
  if (path.includes(name)) {
    // Each circle is reported once, beginning with its first name.
    if (name === path[0] && path.every((it) => it >= name))
      errors.push(`cycle: ${[...path, name].join(' -> ')}`);
  } else if (arrows[name] === undefined)
    errors.push(`rooms.json: "${name}" has no list of its own`);
  else for (const next of arrows[name]) checkCycles(arrows, next, [...path, name]);
}

for (const path of ['src', 'proof', 'bench'].flatMap((name) => sourceFiles(join(root, name)))) {
  // With slashes on every system, as in rooms.json.
  const file = relative(root, path).replaceAll(sep, '/');
  const text = readFileSync(path, 'utf8');
  // Tests and their helpers are not built, and may use any rooms.
  const isTest = file.endsWith('.test.ts') || file.split('/').includes('testing');
  const [room, ...rest] = placeOf(file);
  const lines = text.split('\n').length - 1;
  if (lines > LINES_MAX) errors.push(`${file}: longer than ${LINES_MAX} lines`);
  // Test helpers, and the few files in which a room uses the platform, are not part of its logic.
  if (isTest || platform.includes(file)) continue;
  if (file.startsWith('src/core') && lines > CORE_LINES && !/\blong because\b/i.test(text)) {
    errors.push(`${file}: longer than ${CORE_LINES} lines, and does not say "long because …"`);
  }
  if (rest.length === 0) {
    if (!doors.includes(room)) errors.push(`${file}: not a door of the package`);
  } else if (!rooms[room]) errors.push(`${file}: no room "${room}" in rooms.json`);
  else {
    importsOf.set(file, []);
    checkImports(file, room, text);
    checkPurity(file, room, text);
  }
}
checkFileCircles();
for (const [room, imported] of Object.entries(rooms)) checkWings(room, imported);
for (const arrows of [rooms, ...Object.values(inside)])
  for (const name of Object.keys(arrows)) checkCycles(arrows, name);

const unlisted = escapes.filter((line) => !escaping.includes(line.split(':')[0]));
for (const line of unlisted) errors.push(`escape in a file that rooms.json does not list: ${line}`);

for (const error of errors) console.error(error);
console.log(
  `rooms: ${errors.length === 0 ? 'ok' : `${errors.length} errors`}, ${escapes.length} listed escapes`,
);
process.exit(errors.length === 0 ? 0 : 1);
