import { QuorateError, SQLITE } from '../../../common/base/index.ts';
import {
  foldCase,
  hasExpandedYear,
  insertTarget,
  isBoundDate,
  isBoundDay,
  quoteText,
  wordsOf,
} from '../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest } from '../authorizer.ts';
import type { Execution } from '../execution.ts';
import { outlineOf, parameterNumbers } from './clauses.ts';
import { convertedParameters, DATE_FUNCTIONS, DATE_KEYWORDS } from './date-functions.ts';
import { type Meetings, timesMet } from './parameter-flow.ts';
import type { SchemaTimes } from './schema-times.ts';
import {
  accessesOf,
  type CompilingConnection,
  tablesOf,
  timestampSourceIn,
  type UsedTable,
} from './sqlite-timestamps.ts';
import { formatOf, type TimeSource } from './time-formats.ts';

/** Which parameters of a statement must not be a `Date` whose format the application has not chosen (E17). */
export interface DateRisks extends Meetings {
  /** Where the statement gets SQLite's own timestamps from. Then any parameter is at risk, unless it is `converted`. */
  readonly timestamps: TimeSource | undefined;
  /** The parameters that only date functions read. */
  readonly converted: ReadonlySet<number>;
}

export interface CheckingConnection extends CompilingConnection {
  /** That of the schema for which the last statement was compiled. */
  readonly schemaTimes: SchemaTimes;
}

/**
 * Returns the risks of a statement; null if it has none. Compiles the statement once more, so that statements without a
 * `Date` pay nothing. Throws SQLite's errors.
 */
export function dateRisksOf(connection: CheckingConnection, sql: string): DateRisks | null {
  const accesses = accessesOf(connection, sql);
  const schema = connection.schemaTimes;
  const timestamps = timestampSourceIn(connection, schema, sql, accesses);
  if (timestamps === undefined && !mayUseTimes(sql, accesses, schema)) return null;
  const words = wordsOf(sql);
  const numbers = parameterNumbers(sql, words);
  const meetings = timesMet(outlineOf(words, numbers), schema);
  return withRisks({ ...meetings, timestamps, converted: convertedParameters(words, numbers) });
}

/** Returns the risks for a release whose own schema does not give the statement SQLite's timestamps. */
export function withoutTimestamps(risks: DateRisks): DateRisks | null {
  return withRisks({ ...risks, timestamps: undefined });
}

function withRisks(risks: DateRisks): DateRisks | null {
  const { met, misconverted, timestamps } = risks;
  return met.size > 0 || misconverted.size > 0 || timestamps !== undefined ? risks : null;
}

/** Whether any time can reach the statement. That is much cheaper to find out than what its parameters meet. */
function mayUseTimes(
  sql: string,
  accesses: readonly AuthorizerRequest[],
  schema: SchemaTimes,
): boolean {
  const text = foldCase(sql);
  const callsDateFunction = accesses.some(({ action, second = '', source }) => {
    const name = foldCase(second);
    const isOfDates = DATE_FUNCTIONS.has(name) || DATE_KEYWORDS.has(name);
    // SQLite also reports the calls in the defaults that an INSERT uses.
    return action === ACTION.FUNCTION && isOfDates && (source !== undefined || text.includes(name));
  });
  const usesTimes = (table: UsedTable): boolean =>
    schema.columnsOf(table.name).some(({ name, time, formula }) => {
      const mayBeTime = formula !== undefined || (time !== undefined && time.kind !== 'iso');
      return mayBeTime && mayUse(text, table, name);
    });
  return callsDateFunction || tablesOf(accesses).some(usesTimes);
}

/** The authorizer reports neither the columns that an INSERT fills, nor those of `excluded`. `sql` is in lower case. */
function mayUse(sql: string, { columns, isInserted }: UsedTable, column: string): boolean {
  if (columns.values().some((each = '') => foldCase(each) === column)) return true;
  if (isInserted && insertTarget(sql)?.columns?.has(column) !== false) return true;
  return sql.includes(column);
}

/** Whether `checkDate` may refuse a value of this parameter. */
export function isAtRisk({ met, misconverted, timestamps }: DateRisks, parameter: number): boolean {
  return timestamps !== undefined || met.has(parameter) || misconverted.has(parameter);
}

/** Throws PARAMETERS if the value of a parameter is a `Date` or a `Temporal.PlainDate` that is at risk. */
export function checkDate(
  connection: Execution,
  { met, misconverted, timestamps, converted }: DateRisks,
  parameter: number,
  value: string,
): void {
  const time = misconverted.get(parameter) ?? met.get(parameter);
  const source = time?.source ?? timestamps;
  if (source === undefined) return;
  // A day sorts before the strings of its times, as midnight does, but after every number.
  const isDay = time?.kind === 'number' && isBoundDay(value);
  if (!isDay && !isBoundDate(value)) return;
  const subject = `parameter ${parameter} is a ${isDay ? 'day' : 'Date'}`;
  if (misconverted.has(parameter)) throw refusal(correctionFor(connection, subject, source));
  if (!converted.has(parameter))
    throw refusal((isDay ? adviceForDay : adviceForDate)(connection, subject, source));
  if (!hasExpandedYear(value)) return;
  throw refusal(
    `${subject} for which SQLite's date functions would give NULL: pass one with a year from 0 to 9999`,
  );
}

function adviceForDate(connection: Execution, subject: string, source: TimeSource): string {
  const { name, isColumn } = source;
  const { example, conversion } = formatOf(connection, source);
  const origin = isColumn ? `the default of ${name}` : name;
  const purpose = `To compare it with ${name}${isColumn ? ' or to store it there' : ''}`;
  const remedy =
    conversion === undefined
      ? 'pass a value in that format instead'
      : `write ${conversion} in place of its placeholder. That conversion is only for values of this format`;
  return (
    `${subject}, which is bound as an ISO string, but the statement also uses times of another format (${origin}${suchAs(example)}), and comparing the two gives wrong results. ` +
    "If the values that the Date is compared or stored with are ISO strings, such as earlier Dates, keep their format: set dates: 'iso' for this call, or in openDatabase for all calls. " +
    `${purpose}, ${remedy}`
  );
}

function adviceForDay(connection: Execution, subject: string, source: TimeSource): string {
  const { example, conversion } = formatOf(connection, source);
  const remedy =
    conversion === undefined
      ? 'Pass such a number instead'
      : `Write ${conversion} in place of its placeholder, which gives the start of that day in UTC`;
  return `${subject}, which is bound as a string, but it is compared or stored with numbers (${source.name}${suchAs(example)}), and that gives wrong results. ${remedy}`;
}

function correctionFor(connection: Execution, subject: string, column: TimeSource): string {
  const { example, conversion } = formatOf(connection, column);
  const remedy =
    conversion === undefined
      ? 'Pass a value in the format of that default'
      : `Write ${conversion} in place of that call`;
  return (
    `${subject} that a date function converts to another format than that of the default of ${column.name}${suchAs(example)}, and comparing the two gives wrong results. ` +
    `${remedy}. If the column's values do have the function's format, set dates: 'iso' for this call`
  );
}

function suchAs(example: unknown): string {
  if (example === undefined) return '';
  return `, such as ${typeof example === 'string' ? quoteText(example) : example}`;
}

function refusal(message: string): QuorateError {
  return new QuorateError('PARAMETERS', message, { rawCode: SQLITE.RANGE });
}
