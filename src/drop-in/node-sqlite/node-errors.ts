import type { SqliteFailure } from '../bridge/index.ts';

/* Errors with the codes and messages of Node, because programs and their tests match them. */

/** The texts of `sqlite3_errstr` for the primary result codes that can occur. */
const DESCRIPTIONS: Readonly<Record<number, string>> = {
  1: 'SQL logic error',
  4: 'query aborted',
  5: 'database is locked',
  6: 'database table is locked',
  7: 'out of memory',
  8: 'attempt to write a readonly database',
  9: 'interrupted',
  10: 'disk I/O error',
  11: 'database disk image is malformed',
  13: 'database or disk is full',
  14: 'unable to open database file',
  18: 'string or blob too big',
  19: 'constraint failed',
  20: 'datatype mismatch',
  23: 'authorization denied',
  25: 'column index out of range',
  26: 'file is not a database',
};

export function sqliteErrorOf(
  failure: Pick<SqliteFailure, 'number'> & Partial<SqliteFailure>,
): Error {
  const { number: errcode, cause } = failure;
  const errstr = DESCRIPTIONS[errcode & 0xff] ?? 'unknown error';
  const error = new Error(failure.message ?? errstr, cause && { cause });
  return Object.assign(withCode('ERR_SQLITE_ERROR', error), { errcode, errstr });
}

export function withCode(code: `ERR_${string}`, error: Error): Error {
  return Object.assign(error, { code });
}

export function invalidState(message: string): Error {
  return withCode('ERR_INVALID_STATE', new Error(message));
}

export function invalidType(message: string): Error {
  return withCode('ERR_INVALID_ARG_TYPE', new TypeError(message));
}

export function invalidValue(message: string): Error {
  return withCode('ERR_INVALID_ARG_VALUE', new TypeError(message));
}

export function outOfRange(message: string): Error {
  return withCode('ERR_OUT_OF_RANGE', new RangeError(message));
}

interface Kinds {
  'a boolean': boolean;
  'a string': string;
  'an integer': number;
  'a function': (argument: unknown) => unknown;
  'an object': Readonly<Record<string, unknown>>;
}

const IS: Readonly<Record<keyof Kinds, (value: unknown) => boolean>> = {
  'a boolean': (value) => typeof value === 'boolean',
  'a string': (value) => typeof value === 'string',
  'an integer': (value) => typeof value === 'number' && (value | 0) === value,
  'a function': (value) => typeof value === 'function',
  'an object': (value) => Object(value) === value,
};

/** Returns an argument, or `fallback` for one that is undefined. Throws ERR_INVALID_ARG_TYPE. */
export function argument<K extends keyof Kinds>(
  name: string,
  kind: K,
  value: unknown,
  fallback?: Kinds[K],
): Kinds[K] {
  const given = value === undefined ? fallback : value;
  if (IS[kind](given)) return given as Kinds[K];
  throw invalidType(`The "${name}" argument must be ${kind}.`);
}
