import { isAt, wordsOf } from './words.ts';

export const CASEFOLD_FUNCTION = 'quorate_casefold';
export const SEARCH_KEY_FUNCTION = 'quorate_search_key';
export const TEXT_KEY_FUNCTIONS: readonly string[] = [CASEFOLD_FUNCTION, SEARCH_KEY_FUNCTION];

/** Returns the first function for text keys that a statement calls. Plain SQLite and Quorate 0.6.0 lack these. */
export function textKeyFunction(sql: string): string | undefined {
  const words = wordsOf(sql);
  const isCall = (name: string, at: number): boolean =>
    TEXT_KEY_FUNCTIONS.includes(name) && isAt(words, at + 1, '(');
  return words.map(({ text }) => text).find(isCall);
}
