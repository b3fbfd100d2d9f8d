import type { Connection } from './connection.ts';

/** Returns the value of a pragma; undefined = SQLite does not know it. */
export function setting(connection: Connection, pragma: string): unknown {
  // `case_sensitive_like` cannot be read back, so test how LIKE behaves instead.
  const sql = pragma === 'case_sensitive_like' ? "SELECT 'a' NOT LIKE 'A'" : `PRAGMA "${pragma}"`;
  const statement = connection.prepare(sql);
  try {
    return statement?.step() === true ? statement.value(0) : undefined;
  } finally {
    statement?.release();
  }
}
