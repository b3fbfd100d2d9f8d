import type { ConnectionCounters, StatementContext } from '../../client/index.ts';
import { isBytes, type Value } from '../../common/base/index.ts';

/* Statements of a connection's open transaction that have run on another thread, and of which the connection hears later. */

/** A statement that has succeeded, with all that the application has learned from it. Numbers were bound as REAL. */
export interface ExternalStatement {
  readonly sql: string;
  readonly values: readonly Value[];
  readonly context: StatementContext;
  readonly bigints: boolean;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Value[])[];
  readonly rowsAffected: number;
  /** Set after a write. */
  readonly counters: ConnectionCounters | undefined;
}

export type ExternalWrite = Pick<ExternalStatement, 'sql' | 'values' | 'rowsAffected'>;

/** Consecutive statements. Only a failover needs all of them, so they stay where they have run until then. */
export interface ExternalStatements {
  /** The first run of each write, which is all that a `WriteCheck` looks at unless it counts changed rows. */
  readonly writes: readonly ExternalWrite[];
  /** The sum of their `recordedBytes`. */
  readonly bytes: number;
  /** Not called once the statements of the transaction exceed `RECORD_BYTES_MAX`. */
  load(): readonly ExternalStatement[];
}

/** Limit of a record's estimated size, and what a statement and a value count in addition to their content. */
export const RECORD_BYTES_MAX = 8 * 2 ** 20;
const STATEMENT_BYTES = 512;
const PARAMETER_BYTES = 32;
const COLUMN_BYTES = 8;

/** Estimates the size of a statement in the record of its transaction. */
export function recordedBytes(
  sql: string,
  parameters: readonly unknown[],
  rows: ExternalStatement['rows'] = [],
): number {
  let bytes = STATEMENT_BYTES + sql.length;
  for (const value of parameters) bytes += PARAMETER_BYTES + lengthOf(value);
  for (const row of rows) for (const value of row) bytes += COLUMN_BYTES + lengthOf(value);
  return bytes;
}

function lengthOf(value: unknown): number {
  return typeof value === 'string' || isBytes(value) ? value.length : 0;
}
