// Checks the structure of the code against modules.json.
// - A module imports only the modules listed for it, and only through their entry points: index.ts, and public.ts for
//   the public API. Imports between the parts of a module go one way, and files form no import cycle.
// - The layers common and core do not know what is built on them, and only app, backups and host use core (S13).
// - In src/, only tests import from test/, proof/ or bench/.
// - Pure modules use no await, clock, timer, randomness, process or I/O.
// - Each file in a folder `dqlite` or `stored` says what it serves (docs/architecture.md#code-for-earlier-releases).
// - No file is longer than 700 lines.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, posix, relative, sep } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '../..');
const { modules, inside, entryPoints, pure, noIo, platform, libraries, escaping } = JSON.parse(
  readFileSync(join(root, 'scripts', 'check', 'modules.json'), 'utf8'),
);
const IMPURE =
  /\b(Date\.now|new Date\(\)|Math\.random|setTimeout|setInterval|setImmediate|queueMicrotask|process\.|performance\.now|crypto\.)/;
const LINES_MAX = 700;
/** A file of the core that is longer than this must say why: "The file is long because …". */
const CORE_LINES = 450;
const MODULE_ENTRY_POINTS = ['index.ts', 'public.ts'];
/** The folders that mirror their module, with the words that begin a comment in each of their files. */
const MIRRORS = new Map([
  ['dqlite', 'Serves C dqlite: '],
  ['stored', 'Serves stored data: '],
]);
/** dqlite's protocol is Quorate's own too, so this folder is an ordinary part of its module. */
const PROTOCOL_FOLDER = 'wire/dqlite';
const mirrorOf = (module, folder) =>
  `${module}/${folder}` === PROTOCOL_FOLDER ? undefined : MIRRORS.get(folder);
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

/** Folders of src/ that contain modules. All other folders are modules themselves. */
const LAYERS = ['common', 'core'];
const inLayer = Object.fromEntries(
  LAYERS.map((layer) => [layer, readdirSync(join(root, 'src', layer))]),
);

/** Returns the module of a file, and its path there. The folders of src/ and proof/, and bench/, are modules, too. */
function locate(file) {
  const [folder, ...rest] = file.split('/');
  if (folder === 'bench') return [folder, ...rest];
  return LAYERS.includes(rest[0]) ? rest.slice(1) : rest;
}

/** The modules that may know the inside of the core. The last three are not shipped. */
const USING_CORE = ['app', 'backups', 'host', 'bench', 'chaos', 'sim'];

/** A module must not be permitted to import what its layer may not know. */
function checkLayers(module, imported) {
  const { common, core } = inLayer;
  for (const other of imported) {
    const arrow = `modules.json: ${module} -> ${other}`;
    if (common.includes(module) && !common.includes(other))
      errors.push(`${arrow}: common must not depend on other layers`);
    else if (core.includes(module) && ![...common, ...core].includes(other))
      errors.push(`${arrow}: core must not depend on the tools built on it`);
    else if (core.includes(other) && !core.includes(module) && !USING_CORE.includes(module))
      errors.push(`${arrow}: only app, backups and host may import from core; go through app`);
  }
}

/**
 * Files that import each other in a cycle can only be understood together. Files without remaining imports are removed
 * until only cycles are left.
 */
function checkFileCycles() {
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
    const cycle = path.slice(path.indexOf(path.at(-1)));
    for (const file of cycle) left.delete(file);
    errors.push(
      `cycle of files: ${cycle.join(' -> ')}; move what they share, often a type, to a file below them`,
    );
  }
}

