import { ExactValues } from '../../client/index.ts';
import type { Args, InValue as QuorateValue } from '../../client/public.ts';
import {
  copyOfBytes,
  fromTemporal,
  isBlobParameter,
  isDate,
  isInt64,
  isTemporal,
} from '../../common/base/index.ts';
import { parameterNames } from '../../common/sql/index.ts';
import { inOrderOfAppearance, inOwnTimeZone } from '../connection/index.ts';
import type { InArgs, InStatement, IntMode, InValue, ResultSet } from './libsql-types.ts';

const INTEGER_FORMS = { number: Number, bigint: BigInt, string: String } as const;

/** The options of a client that decide how values are converted. */
export interface ValueRules {
  readonly intMode: IntMode;
  readonly driverDefaults: boolean;
  /** Throws if the library that is built on the client refuses one of the arguments. */
  readonly checkArguments?: ((args: InArgs) => void) | undefined;
}

export interface Statement {
  readonly sql: string;
  readonly args?: Args;
  /** True if its rows are read only by position, and so may be arrays. */
  readonly asArrays?: boolean;
}

const AS_ARRAYS = Symbol('rows as arrays');

/** A client or a transaction of this adapter. */
export interface Executor {
  execute(statement: { sql: string; args: InArgs; [AS_ARRAYS]?: true }): Promise<ResultSet>;
}

/** Returns an executor whose rows are plain arrays. */
export function readingArrays(executor: Executor): Executor {
  return { execute: ({ sql, args }) => executor.execute({ sql, args, [AS_ARRAYS]: true }) };
}

/**
 * Converts a statement (a string, an array or an object) to `{ sql, args }`. Like `@libsql/client`, throws RangeError
 * or TypeError for an argument that SQL cannot represent.
 */
export function toStatement(
  rules: ValueRules,
  statement: InStatement | [string, InArgs?],
  args?: InArgs,
): Statement {
  if (typeof statement === 'string') return withArgs(rules, statement, args);
  if (Array.isArray(statement)) return withArgs(rules, statement[0], statement[1]);
  const converted = withArgs(rules, statement.sql, statement.args);
  return Object.hasOwn(statement, AS_ARRAYS)
    ? Object.assign(converted, { asArrays: true })
    : converted;
}

function withArgs(rules: ValueRules, sql: string, args: InArgs | undefined): Statement {
  // The client explains what is wrong with such a statement.
  if (typeof sql !== 'string') return { sql };
  // It would be taken for named parameters.
  if (isTemporal(args))
    throw new TypeError('SQL parameters must be in an array, even a single value');
  rules.checkArguments?.(args ?? []);
  if (rules.driverDefaults)
    return { sql, args: inOwnTimeZone(libsqlArguments(sql, args ?? [], rules.intMode)) };
  if (args === undefined || args === null) return { sql };
  if (Array.isArray(args))
    return { sql, args: inOrderOfAppearance(sql, Array.from(args, toValue)) };
  const byName = byBareName(args);
  const named: Record<string, QuorateValue> = {};
  for (const name of parameterNames(sql)) {
    if (name === undefined) continue;
    const value = name in args ? toValue(args[name]) : byName.get(name.slice(1));
    if (value !== undefined) named[name] = value;
  }
  return { sql, args: named };
}

/** As on a libSQL file, every number is a REAL, a missing value is NULL, and a surplus one is ignored. */
function libsqlArguments(sql: string, args: InArgs, intMode: IntMode): Args {
  const given = Array.isArray(args) ? Array.from(args, toValue) : byBareName(args);
  return ExactValues.from(parameterNames(sql), (name = '?', at) => {
    const value = Array.isArray(given) ? given[at] : given.get(name.slice(1));
    return typeof value === 'boolean' ? INTEGER_FORMS[intMode](Number(value)) : (value ?? null);
  });
}

/** In libSQL, a key means all placeholders of its name, whichever prefix either has. */
function byBareName(args: Readonly<Record<string, InValue>>): Map<string, QuorateValue> {
  const values = new Map<string, QuorateValue>();
  for (const key in args) values.set(key.replace(/^[:@$]/, ''), toValue(args[key]));
  return values;
}

function toValue(given: InValue): QuorateValue {
  const value = fromTemporal(given);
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
