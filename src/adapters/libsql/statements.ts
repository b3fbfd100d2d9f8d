import type { Args, InValue as QuorateValue } from '../../client/public.ts';
import { copyOfBytes, isBlobParameter, isDate, isInt64 } from '../../common/base/index.ts';
import type { InArgs, InStatement, InValue } from './libsql-types.ts';

export interface Statement {
  readonly sql: string;
  readonly args?: Args;
}

/**
 * Converts a statement (a string, an array or an object) to `{ sql, args }`. Like `@libsql/client`, throws RangeError
 * or TypeError for an argument that SQL cannot represent.
 */
export function toStatement(statement: InStatement | [string, InArgs?], args?: InArgs): Statement {
  if (typeof statement === 'string') return withArgs(statement, args);
  if (Array.isArray(statement)) return withArgs(statement[0], statement[1]);
  return withArgs(statement.sql, statement.args);
}

function withArgs(sql: string, args: InArgs | undefined): Statement {
  if (args === undefined || args === null) return { sql };
  if (Array.isArray(args)) return { sql, args: Array.from(args, toValue) };
  const named = Object.entries(args).map(([name, value]) => [name, toValue(value)]);
  return { sql, args: Object.fromEntries(named) };
}

function toValue(value: InValue): QuorateValue {
  if (isDate(value)) return toValue(value.valueOf());
  if (isBlobParameter(value)) return copyOfBytes(value);
  if (typeof value === 'number' && !Number.isFinite(value)) {
    throw new RangeError(`${value} is not a valid SQL parameter; pass a finite number, or null`);
  }
  if (typeof value === 'bigint' && !isInt64(value)) {
    throw new RangeError(`the integer parameter ${value} does not fit into 64 bits`);
  }
  if (value === undefined) {
    throw new TypeError('undefined is not a valid SQL parameter; pass null for an SQL NULL');
  }
  return value;
}
