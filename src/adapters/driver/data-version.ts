import { asksDataVersion, classify } from '../../common/sql/index.ts';
import type { AdapterConnection } from '../connection/index.ts';
import { pragmaTablesIn, withPragmaAnswers } from './pragma-tables.ts';

/*
 * Programs drop their caches when `PRAGMA data_version` changes. SQLite's values can be compared only on one connection,
 * so two of the leader's connections may give the same one for different data. The log index of a read never does.
 */

/** Returns the statement to run in place of one that reads the pragma, in either form. Others stay as they are. */
export async function withDataVersion(sql: string, connection: AdapterConnection): Promise<string> {
  const isPragma = asksDataVersion(classify(sql));
  if (!isPragma && !pragmaTablesIn(sql).includes('data_version')) return sql;
  const { index = 0 } = await connection.arrays('SELECT 1 FROM sqlite_schema LIMIT 1', []);
  // C dqlite tells no index.
  if (index === 0) return sql;
  const query = `SELECT ${index} AS data_version`;
  return isPragma
    ? query
    : await withPragmaAnswers(
        sql,
        (name) => (name === 'data_version' ? query : undefined),
        (own) => connection.arrays(own, []),
      );
}
