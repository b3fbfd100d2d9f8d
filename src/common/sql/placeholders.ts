import { QuorateError, SQLITE, TextCache } from '../base/index.ts';
import { CLOSING, closingEnd } from './closing.ts';
import { firstKeyword } from './statements.ts';
import { IN_WORD, PARAMETER } from './tokenizer.ts';

/* Facts that a client needs about a statement's text before sending it. */

/** Matches the start of a placeholder, or of a quote or comment, whose content must be skipped. */
const MARK = /['"`[?$@:#]|--|\/\*/g;
const PLACEHOLDER = new RegExp(PARAMETER, 'y');
const WORD_CHARACTER = new RegExp(IN_WORD);
/** SQLite takes a cast such as `$1::int` for a part of the name. */
const DOLLAR_NUMBER = /^\$(\d+)(?:$|::)/;

export interface Placeholders {
  /** Number of values that SQLite needs, which is the greatest number of a placeholder. */
  readonly count: number;
  /** Name of each placeholder by its number (from 1); `?` if unnamed. Numbers that the SQL skips have no entry. */
  readonly names: ReadonlyMap<number, string>;
  /**
   * Whether a placeholder in PostgreSQL's style first appears after one with a higher number, as in `$2, $1`. To SQLite
   * these are only names, so the first value of a list goes to `$2`.
   */
  readonly hasDollarsOutOfOrder: boolean;
}

/** SQLite refuses a statement with more, such as `SELECT ?999999999`. */
export const PARAMETERS_MAX = 32_766;

const NONE: Placeholders = { count: 0, names: new Map(), hasDollarsOutOfOrder: false };
/** The placeholders of longer texts are not cached. */
const TEXT_LENGTH_MAX = 8192;
const known = new TextCache<Placeholders>();

/** Returns the placeholders of a statement with the numbers that SQLite gives them. */
export function placeholdersOf(sql: string): Placeholders {
  let placeholders = known.get(sql);
  if (placeholders !== undefined) return placeholders;
  placeholders = numbered(sql);
  if (placeholders.count > 0 && sql.length <= TEXT_LENGTH_MAX) known.set(sql, placeholders);
  return placeholders;
}

/** Returns the name of each parameter of a statement, with its prefix. A bare `?` has none. */
export function parameterNames(sql: string): (string | undefined)[] {
  const { count, names } = placeholdersOf(sql);
  return Array.from({ length: Math.min(count, PARAMETERS_MAX) }, (_, at) => {
    const name = names.get(at + 1);
    return name === '?' ? undefined : name;
  });
}

/** Numbers placeholders as SQLite does: `?` and new names get the next number, and a repeated name keeps its own. */
function numbered(sql: string): Placeholders {
  let count = 0;
  const names = new Map<number, string>();
  const seen = new Set<string>();
  for (const placeholder of placeholdersIn(sql)) {
    if (placeholder.length > 1 && placeholder[0] === '?') {
      const number = Number(placeholder.slice(1));
      count = Math.max(count, number);
      if ((names.get(number) ?? '?') === '?') names.set(number, placeholder);
    } else if (placeholder === '?' || !seen.has(placeholder)) {
      seen.add(placeholder);
      names.set(++count, placeholder);
    }
  }
  return count === 0 ? NONE : { count, names, hasDollarsOutOfOrder: areOutOfOrder(seen) };
}

function areOutOfOrder(names: Iterable<string>): boolean {
  let previous = 0;
  for (const name of names) {
    const number = dollarNumber(name) ?? previous;
    if (number < previous) return true;
    previous = number;
  }
  return false;
}

/** Returns 2 for the placeholder `$2`, and undefined for one that is not in PostgreSQL's style. */
function dollarNumber(name: string): number | undefined {
  const digits = DOLLAR_NUMBER.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns the first placeholder in a text of any length; undefined if there is none. */
export function firstPlaceholder(sql: string): string | undefined {
  return placeholdersIn(sql).next().value;
}

/** Yields the placeholders in order. Uses a regular expression search, since the tokenizer is 20 times slower. */
function* placeholdersIn(sql: string): Generator<string, undefined, undefined> {
  for (let at = 0; ;) {
    MARK.lastIndex = at;
    const found = MARK.exec(sql);
    if (found === null) return;
    const [mark] = found;
    const start = found.index;
    const closing = CLOSING.get(mark);
    if (closing !== undefined) {
      at = closingEnd(sql, start + mark.length, closing);
      if (at < 0) return;
    } else if (mark === '$' && start > 0 && WORD_CHARACTER.test(sql[start - 1])) {
      // This `$` is part of an identifier, not a placeholder.
      at = start + 1;
    } else {
      PLACEHOLDER.lastIndex = start;
      const placeholder = PLACEHOLDER.exec(sql)?.[0];
      // The character starts no valid placeholder, so SQLite will reject the statement.
      if (placeholder === undefined) return;
      yield placeholder;
      at = start + placeholder.length;
    }
  }
}

/** Throws PARAMETERS if SQLite would give a `$N` another value than the Nth of the array. */
export function refuseDollarsOutOfOrder(sql: string, values: readonly unknown[]): void {
  if (!sql.includes('$')) return;
  const { hasDollarsOutOfOrder, names } = placeholdersOf(sql);
  if (!hasDollarsOutOfOrder || firstKeyword(sql) === 'EXPLAIN') return;
  const getsOwnValue = ([position, name]: [number, string]): boolean =>
    values[position - 1] === values[(dollarNumber(name) ?? position) - 1];
  if ([...names].every(getsOwnValue)) return;
  const message =
    'the $N placeholders are out of order, and SQLite would bind the array in the order in which they appear, whatever their numbers. If the first value is meant for $1, write ?N instead, as in ?2 and ?1. If the array is already in the order of appearance, renumber the placeholders in that order';
  throw new QuorateError('PARAMETERS', message, { rawCode: SQLITE.RANGE });
}
