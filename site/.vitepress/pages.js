// The site's sidebar and search, which follow the index of the manual.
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

const SEARCHED = SECTIONS.filter(({ title }) => title !== 'Appendix').flatMap(({ pages }) =>
  pages.map(({ path }) => path),
);

/** The search covers the manual and the examples. Other documents are on the site only because links lead to them. */
export function isSearched(path) {
  return [INDEX, 'README.md', ...SEARCHED].includes(path) || path.startsWith('examples/');
}
