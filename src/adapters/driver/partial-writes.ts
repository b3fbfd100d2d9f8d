/*
 * The conflict mode FAIL keeps what a statement has changed before the conflict. But a write whose outcome is settled
 * shares a transaction with its marker, and is undone as a whole. So such a write runs again, and is committed.
 */
import { QuorateError } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import type { AdapterConnection } from '../connection/index.ts';

/** These only spare other conflicts the second run, in which SQLite decides what stays. */
const MENTIONS_FAIL = /\bfail\b/i;
const SCHEMA_MENTIONS_FAIL = `SELECT 1 FROM (SELECT sql FROM sqlite_schema UNION ALL SELECT sql FROM sqlite_temp_schema)
  WHERE lower(sql) GLOB '*[^a-z_]fail[^a-z_]*' LIMIT 1`;

/** Whether SQLite might have kept a part of a statement that has failed with `error`, and was undone. */
export async function mayKeepPart(
  connection: AdapterConnection,
  sql: string,
  error: unknown,
): Promise<boolean> {
  if (!isConflict(error) || error.outcome === 'unknown' || !classify(sql).isDml) return false;
  if (MENTIONS_FAIL.test(sql)) return true;
  return (await connection.arrays(SCHEMA_MENTIONS_FAIL, [])).rows.length > 0;
}

/** Runs a write in a transaction, which is committed even after a conflict. No other call may use the connection. */
export async function keepingPart<T>(
  connection: AdapterConnection,
  write: () => Promise<T>,
): Promise<T> {
  await connection.arrays('BEGIN IMMEDIATE', []);
  try {
    const result = await write().catch(async (error: unknown) => {
      if (isConflict(error) && !connection.isAborted) await connection.arrays('COMMIT', []);
      throw error;
    });
    await connection.arrays('COMMIT', []);
    return result;
  } finally {
    if (connection.inTransaction) await connection.arrays('ROLLBACK', []);
  }
}

function isConflict(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === 'SQLITE_CONSTRAINT';
}
