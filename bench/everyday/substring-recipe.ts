import { readFileSync } from 'node:fs';

const PAGE = readFileSync(new URL('../../docs/build/substring-search.md', import.meta.url), 'utf8');

/** The manual's recipe for finding substrings: a migration, a repeatable file, and the query. */
export const [INDEX, REPEATABLE] = Array.from(
  PAGE.matchAll(/^```sql\n(.*?)^```/gms),
  ([, sql]) => sql,
);
export const [, SEARCH] = /const SEARCH = '(.*)'/.exec(PAGE) ?? [];

/** Returns the manual's function that makes the query's parameter. */
export function containingWith(casefold: (text: string) => string): (text: string) => string {
  const [, source] = /const containing = (.*);/.exec(PAGE) ?? [];
  return new Function('casefold', `return ${source}`)(casefold);
}
