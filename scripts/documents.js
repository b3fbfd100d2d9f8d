// Checks documents: links inside the repository lead to existing files and headings, the index lists every page, every
// limit that users meet is documented, the manual names commits only where it compares releases, and no text names a
// path of the machine on which it was written.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { INDEX, SECTIONS } from '../site/.vitepress/pages.js';
import { slug } from './slug.js';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const SKIPPED = new Set(['node_modules', 'dist', 'build', 'coverage', '.git', '.tmp', 'api']);
/** Pages that may name commits, which are the releases themselves. */
const WITH_COMMITS = new Set(['docs/reference/earlier-builds.md']);
/** Seven or eight hex digits with both a letter and a digit, as a word of their own. */
const COMMIT = /(?<![\w-])(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{7,8}(?![\w-])/;
const errors = [];

/** Returns the documents in a folder, relative to the root and with slashes on every system. */
function documents(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const name = posix.join(folder, entry.name);
    if (entry.isDirectory())
      return SKIPPED.has(entry.name) && !isManual(name) ? [] : documents(name);
    return name.endsWith('.md') ? [name] : [];
  });
}

function isManual(name) {
  return name.startsWith('docs/') && !name.startsWith('docs/spec/');
}

/** Returns the anchors of a document, which are its headings. A repeated heading gets a number. */
function anchors(name) {
  const text = readFileSync(join(root, name), 'utf8').replaceAll(/^```[\s\S]*?^```/gm, '');
  const counts = new Map();
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) => {
    const anchor = slug(heading.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1'));
    const count = counts.get(anchor) ?? 0;
    counts.set(anchor, count + 1);
    return count === 0 ? anchor : `${anchor}-${count}`;
  });
}

for (const name of documents('.')) {
  const text = readFileSync(join(root, name), 'utf8');
  for (const [, link, anchor] of text.matchAll(/\]\(([^)#\s]*)(?:#([^)]*))?\)/g)) {
    if (/^[a-z]+:/.test(link)) continue;
    const target = link === '' ? name : join(dirname(name), link);
    if (!existsSync(join(root, target))) errors.push(`${name}: no ${link}`);
    else if (anchor !== undefined && target.endsWith('.md') && !anchors(target).includes(anchor))
      errors.push(`${name}: ${link} has no heading #${anchor}`);
  }
  const path = text.match(/(?:^|[\s`(])\/(?:work|root|home)\/\S*/);
  if (path) errors.push(`${name}: names ${path[0].trim()}`);
  const commit = isManual(name) && !WITH_COMMITS.has(name) && text.match(COMMIT);
  if (commit)
    errors.push(`${name}: move what it says of ${commit[0]} to docs/reference/earlier-builds.md`);
}

const listed = SECTIONS.flatMap(({ pages }) => pages.map(({ path }) => path));
for (const page of documents('docs').filter(isManual)) {
  if (page !== INDEX && !listed.includes(page)) errors.push(`${page}: list it in ${INDEX}`);
}

const [limits] = readFileSync(join(root, 'src', 'common', 'base', 'limits.ts'), 'utf8').split(
  '// Inside a node',
);
const table = readFileSync(join(root, 'docs/reference/limits.md'), 'utf8');
for (const [, name] of limits.matchAll(/^ {2}(\w+):/gm)) {
  if (!table.includes(`\`${name}\``)) errors.push(`docs/reference/limits.md: no ${name}`);
}

for (const error of errors) console.error(error);
console.log(`documents: ${errors.length === 0 ? 'ok' : `${errors.length} errors`}`);
process.exit(errors.length === 0 ? 0 : 1);
