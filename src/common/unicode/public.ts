import { CASEFOLD, SEARCH_KEY } from './text-keys.ts';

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
