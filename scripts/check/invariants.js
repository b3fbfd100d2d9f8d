// Checks the invariants, which src/core/DESIGN.md and the DESIGN.md files of the modules explain. Each is explained
// once, and cited by code that enforces it and by a test that fails without it: `(M5)` in a comment, a test's name or a
// transcript. A mutant whose rule is M5 is such a test, too.
// `node scripts/check/invariants.js M5` lists where M5 is explained and cited.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '../..');
const SOURCES = ['src', 'proof', 'bench', 'test', 'scripts'];
/** This file contains examples of marks. */
const SELF = join('scripts', 'check', 'invariants.js');
const ID = /^(?:(?:[RLPENWMS]|M[IL])\d{1,2}|[A-Z]{2,7})$/;
/** `- **R1** text`, `- **ACK**: text` or `**M1. Text.** text`. */
const EXPLAINED = /^(?:[-*] )?\*\*([A-Z]+\d*)(?:\*\*|\. )/;
/** An invariant in a comment or a document. */
const CITED = /\b((?:[RLPENWMS]|M[IL])\d{1,2})\b/g;
/** `(M5, N4)`, a test called 'M5: …', a checker of the simulator that reports the invariant as broken, or the rule of a mutant. */
const MARKED =
  /(?<=[(,] ?)[A-Z]+\d*(?=[,)])|(?<=')[A-Z]+\d*(?=: )|(?<=Violation\(\s*'|\brule: ')\w+/g;
const COMMENT = /^\s*(?:\/?\*|\/\/)/;
const TEST = /\.test\.ts$|\.txt$|^proof\b|^scripts\b/;
const errors = [];

function filesBelow(directory) {
  return readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    if (statSync(path).isDirectory()) return filesBelow(path);
    return /\.(?:ts|js|txt)$|^DESIGN\.md$/.test(name) ? [relative(root, path)] : [];
  });
}

/** Places by invariant: where it is explained, what enforces it, and which tests show it. */
const places = { explained: new Map(), enforced: new Map(), tested: new Map() };

function note(kind, id, file, index, line) {
  const known = places[kind].get(id) ?? [];
  known.push(`${file}:${index + 1}: ${line.trim()}`);
  places[kind].set(id, known);
}

const files = SOURCES.flatMap((folder) => filesBelow(join(root, folder))).filter(
  (file) => file !== SELF,
);
const cited = [];
for (const file of files) {
  const isDocument = file.endsWith('.md');
  const isTest = TEST.test(file);
  for (const [index, line] of readFileSync(join(root, file), 'utf8').split('\n').entries()) {
    const explained = isDocument ? EXPLAINED.exec(line)?.[1] : undefined;
    if (explained !== undefined && ID.test(explained))
      note('explained', explained, file, index, line);
    if (isDocument || COMMENT.test(line)) {
      for (const [id] of line.matchAll(CITED)) cited.push({ id, file });
    }
    if (isDocument) continue;
    for (const [id] of line.matchAll(MARKED)) {
      if (isTest) note('tested', id, file, index, line);
      if (COMMENT.test(line) && !/\.(?:test\.ts|txt)$/.test(file))
        note('enforced', id, file, index, line);
    }
  }
}

const asked = process.argv.slice(2);
for (const id of asked) {
  for (const [kind, found] of Object.entries(places)) {
    console.log(`${id} ${kind}:\n  ${(found.get(id) ?? ['nowhere']).join('\n  ')}`);
  }
}
if (asked.length > 0) process.exit(0);

for (const [id, at] of places.explained) {
  if (at.length > 1) errors.push(`${id} is explained twice:\n  ${at.join('\n  ')}`);
  // Promises have words as names, and are kept by the rules.
  const isPromise = !/\d/.test(id);
  if (!isPromise && !places.enforced.has(id))
    errors.push(`${id}: no comment says (${id}) where it is enforced`);
  if (!places.tested.has(id)) errors.push(`${id}: no test has (${id}) in its name`);
}
for (const { id, file } of cited) {
  if (!places.explained.has(id)) errors.push(`${file}: ${id} is explained nowhere`);
}

for (const error of errors) console.error(error);
console.log(
  `invariants: ${errors.length === 0 ? 'ok' : `${errors.length} errors`}, ${places.explained.size} in all`,
);
process.exit(errors.length === 0 ? 0 : 1);
