// Checks documents: links inside the repository lead to existing files and headings, as do the pages that code and alert
// rules name; the index lists every page; the manual names no commits, except to tell releases apart; no text names a
// path of the machine on which it was written; and shell commands can be pasted into both bash and zsh.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { INDEX, SECTIONS } from '../../site/.vitepress/pages.js';
import { anchors } from '../docs/anchors.js';
import { shellProblems } from './shell-blocks.js';

const root = join(dirname(fileURLToPath(import.meta.url)), '../..');
const SKIPPED = new Set(['node_modules', 'dist', 'build', 'coverage', '.git', '.tmp']);
/** The page that tells the builds of 0.1.0 apart, which only their commits can. */
const WITH_COMMITS = 'docs/reference/older-releases.md';
/** Seven or eight hex digits with both a letter and a digit, as a word of their own. */
const COMMIT = /(?<![\w-])(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{7,8}(?![\w-])/;
const DOCUMENT = /\.md$/;
const FOR_CONTRIBUTORS = /^docs\/(?:spec\/|architecture\.md$)/;
/** Folders whose messages, comments and configuration files name pages of the manual. */
const NAMING_PAGES = ['bench', 'bin', 'docs', 'examples', 'proof', 'scripts', 'src', 'test'];
const TEXT_FILE = /(?:\.(?:[cm]?[jt]sx?|json|ya?ml|md|sh|sql|service|env)|Dockerfile)$/;
/** Matches a path from the root, or the annotation `see` of an alert rule, which begins inside docs. */
const NAMED_PAGE = /(?:\bdocs\/(?<!:\/\/\S*)|\bsee: ')([\w/-]+\.md)(?:#([\w-]+))?/g;
const anchorsByDocument = new Map();
const errors = [];

function read(name) {
  return readFileSync(join(root, name), 'utf8');
}

/** Returns the matching files in a folder, relative to the root and with slashes on every system. */
function files(folder, pattern) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const name = posix.join(folder, entry.name);
    if (entry.isDirectory()) return isSkipped(name) ? [] : files(name, pattern);
    return pattern.test(name) ? [name] : [];
  });
}

/** The manual and the scripts each have a folder called `build` that is not the output of one. */
function isSkipped(folder) {
  return SKIPPED.has(posix.basename(folder)) && !isManual(folder) && folder !== 'scripts/build';
}

function isManual(name) {
  return name.startsWith('docs/') && !FOR_CONTRIBUTORS.test(name);
}

function checkTarget(name, target, anchor) {
  if (!existsSync(join(root, target))) errors.push(`${name}: no ${target}`);
  else if (anchor !== undefined && DOCUMENT.test(target)) {
    if (!anchorsByDocument.has(target)) anchorsByDocument.set(target, anchors(read(target)));
    if (!anchorsByDocument.get(target).includes(anchor))
      errors.push(`${name}: ${target} has no heading #${anchor}`);
  }
}

for (const name of files('.', DOCUMENT)) {
  const text = read(name);
  for (const [, link, anchor] of text.matchAll(/\]\(([^)#\s]*)(?:#([^)]*))?\)/g)) {
    if (/^[a-z]+:/.test(link)) continue;
    checkTarget(name, link === '' ? name : posix.join(posix.dirname(name), link), anchor);
  }
  for (const problem of shellProblems(text)) errors.push(`${name}: ${problem}`);
  const path = text.match(/(?:^|[\s`(])\/(?:work|root|home)\/\S*/);
  if (path) errors.push(`${name}: names ${path[0].trim()}`);
  const commit = isManual(name) && name !== WITH_COMMITS && text.match(COMMIT);
  if (commit) errors.push(`${name}: name a release instead of the commit ${commit[0]}`);
}

const listed = SECTIONS.flatMap(({ pages }) => pages.map(({ path }) => path));
for (const page of files('docs', DOCUMENT).filter(isManual)) {
  if (![INDEX, ...listed].includes(page)) errors.push(`${page}: list it in ${INDEX}`);
}

for (const name of NAMING_PAGES.flatMap((folder) => files(folder, TEXT_FILE))) {
  const text = read(name);
  for (const [, page, anchor] of text.matchAll(NAMED_PAGE))
    checkTarget(name, `docs/${page}`, anchor);
}

for (const error of errors) console.error(error);
console.log(`documents: ${errors.length === 0 ? 'ok' : `${errors.length} errors`}`);
process.exit(errors.length === 0 ? 0 : 1);
