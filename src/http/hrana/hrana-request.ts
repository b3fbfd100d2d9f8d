import type { StatementText } from '../../client/index.ts';
import { QuorateError, type Value } from '../../common/base/index.ts';
import { classify, PARAMETERS_MAX, placeholdersOf } from '../../common/sql/index.ts';
import { type Fields, integerOf, listOf, ProtocolError, recordOf, textOf } from './fields.ts';
import type { StoredSql } from './stored-sql.ts';
import { decodeValue } from './value.ts';

export interface Statement {
  readonly sql: string;
  readonly values: readonly Value[];
  readonly named: readonly (readonly [name: string, value: Value])[];
  readonly wantsRows: boolean;
}

export function bareStatement(sql: string, wantsRows: boolean): Statement {
  return { sql, values: [], named: [], wantsRows };
}

function decodeStatement(json: unknown, texts: StoredSql): Statement {
  const statement = recordOf(json, 'a statement');
  return {
    sql: texts.of(statement),
    values: listOf(statement.args ?? [], 'args').map(decodeValue),
    named: listOf(statement.named_args ?? [], 'named_args').map(decodeNamed),
    wantsRows: statement.want_rows !== false,
  };
}

function decodeNamed(json: unknown): readonly [string, Value] {
  const argument = recordOf(json, 'a named argument');
  return [textOf(argument.name, 'the name of an argument'), decodeValue(argument.value)];
}

/** Binds a value to each parameter of a statement; named values override positional ones. Throws PARAMETERS. */
export function bound({ sql, values, named }: Statement): StatementText {
  const { count, names } = placeholdersOf(sql);
  // If the statement has more parameters than SQLite allows, bind nothing and let SQLite report the error.
  if (count > PARAMETERS_MAX) return { sql, parameters: { kind: 'positional', values: [] } };
  if (values.length > count) {
    throw parameterError(
      `${values.length} values were given, but the statement has only ${count} parameters`,
    );
  }
  if (values.length === count && named.length === 0) return positional(sql, values);
  const all: (Value | undefined)[] = [...values];
  for (const [name, value] of named) {
    const numbers = [...names].filter(([, known]) => isNamed(known, name));
    if (numbers.length === 0) throw parameterError(`the statement has no parameter ${name}`);
    for (const [number] of numbers) all[number - 1] = value;
  }
  // EXPLAIN runs nothing, so a plan can be requested without values.
  const explains = classify(sql).kind === 'explain';
  const complete = Array.from({ length: count }, (_, at): Value => {
    const value = all[at];
    // A parameter number that the SQL skips, such as 2 in `?1, ?3`, needs no value.
    if (value !== undefined || !names.has(at + 1) || explains) return value ?? null;
    const name = names.get(at + 1);
    throw parameterError(`parameter ${name === '?' ? at + 1 : name} has no value`);
  });
  return positional(sql, complete);
}

function positional(sql: string, values: readonly Value[]): StatementText {
  return { sql, parameters: { kind: 'positional', values, exact: true } };
}

/** Whether a placeholder such as `:id` has this name, given with or without the prefix. A plain `?` has no name. */
function isNamed(placeholder: string, name: string): boolean {
  return placeholder !== '?' && (placeholder === name || placeholder.slice(1) === name);
}

function parameterError(message: string): QuorateError {
  return new QuorateError('PARAMETERS', message, { outcome: 'rolled-back' });
}

const DEPTH_MAX = 32;

export type Condition =
  | { readonly type: 'ok' | 'error'; readonly step: number }
  | { readonly type: 'not'; readonly condition: Condition }
  | { readonly type: 'and' | 'or'; readonly conditions: readonly Condition[] }
  | { readonly type: 'is_autocommit' };

export interface Step {
  readonly condition: Condition | undefined;
  readonly statement: Statement;
}

/** Outcome of one statement (step) of a batch; undefined if it was skipped or has not run yet. */
export type StepEnd = 'ok' | 'error' | undefined;

export function decodeBatch(json: unknown, texts: StoredSql): readonly Step[] {
  return listOf(recordOf(json, 'a batch').steps, 'steps').map((each, number) => {
    const step = recordOf(each, 'a step');
    const condition = step.condition ?? undefined;
    return {
      condition: condition === undefined ? undefined : decodeCondition(condition, number, 0),
      statement: decodeStatement(step.stmt, texts),
    };
  });
}

function decodeCondition(json: unknown, before: number, depth: number): Condition {
  if (depth > DEPTH_MAX)
    throw new ProtocolError(`a batch condition is nested more than ${DEPTH_MAX} levels deep`);
  const condition = recordOf(json, 'a condition');
  const { type } = condition;
  const inner = (each: unknown): Condition => decodeCondition(each, before, depth + 1);
  switch (type) {
    case 'ok':
    case 'error': {
      const step = integerOf(condition.step, 'the step of a condition');
      if (step >= 0 && step < before) return { type, step };
      throw new ProtocolError('the condition of a batch step can refer only to earlier steps');
    }
    case 'not':
      return { type, condition: inner(condition.cond) };
    case 'and':
    case 'or':
      return { type, conditions: listOf(condition.conds, 'conds').map(inner) };
    case 'is_autocommit':
      return { type };
    default:
      throw new ProtocolError(
        'the type of a batch condition must be one of: ok, error, not, and, or, is_autocommit',
      );
  }
}

/** Evaluates the condition under which a statement of a batch runs, given the outcomes of the earlier statements. */
export function holds(
  condition: Condition | undefined,
  ends: readonly StepEnd[],
  isAutocommit: boolean,
): boolean {
  switch (condition?.type) {
    case undefined:
      return true;
    case 'ok':
    case 'error':
      return ends[condition.step] === condition.type;
    case 'not':
      return !holds(condition.condition, ends, isAutocommit);
    case 'and':
      return condition.conditions.every((each) => holds(each, ends, isAutocommit));
    case 'or':
      return condition.conditions.some((each) => holds(each, ends, isAutocommit));
    case 'is_autocommit':
      return isAutocommit;
  }
}

/** A decoded Hrana request. Where the client referred to previously stored SQL by id, this holds the SQL itself. */
export type StreamRequest =
  | { readonly type: 'execute'; readonly statement: Statement }
  | { readonly type: 'batch'; readonly steps: readonly Step[] }
  | { readonly type: 'sequence' | 'describe'; readonly sql: string }
  | { readonly type: 'get_autocommit' };

export function decodeRequest(request: Fields, texts: StoredSql): StreamRequest {
  const { type } = request;
  switch (type) {
    case 'execute':
      return { type, statement: decodeStatement(request.stmt, texts) };
    case 'batch':
      return { type, steps: decodeBatch(request.batch, texts) };
    case 'sequence':
    case 'describe':
      return { type, sql: texts.of(request) };
    case 'get_autocommit':
      return { type };
    default:
      throw new ProtocolError('unknown request type');
  }
}
