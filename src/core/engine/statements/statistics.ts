import { foldCase, IS_AUTOMATIC_STATISTICS } from '../../../common/sql/index.ts';
import type { Execution } from '../execution.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';

const DBCONFIG_WRITABLE_SCHEMA = 1011;
const AUTOMATIC_TABLE = `SELECT 1 FROM main.sqlite_schema WHERE ${IS_AUTOMATIC_STATISTICS}`;
const PLAIN_DEFINITION = `UPDATE main.sqlite_schema SET sql = 'CREATE TABLE sqlite_stat1(tbl,idx,stat)'
  WHERE ${IS_AUTOMATIC_STATISTICS}`;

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
    adoptAutomaticTable(execution);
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

/** An application that has run ANALYZE expects to find `sqlite_stat1` in its dumps and lists of tables. */
function adoptAutomaticTable(execution: Execution): void {
  const { library, db } = execution;
  if (NestedQuery.texts(execution, AUTOMATIC_TABLE).length === 0) return;
  const wasWritable = library.configure(db, DBCONFIG_WRITABLE_SCHEMA, -1);
  library.configure(db, DBCONFIG_WRITABLE_SCHEMA, 1);
  try {
    execution.uncounted(() => NestedQuery.texts(execution, PLAIN_DEFINITION));
  } finally {
    library.configure(db, DBCONFIG_WRITABLE_SCHEMA, wasWritable);
  }
}
