import { QuorateError } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import type { ConnectionCounters, StatementText } from '../../common/wire/index.ts';

/*
 * A driver's connection is emulated: each of its statements may run on another SQLite connection. So the client keeps
 * its counters. They travel with a statement's parameters, and come back with the result of a write.
 */

export type { ConnectionCounters };

const COUNTERS = Symbol('counters');

/** Attaches counters to positional parameters or to a result, and returns that same object. */
export function withCounters<T extends object>(
  carrier: T,
  counters: ConnectionCounters | undefined,
): T {
  return counters === undefined ? carrier : Object.assign(carrier, { [COUNTERS]: counters });
}

export function countersOf(carrier: object | undefined): ConnectionCounters | undefined {
  return (carrier as { readonly [COUNTERS]?: ConnectionCounters } | undefined)?.[COUNTERS];
}

/**
 * Returns a statement for a server that takes no counters: C dqlite, or a release up to 86e31e1d. Throws SESSION_STATE
 * if the statement asks for them.
 */
export function withoutCounters(statement: StatementText): StatementText {
  const { sql, parameters } = statement;
  if (parameters.kind === 'named' || parameters.counters === undefined) return statement;
  const { counters: _, ...others } = parameters;
  if (!classify(sql).readsCounters()) return { sql, parameters: others };
  const text =
    'the server cannot be told the values of last_insert_rowid() and changes(): upgrade it';
  throw new QuorateError('SESSION_STATE', text);
}
