import {
  copyOfBytes,
  fromTemporal,
  isArrayBuffer,
  isDate,
  isRegExp,
  isTemporal,
} from '../../common/base/index.ts';
import { placeholdersOf } from '../../common/sql/index.ts';
import { mapParameters, type Parameters } from '../connection/index.ts';

/** A callback in the style of the package `sqlite3`. Its `this` is the statement or database that was called. */
export type Callback = (this: object, error: unknown, answer?: unknown) => void;

/** The arguments of a call after its SQL. */
export interface CallArguments {
  /** Undefined if the call has none, so that a prepared statement keeps those that it has. */
  readonly parameters: Parameters | undefined;
  readonly callback: Callback | undefined;
}

export interface ArgumentRules {
  /**
   * Whether values that follow an array or object are always ignored, as in the package. Otherwise, if they may be meant
   * for placeholders, that array or object counts as one of the values, and is refused.
   */
  readonly ignoresLaterArguments?: boolean;
}

/** Reads parameters (one by one, or in one array or object), followed by an optional callback. */
export function callArguments(
  sql: string,
  rest: readonly unknown[],
  rules: ArgumentRules,
): CallArguments {
  const callback = callbackOf(rest);
  const parameters = parametersOf(sql, callback === undefined ? rest : rest.slice(0, -1), rules);
  return { parameters, callback };
}

export function callbackOf(rest: readonly unknown[]): Callback | undefined {
  const last = rest.at(-1);
  return typeof last === 'function' ? (last as Callback) : undefined;
}

/** Calls a callback. An error that it throws becomes an unhandled rejection, and is never taken for one of the SQL. */
export function notify(
  callback: Callback | undefined,
  self: object,
  ...args: [error: unknown, answer?: unknown]
): void {
  try {
    callback?.apply(self, args);
  } catch (error) {
    void Promise.reject(error);
  }
}

function parametersOf(
  sql: string,
  given: readonly unknown[],
  rules: ArgumentRules,
): Parameters | undefined {
  const [first] = given;
  const hasAll =
    isOtherObject(first) && (rules.ignoresLaterArguments || !mayHaveLaterValues(sql, first, given));
  const all = hasAll ? listed(first) : given;
  if (Object.keys(all).length === 0) return undefined;
  // Libraries pass undefined for "no parameters". It still clears those of a prepared statement.
  return given.every((value) => value === undefined) ? [] : mapParameters(all, converted);
}

/** Whether the arguments after the first may be meant for placeholders, as in `run(sql, tags, title)`. */
function mayHaveLaterValues(sql: string, first: object, given: readonly unknown[]): boolean {
  // A trailing null or undefined stands for the callback.
  const used = given.findLastIndex((value) => value !== undefined && value !== null) + 1;
  if (used === 1) return false;
  // `rows.forEach(statement.run, statement)` also passes the index and all rows.
  const [, index, rows] = given;
  if (typeof index === 'number' && Array.isArray(rows) && rows[index] === first) return false;
  const { count } = placeholdersOf(sql);
  const lacksValues = Object.keys(listed(first)).length < count;
  const fitOneByOne = used <= count && count <= given.length;
  return lacksValues || (Array.isArray(first) && fitOneByOne);
}

/** Whether a value is an object or a function, and no date, Temporal value, regular expression or blob. */
export function isOtherObject(value: unknown): value is object {
  return (
    Object(value) === value &&
    !isDate(value) &&
    !isTemporal(value) &&
    !isRegExp(value) &&
    !isBinary(value)
  );
}

/** The package also binds the properties that an object inherits. */
function listed(values: object): Parameters {
  if (Array.isArray(values)) return values;
  const entries: [string, unknown][] = [];
  for (const key in values) entries.push([key, Reflect.get(values, key)]);
  return Object.fromEntries(entries);
}

/** Quorate's client would store a Date as text. */
export function dateAsMilliseconds(given: unknown): unknown {
  const value = fromTemporal(given);
  return isDate(value) ? value.getTime() : value;
}

/** Converts a value as the package `sqlite3` does. A Date stays one, since connections bind it in different ways. */
function converted(value: unknown): unknown {
  if (isDate(value)) return Number.isNaN(value.getTime()) ? null : new Date(value);
  if (isRegExp(value)) return String(value);
  if (Number.isNaN(value)) return null;
  return isBinary(value) ? copyOfBytes(value) : fromTemporal(value);
}

function isBinary(value: unknown): value is ArrayBuffer | ArrayBufferView {
  return ArrayBuffer.isView(value) || isArrayBuffer(value);
}
