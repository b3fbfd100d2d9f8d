import { CASEFOLD, SEARCH_KEY, SEARCH_WORDS } from './text-keys.ts';

/** White space, commas, Arabic and CJK punctuation, and what a query cannot contain: NUL and halves of surrogate pairs. */
const BETWEEN_WORDS = /[\s\0,;\u060c\u061b\u3001\u3002\uff0c\uff1b\ud800-\udfff]+/u;

/**
 * Returns the same as the SQL function `quorate_casefold`: a key that is equal for strings which differ only in case, or in how
 * their accents are encoded. "Émile" gives "émile", and "Straße" gives "strasse". Other values, such as null, are returned
 * unchanged. No release changes the result, so you can store it (docs/build/names-and-search.md).
 */
export function casefold<T>(value: T): T extends string ? string : T;
export function casefold(value: unknown): unknown {
  return typeof value === 'string' ? CASEFOLD.of(value) : value;
}

/**
 * Returns the same as the SQL function `quorate_search_key`: a key like that of `casefold`, which also ignores accents. "Łódź"
 * gives "lodz". Other values, such as null, are returned unchanged. No release changes the result, so you can store it
 * (docs/build/names-and-search.md).
 */
export function searchKey<T>(value: T): T extends string ? string : T;
export function searchKey(value: unknown): unknown {
  return typeof value === 'string' ? SEARCH_KEY.of(value) : value;
}

/**
 * Returns the same as the SQL function `quorate_search_words`: the text to store in a full-text index. It is like the result
 * of `searchKey`, with spaces around each character of Chinese, Japanese, Korean, Thai and similar scripts. Other values, such
 * as null, are returned unchanged. No release changes the result (docs/build/names-and-search.md).
 */
export function searchWords<T>(value: T): T extends string ? string : T;
export function searchWords(value: unknown): unknown {
  return typeof value === 'string' ? SEARCH_WORDS.of(value) : value;
}

/**
 * Turns what a user has typed into a query for MATCH, on an index of `quorate_search_words`. It finds the rows in which each
 * typed word begins a word. No input is an operator or an error, and one without words finds nothing (docs/build/names-and-search.md).
 * @example await db.query('SELECT rowid FROM note_search WHERE note_search MATCH ?', [searchQuery('Łódź "OR')]);
 */
export function searchQuery(input: string): string {
  const words = new Set(input.split(BETWEEN_WORDS).map((word) => SEARCH_WORDS.of(word)));
  return Array.from(words, (word) => `"${word.replaceAll('"', '""')}"*`).join(' ');
}
