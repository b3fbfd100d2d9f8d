import { foldCase } from '../../../common/sql/index.ts';
import type { Execution } from '../execution.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';

/** Whether a pragma, or a table that a statement reads, may run ANALYZE. */
export function isOptimization(name: string): boolean {
  return ['optimize', 'pragma_optimize'].includes(foldCase(name));
}

/** Returns the number of the database's newest version, to pass to `mayHaveWritten`. */
export function newestChange({ file }: Execution): number {
  return file.store?.head.change ?? 0;
}

/** Whether the statement that has just ended is part of a write transaction, or has committed a change. */
export function mayHaveWritten(execution: Execution, changeBefore: number): boolean {
  return execution.file.pin?.writes === true || newestChange(execution) !== changeBefore;
}

/**
 * Raises the schema version after ANALYZE. SQLite loads statistics with the schema, and ANALYZE reloads them only in its
 * own connection. All others, on every node, would plan with the old ones until the schema changes. Outside a
 * transaction this is a second commit, in the same log entry.
 */
export function announceStatistics(execution: Execution): void {
  const { file, library, db } = execution;
  // A transaction that still only reads the database has analyzed temporary tables.
  if (file.pin?.writes === false && library.exports.sqlite3_get_autocommit(db) === 0) return;
  const raise = (): void => {
    const [version] = NestedQuery.texts(execution, 'PRAGMA main.schema_version');
    NestedQuery.texts(execution, `PRAGMA main.schema_version = ${(Number(version) + 1) | 0}`);
  };
  try {
    // Defensive mode ignores writes of the schema version.
    execution.withWritableShadowTables(() => file.unchecked(() => execution.uninterrupted(raise)));
  } catch (error) {
    throw error instanceof SqlError ? execution.errorOf(error.code) : error;
  } finally {
    // This connection, too, must load the schema again before it compiles a statement (E2).
    file.schema = undefined;
  }
}