const specifiersOf = (text) =>
  [...text.matchAll(/(?<!['"])\b(?:from|import)\s*\(?\s*['"]([^'"]+)['"]/g)].map(
    (match) => match[1],
  );

/** The product must not depend on the code that tests it. Returns false if `file` does. */
function checkStaysInSrc(file, text) {
  const outside = specifiersOf(text).find(
    (specifier) =>
      specifier.startsWith('.') && !posix.join(posix.dirname(file), specifier).startsWith('src/'),
  );
  if (outside === undefined) return true;
  errors.push(`${file}: imports ${outside} from outside src/; test helpers belong in test/support`);
  return false;
}

/** The test helpers that proof/ and bench/ may import too. */
const LAUNCH_HELPERS = 'test/support/launch/';

function checkImports(file, module, text) {
  for (const specifier of specifiersOf(text)) {
    if (!specifier.startsWith('.')) {
      const known = libraries[module]?.includes(specifier) === true;
      if (!known && (pure.includes(module) || noIo.includes(module))) {
        errors.push(`${file}: ${module} imports "${specifier}"`);
      }
      continue;
    }
    const target = posix.join(posix.dirname(file), specifier);
    if (target.startsWith(LAUNCH_HELPERS)) continue;
    importsOf.get(file).push(target);
    const [targetModule, ...rest] = locate(target);
    if (targetModule === module) checkInside(file, module, locate(file).slice(1), rest);
    else if (!modules[module].includes(targetModule))
      errors.push(`${file}: ${module} -> ${targetModule} is not allowed`);
    else if (!MODULE_ENTRY_POINTS.includes(rest.join('/')))
      errors.push(`${file}: use the entry point of ${targetModule}, not ${specifier}`);
  }
}

/**
 * Returns the part of a module to which a file belongs: its folder, or the file itself at the top of the module. The
 * folders `dqlite` and `stored` mirror the module, so `dqlite/links/` belongs to `links/`.
 */
function partOf(module, [first, ...rest]) {
  if (mirrorOf(module, first) !== undefined) return partOf(module, rest);
  return rest.length > 0 ? `${first}/` : first.replace(/\.tsx?$/, '');
}

/** Files at the top of a module that no part needs may import everything in it. */
function checkInside(file, module, from, to) {
  const [here, there] = [partOf(module, from), partOf(module, to)];
  const allowed = inside[module]?.[here];
  if (here === there) return;
  if (allowed === undefined) {
    if (here.endsWith('/')) errors.push(`${file}: no part "${here}" of ${module} in modules.json`);
  } else if (!allowed.includes(there))
    errors.push(`${file}: ${here} -> ${there} is not allowed within ${module}`);
}

function checkPurity(file, module, text) {
  text.split('\n').forEach((line, index) => {
    const code = line.replace(/'[^']*'/g, "''").replace(/\/\/.*|^\s*\/?\*.*/, '');
    const at = `${file}:${index + 1}`;
    if (/biome-ignore|@ts-(ignore|expect-error)|\bas unknown as\b|\bas never\b/.test(line))
      escapes.push(`${at}: ${line.trim()}`);
    const impure = code.match(IMPURE);
    if (impure && (pure.includes(module) || noIo.includes(module)))
      errors.push(`${at}: ${module} uses ${impure[0]}`);
    if (pure.includes(module) && /\bawait\b/.test(code))
      errors.push(`${at}: a pure module must not use await`);
  });
}

/** `arrows`: permitted imports of each name. These must be in the list themselves. */
function checkCycles(arrows, name, path = []) {
  if (path.includes(name)) {
    // Each cycle is reported once, beginning with its first name.
    if (name === path[0] && path.every((it) => it >= name))
      errors.push(`cycle: ${[...path, name].join(' -> ')}`);
  } else if (arrows[name] === undefined)
    errors.push(`modules.json: "${name}" is imported, but has no entry of its own`);
  else for (const next of arrows[name]) checkCycles(arrows, next, [...path, name]);
}

for (const path of ['src', 'proof', 'bench'].flatMap((name) => sourceFiles(join(root, name)))) {
  // With slashes on every system, as in modules.json.
  const file = relative(root, path).replaceAll(sep, '/');
  const text = readFileSync(path, 'utf8');
  const [module, ...rest] = locate(file);
  const lines = text.split('\n').length - 1;
  if (lines > LINES_MAX) errors.push(`${file}: longer than ${LINES_MAX} lines`);
  // Tests are not built, and may import anything.
  if (file.endsWith('.test.ts')) continue;
  // The few files in which a module uses the platform are not part of its logic.
  if (platform.includes(file)) continue;
  if (file.startsWith('src/') && !checkStaysInSrc(file, text)) continue;
  if (file.startsWith('src/core') && lines > CORE_LINES && !/\blong because\b/i.test(text)) {
    errors.push(`${file}: longer than ${CORE_LINES} lines, and does not say "long because …"`);
  }
  const serves = mirrorOf(module, rest[0]);
  if (serves !== undefined && !text.includes(`* ${serves}`)) {
    errors.push(`${file}: needs a comment that begins with "${serves}" (docs/architecture.md)`);
  }
  if (rest.length === 0) {
    if (!entryPoints.includes(module)) errors.push(`${file}: not an entry point of the package`);
  } else if (!modules[module]) errors.push(`${file}: no module "${module}" in modules.json`);
  else {
    importsOf.set(file, []);
    checkImports(file, module, text);
    checkPurity(file, module, text);
  }
}
checkFileCycles();
for (const [module, imported] of Object.entries(modules)) checkLayers(module, imported);
for (const arrows of [modules, ...Object.values(inside)])
  for (const name of Object.keys(arrows)) checkCycles(arrows, name);

const unlisted = escapes.filter((line) => !escaping.includes(line.split(':')[0]));
for (const line of unlisted)
  errors.push(`escape in a file that modules.json does not list: ${line}`);

for (const error of errors) console.error(error);
console.log(
  `modules: ${errors.length === 0 ? 'ok' : `${errors.length} errors`}, ${escapes.length} listed escapes`,
);
process.exit(errors.length === 0 ? 0 : 1);
