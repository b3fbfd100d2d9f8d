// The site's sidebar, which follows the index of the manual.
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

export const INDEX = 'docs/README.md';
/** A link to a page at the start of a table's row. */
const LISTED_PAGE = /^\| \[([^\]]+)\]\(([^)#]+\.md)\)/gm;

const [, ...sections] = readFileSync(new URL(`../../${INDEX}`, import.meta.url), 'utf8').split(
  /^#{2,3} /m,
);

/** Each section of the index, with the titles of its pages and their paths in the repository. */
export const SECTIONS = sections.map((text) => ({
  title: text.slice(0, text.indexOf('\n')),
  pages: [...text.matchAll(LISTED_PAGE)].map(([, title, link]) => ({
    title,
    path: posix.join('docs', link),
  })),
}));
