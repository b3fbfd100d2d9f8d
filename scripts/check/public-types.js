// Compares the public declarations of the package, without comments, with test/public-api.md. A difference fails until
// `npm run api` has written it there, so that a review sees each change of the public types.
// Also checks that every type in a public signature is exported. Needs `npm run build`.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { unexportedTypes } from './exported-types.js';

const RECORD = 'test/public-api.md';
/**
 * Matches a comment with its line break if it has a line of its own, and a text, which may contain something like a
 * comment.
 */
const COMMENT_OR_TEXT =
  /^ *\/\*[\s\S]*?\*\/\n|\/\*[\s\S]*?\*\/|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"/gm;

const root = fileURLToPath(new URL('../..', import.meta.url));
const types = join(root, 'dist/types');

function withoutComments(name) {
  const text = readFileSync(join(types, name), 'utf8');
  return text.replaceAll(COMMENT_OR_TEXT, (found) => (/^ *\//.test(found) ? '' : found));
}

function declarations(name) {
  return `## ${name}\n\n\`\`\`ts\n${withoutComments(name)}\`\`\`\n`;
}

const names = readdirSync(types, { recursive: true })
  .map((name) => name.replaceAll(sep, '/'))
  .filter((name) => name.endsWith('.d.ts'));
const sections = [
  '# Public types\n\nWritten by `npm run api`.\n',
  ...names.sort().map(declarations),
];
const found = sections.join('\n');
if (process.argv.includes('--write')) writeFileSync(join(root, RECORD), found);
else if (found !== readFileSync(join(root, RECORD), 'utf8')) {
  console.error(`The public types have changed: npm run api writes them to ${RECORD}.`);
  process.exitCode = 1;
}

for (const { file, name } of unexportedTypes()) {
  console.error(
    `${file.path}: ${name} occurs in a public signature, but no entry point exports it.`,
  );
  process.exitCode = 1;
}
