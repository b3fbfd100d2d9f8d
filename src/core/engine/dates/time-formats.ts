import { SQLITE } from '../../../common/base/index.ts';
import { foldCase, quoteText, wordsOf } from '../../../common/sql/index.ts';
import type { Execution } from '../execution.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';

/* SQLite says whether an expression gives the time, and in which format: it evaluates it under a clock that is set. */

/**
 * - 'iso': the format of a `Date`
 * - 'timestamp': that of CURRENT_TIMESTAMP
 * - 'text': any other string, such as `2027-03-01`
 * - 'number': seconds, milliseconds or Julian days
 * - 'field': a smaller number, such as a year, which SQL can compute from any of these
 */
export type TimeKind = 'iso' | 'timestamp' | 'text' | 'number' | 'field';

/** Something that gives times to a statement. */
export interface TimeSource {
  /** For messages: `post.created` or `datetime()`. */
  readonly name: string;
  readonly isColumn: boolean;
  /** SQL that gives the present time in that format, such as the column's default. */
  readonly expression: string;
  /** Whether the column stores a string of digits as a number. */
  readonly storesNumbers?: boolean;
}

/** Two times that differ in every field. */
const SAMPLE = '2027-03-01T09:00:00.000Z';
const OTHER_SAMPLE = '2031-11-22T17:45:56.789Z';
/** Such a string sorts among those of Dates as its time does, at least to the second. */
const ISO = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d/;
const TIMESTAMP = /^\d{4}-\d\d-\d\d \d\d:/;
/** Less than the present Julian day. */
const FIELD_MAX = 1_000_000;
/** A default may lie in the future, as for an expiry. Units of time differ by much more than this. */
const SAME_UNIT_FACTOR = 10;

/** Returns which kind of time an expression gives; undefined if its value does not depend on the clock. */
export function kindOfTime(connection: Execution, expression: string): TimeKind | undefined {
  if (!/\(|current_/i.test(expression)) return undefined;
  const value = valueAt(connection, SAMPLE, expression);
  if (value === undefined || value === valueAt(connection, OTHER_SAMPLE, expression))
    return undefined;
  const text = String(value);
  if (ISO.test(text)) return 'iso';
  if (TIMESTAMP.test(text)) return 'timestamp';
  if (Number.isNaN(Number(value))) return 'text';
  return Number(value) > FIELD_MAX ? 'number' : 'field';
}

/** Whether two kinds can compare as their times do. A day, for example, sorts before the strings of its times. */
export function areComparable(one: TimeKind, other: TimeKind): boolean {
  const kinds = [one, other];
  if (one === other || kinds.includes('field')) return true;
  return kinds.includes('text') && !kinds.includes('number');
}

/** Returns an example of a source's times, and the SQL that converts a `Date` parameter to that format, if any. */
export function formatOf(
  connection: Execution,
  { expression, storesNumbers }: TimeSource,
): { readonly example: unknown; readonly conversion: string | undefined } {
  const [example, wanted] = [SAMPLE, OTHER_SAMPLE].map((time) => {
    const value = valueAt(connection, time, expression);
    return storesNumbers && Number.isFinite(Number(value)) ? Number(value) : value;
  });
  const conversion = conversionsFor(expression).find((each) =>
    areAlike(wanted, valueAt(connection, OTHER_SAMPLE, each, OTHER_SAMPLE)),
  );
  return { example, conversion };
}

/** Returns the conversions that may fit, the plainest first. */
function conversionsFor(expression: string): string[] {
  const texts = wordsOf(expression).flatMap(({ kind, written }) =>
    kind === 'text' ? written : [],
  );
  const time = texts.some((text) => foldCase(text) === 'localtime') ? "?, 'localtime'" : '?';
  const formats = texts.filter((text) => text.includes('%')).map(quoteText);
  const subseconds = `unixepoch(${time}, 'subsec')`;
  return [
    ...['datetime', 'date', 'time', 'unixepoch', 'julianday'].map((name) => `${name}(${time})`),
    ...formats.map((format) => `strftime(${format}, ${time})`),
    `datetime(${time}, 'subsec')`,
    subseconds,
    `CAST(round(${subseconds} * 1000) AS INTEGER)`,
    `CAST(round(${subseconds} * 1000) AS INTEGER) * 1000`,
  ];
}

/** Whether two values are strings with digits in the same places, or numbers of the same unit. */
function areAlike(wanted: unknown, value: unknown): boolean {
  if (typeof wanted === 'string' && typeof value === 'string')
    return wanted.replace(/\d/g, '0') === value.replace(/\d/g, '0');
  if (typeof wanted !== 'number' || typeof value !== 'number') return false;
  const ratio = wanted / value;
  const isSameUnit = ratio > 1 / SAME_UNIT_FACTOR && ratio < SAME_UNIT_FACTOR;
  return isSameUnit && hasFraction(wanted) === hasFraction(value);
}

/** Milliseconds that come from a Julian day are whole only roughly. */
function hasFraction(time: number): boolean {
  return Math.abs(time - Math.round(time)) > 0.1;
}

/** Returns the value of an expression at a time; undefined if it has none, a random one, or a JSON document. */
function valueAt(
  connection: Execution,
  time: string,
  expression: string,
  ...parameters: string[]
): unknown {
  // A concurrent transaction records its random bytes, and its replay would not ask for these.
  if (/random/i.test(expression)) return undefined;
  const { library, file } = connection;
  const query = `select json_quote((${expression}\n))`;
  library.pretendedTimeMs = Date.parse(time);
  try {
    const [json] = file.unchecked(() => NestedQuery.texts(connection, query, ...parameters));
    const value: unknown = JSON.parse(json);
    return typeof value === 'object' ? undefined : value;
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    if (error.code === SQLITE.ERROR) return undefined;
    throw connection.errorOf(error.code);
  } finally {
    library.pretendedTimeMs = undefined;
  }
}
