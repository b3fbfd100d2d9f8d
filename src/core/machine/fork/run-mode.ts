import { TextCache } from '../../../common/base/index.ts';
import {
  type Connection,
  type DoubleQuotes,
  effectsOf,
  type Statement,
} from '../../engine/index.ts';

/**
 * How a query, INSERT, UPDATE or DELETE may run outside the SQL thread. `query`: with a time limit. `short`: a write without loops
 * or costly operations, which needs no limits. `long`: a write that may exceed a limit or end the transaction, so that earlier writes
 * must be saved first. `virtual`: a long write to a virtual table, which may put off much of its work. `elsewhere`: not at all.
 */
export type RunMode = 'short' | 'query' | 'long' | 'virtual' | 'elsewhere';

/** Caches how to run each write that a connection has seen. Valid while the schema stays the same. */
export class RunModeCache {
  readonly #known = new TextCache<RunMode>();
  #schema: number | undefined;

  /** Clears the cache if the schema has changed, since a new trigger changes the bytecode of a statement. */
  begin(schema: number): void {
    if (schema !== this.#schema) this.#known.clear();
    this.#schema = schema;
  }

  of(connection: Connection, sql: string, quotes: DoubleQuotes, statement: Statement): RunMode {
    // A text with several statements is an error, which the SQL thread reports.
    if (statement.sql.length !== sql.length) return 'elsewhere';
    if (statement.readonly) return 'query';
    const known = this.#known.get(sql);
    if (known !== undefined) return known;
    const mode = writeModeOf(connection, sql, quotes);
    this.#known.set(sql, mode);
    return mode;
  }
}

function writeModeOf(connection: Connection, sql: string, quotes: DoubleQuotes): RunMode {
  const effects = effectsOf(connection, sql, quotes);
  // Deferred foreign keys need the SQL thread: a temporary violation would fail this thread's private COMMITs.
  if (effects.defersForeignKey || effects.changesConnection) return 'elsewhere';
  if (effects.writesVirtualTable) return 'virtual';
  const isLong = effects.hasLoop || effects.hasCostlyOperation || effects.rollsBackOnConflict;
  return isLong ? 'long' : 'short';
}
