import { QuorateError, SQLITE } from '../../../common/base/index.ts';
import {
  classify,
  droppedTable,
  isOn,
  quoteIdentifier,
  REFERRING_TABLES,
} from '../../../common/sql/index.ts';
import { type Connection, InternalSql, type Statement } from '../../engine/index.ts';
import type { WriterSession } from './writer-session.ts';

/**
 * Runs a statement of a transaction, other than INSERT, UPDATE or DELETE. Clients rebuild a table as SQLite's
 * documentation says, starting with `PRAGMA foreign_keys = OFF`. Inside a transaction SQLite ignores this pragma, so
 * the DROP TABLE that follows would delete the rows that refer to the table. To prevent that, the DROP TABLE alone runs
 * with foreign keys off.
 */
export function runKeepingReferences<T>(
  session: WriterSession,
  connection: Connection,
  sql: string,
  run: () => T,
): T {
  const { pragma } = classify(sql);
  if (pragma?.name === 'foreign_keys' && pragma.value !== undefined) {
    session.wantsForeignKeysOff = !isOn(pragma.value);
  }
  const table = session.wantsForeignKeysOff ? droppedTable(sql) : undefined;
  if (table === undefined || new InternalSql(connection).count('PRAGMA foreign_keys') !== 1) {
    return run();
  }
  session.droppedWithoutCascade.add(table);
  return connection.withoutForeignKeys(run);
}

/**
 * Throws DROP_CASCADES if a table that was dropped with foreign keys off has not been recreated, and rows still refer
 * to it. Call this before a transaction is committed.
 */
export function checkReferences(session: WriterSession, connection: Connection): void {
  const queries = new InternalSql(connection);
  for (const table of session.droppedWithoutCascade) {
    const exists = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?1 COLLATE NOCASE";
    if (queries.has(exists, table)) continue;
    const hit = new Set<string>();
    for (const [name, probe] of queries.texts(REFERRING_TABLES, table)) {
      if (!hit.has(name) && queries.has(probe)) hit.add(name);
    }
    if (hit.size === 0) continue;
    throw new QuorateError(
      'DROP_CASCADES',
      `the transaction would end with ${table} dropped, while rows of ${[...hit].join(', ')} refer to it. To keep those rows unchanged, run PRAGMA foreign_keys = OFF ` +
        `before the transaction, on a dedicated connection (db.connection()); to let the foreign keys take effect, run DELETE FROM ${quoteIdentifier(table)} before you drop the table`,
      { rawCode: SQLITE.ERROR },
    );
  }
}

/** If the statement would commit and `checkReferences` fails, releases the statement and returns that error. */
export function refusedCommit(
  session: WriterSession,
  connection: Connection,
  statement: Statement,
): unknown {
  const { sql } = statement;
  if (session.droppedWithoutCascade.size === 0) return undefined;
  try {
    if (classify(sql).kind === 'commit' || session.isReleasedBy(sql))
      checkReferences(session, connection);
    return undefined;
  } catch (error) {
    statement.release();
    return error;
  }
}
