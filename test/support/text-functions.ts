import type { Database, SqlValue } from '@sqlite.org/sqlite-wasm';
import { casefold, searchKey, searchWords } from '../../src/common/unicode/public.ts';

/** Gives plain SQLite the text keys as an application would, and JavaScript's regular expressions. */
export function withTextFunctions(database: Database): Database {
  const pure = { deterministic: true, innocuous: true };
  const matches = (pattern: SqlValue, text: SqlValue): SqlValue =>
    text === null ? null : Number(new RegExp(String(pattern), 'su').test(String(text)));
  return database
    .createFunction('quorate_casefold', (_, value) => casefold(value), { ...pure, arity: 1 })
    .createFunction('quorate_search_key', (_, value) => searchKey(value), { ...pure, arity: 1 })
    .createFunction('quorate_search_words', (_, value) => searchWords(value), { ...pure, arity: 1 })
    .createFunction('regexp', (_, pattern, text) => matches(pattern, text), { arity: 2 });
}
