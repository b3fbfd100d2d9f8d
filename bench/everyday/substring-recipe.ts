import { readFileSync } from 'node:fs';

const PAGE = readFileSync(new URL('../../docs/build/substring-search.md', import.meta.url), 'utf8');

interface Queries {
  query(sql: string, values: string[]): Promise<readonly object[]>;
}

/** One of the manual's recipes for finding substrings. */
export interface Recipe {
  /** The type of the table's primary key. */
  readonly key: 'INTEGER' | 'TEXT';
  readonly migration: string;
  readonly repeatable: string;
  /** A sample that defines `search`, and calls it. */
  readonly sample: string;
}

function recipeUnder(heading: string, key: Recipe['key']): Recipe {
  const blocks = PAGE.slice(PAGE.indexOf(`## ${heading}`)).matchAll(/^```\w+\n(.*?)^```/gms);
  const [migration, repeatable, sample] = Array.from(blocks, ([, code]) => code);
  return { key, migration, repeatable, sample };
}

export const INTEGER_KEY: Recipe = recipeUnder('With an integer key', 'INTEGER');
export const STRING_KEY: Recipe = recipeUnder('With a string key', 'TEXT');

/** Returns the sample's function `search`. */
export function searchOf(
  { sample }: Recipe,
  db: Queries,
  casefold: (text: string) => string,
): (text: string) => Promise<readonly object[]> {
  const definitions = sample.replaceAll(/^(?:import |console\.log).*/gm, '');
  return new Function('db', 'casefold', `${definitions}\nreturn search;`)(db, casefold);
}
