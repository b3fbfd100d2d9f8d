import { find, foldCase, isAt, type Word, wordsOf } from '../../../common/sql/index.ts';

/** SQLite's functions that read a time in any format, each with the positions of the arguments that are times. */
export const DATE_FUNCTIONS: ReadonlyMap<string, readonly number[]> = new Map([
  ['date', [0]],
  ['time', [0]],
  ['datetime', [0]],
  ['julianday', [0]],
  ['unixepoch', [0]],
  ['strftime', [1]],
  ['timediff', [0, 1]],
]);

/** The keywords that give the present time. To the authorizer, they are functions. */
export const DATE_KEYWORDS: ReadonlySet<string> = new Set([
  'current_timestamp',
  'current_date',
  'current_time',
]);

/** After these modifiers, a function gives NULL for a time that is no number. */
const FOR_NUMBERS: ReadonlySet<string> = new Set(['unixepoch', 'julianday']);

/** Returns the parameters that only date functions read. `numbers` is the result of `parameterNumbers`. */
export function convertedParameters(
  words: readonly Word[],
  numbers: ReadonlyMap<number, number>,
): Set<number> {
  const converted = new Set(numbers.values());
  for (const [at, number] of numbers) if (!isTimeArgument(words, at)) converted.delete(number);
  return converted;
}

function isTimeArgument(words: readonly Word[], at: number): boolean {
  const isLast = isAt(words, at + 1, ')');
  if (!isLast && !isAt(words, at + 1, ',')) return false;
  if (!isLast && FOR_NUMBERS.has(foldCase(words[at + 2].written))) return false;
  const position = isAt(words, at - 1, ',') ? 1 : 0;
  const opening = at - 1 - 2 * position;
  const positions = DATE_FUNCTIONS.get(words[opening - 1]?.text);
  return isAt(words, opening, '(') && positions?.includes(position) === true;
}

export function callsTimestamp(sql: string): boolean {
  const words = wordsOf(sql);
  return find(words, ['current_timestamp']) >= 0 || find(words, ['datetime', '(']) >= 0;
}
