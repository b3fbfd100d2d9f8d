// The manual links to sources, examples and benchmarks, which the package does not have. Before packing, `rewrite` turns
// those links into plain text with the path. After it, `restore` puts the pages back.
import * as fs from 'node:fs';
import { join, posix } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const ORIGINALS = join(root, 'build', 'original-pages.json');
/** Matches a link or an image whose target is a relative path. */
const LINK = /!?\[((?:[^[\]]|\[[^[\]]*\])*)\]\((?![a-z]+:)([^)#\s]+)(?:#[^)]*)?\)/g;

const read = (path) => fs.readFileSync(join(root, path), 'utf8');
/** npm adds the first three to every package. */
const FILES = ['package.json', 'README.md', 'LICENSE', ...JSON.parse(read('package.json')).files];

function isShipped(path) {
  const entry = FILES.findLast((each) => `${path}/`.startsWith(`${each.replace(/^!/, '')}/`));
  return entry !== undefined && !entry.startsWith('!');
}

function asPacked(page, text) {
  return text.replace(LINK, (link, label, target) => {
    const path = posix.join(posix.dirname(page), target);
    if (isShipped(path)) return link;
    const place = `\`${path}\` in the repository`;
    return label.replaceAll('`', '') === path ? place : `${label} (${place})`;
  });
}

function rewrite() {
  // An earlier run may have been interrupted.
  restore();
  const manual = fs.readdirSync(join(root, 'docs'), { recursive: true });
  const originals = [...FILES, ...manual.map((name) => `docs/${name.replaceAll('\\', '/')}`)]
    .filter((path) => path.endsWith('.md') && isShipped(path))
    .map((page) => [page, read(page)])
    .filter(([page, text]) => asPacked(page, text) !== text);
  fs.mkdirSync(join(root, 'build'), { recursive: true });
  fs.writeFileSync(ORIGINALS, JSON.stringify(originals));
  for (const [page, text] of originals) fs.writeFileSync(join(root, page), asPacked(page, text));
}

/** Leaves alone a page that has been edited or removed since it was rewritten. */
function restore() {
  if (!fs.existsSync(ORIGINALS)) return;
  for (const [page, text] of JSON.parse(fs.readFileSync(ORIGINALS, 'utf8'))) {
    const isUntouched = fs.existsSync(join(root, page)) && read(page) === asPacked(page, text);
    if (isUntouched) fs.writeFileSync(join(root, page), text);
  }
  fs.rmSync(ORIGINALS);
}

const step = { rewrite, restore }[process.argv[2]];
if (step === undefined) throw new Error('usage: packed-pages.js rewrite|restore');
step();
