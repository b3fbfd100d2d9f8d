// Checks that the type `KnownErrorCode` lists every code that the sources report to users, and no other.
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(fileURLToPath(new URL('.', import.meta.url)), '../..');
const TYPE_FILE = 'src/common/base/errors/error-codes.ts';
/** The demo reports only to developers, and being listed in the type does not count as being reported. */
const SKIPPED = /\.test\.ts$|^cli.demo\b|\berror-codes\.ts$/;
/** Matches a code as the first argument of an error, as a property, and in the tables of failures. */
const GIVEN = [
  /(?:QuorateError|[fF]ail(?:ure)?)\(\s*(?:\w+,\s*)?'([A-Z][A-Z0-9_]{2,})'/g,
  /(?:QuorateError|[fF]ail(?:ure)?)\(\s*\w+ \? '([A-Z][A-Z0-9_]{2,})' : '([A-Z][A-Z0-9_]{2,})'/g,
  /\bownFailure\(\s*[\w.]+,\s*'([A-Z][A-Z0-9_]{2,})'/g,
  /\bHttpError\(\s*\d+,\s*'([A-Z][A-Z0-9_]{2,})'/g,
  /\bcode: '([A-Z][A-Z0-9_]{2,})'/g,
  /super\('([A-Z][A-Z0-9_]{2,})'/g,
];

function sourceFiles(folder) {
  return readdirSync(join(root, 'src', folder), { withFileTypes: true }).flatMap((entry) => {
    const name = join(folder, entry.name);
    if (SKIPPED.test(name.split(sep).join('/'))) return [];
    if (entry.isDirectory()) return sourceFiles(name);
    return name.endsWith('.ts') ? [name] : [];
  });
}

const given = new Map();
let text = '';
for (const file of sourceFiles('.')) {
  const source = readFileSync(join(root, 'src', file), 'utf8');
  text += source;
  for (const pattern of GIVEN) {
    for (const match of source.matchAll(pattern)) {
      for (const code of match.slice(1)) if (code !== undefined) given.set(code, file);
    }
  }
}

const type = readFileSync(join(root, TYPE_FILE), 'utf8');
const typed = [...type.matchAll(/^ {2}\| '(\w+)'/gm)].map(([, code]) => code);
const errors = [];
for (const [code, file] of given) {
  if (!typed.includes(code)) errors.push(`${file}: add ${code} to ${TYPE_FILE}`);
}
for (const [at, code] of typed.entries()) {
  // Codes of SQLite are made from the names in result-codes.ts.
  const isOfSqlite = code.startsWith('SQLITE_') && text.includes(`${code.slice(7)}: `);
  if (!isOfSqlite && !text.includes(`'${code}'`))
    errors.push(`${TYPE_FILE}: no source gives ${code}`);
  if (typed.indexOf(code) !== at) errors.push(`${TYPE_FILE}: ${code} is there twice`);
}
if (given.size < 50) errors.push(`only ${given.size} codes found in src: the patterns are stale`);

for (const error of errors) console.error(error);
console.log(errors.length === 0 ? `errors: ok, ${typed.length} codes` : `errors: ${errors.length}`);
process.exit(errors.length === 0 ? 0 : 1);
