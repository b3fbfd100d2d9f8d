import { classify } from '../../common/sql/index.ts';
import type { AdapterConnection } from '../connection/index.ts';

/*
 * Programs drop their caches when `PRAGMA data_version` changes. SQLite's values can be compared only on one connection,
 * so two of the leader's connections may give the same one for different data. The log index of a read never does.
 */

export function asksDataVersion(sql: string): boolean {
  const { kind, pragma } = classify(sql);
  return (
    kind === 'pragma' && pragma?.name === 'data_version' && (pragma.schema ?? 'main') === 'main'
  );
}

/** Returns the query that answers the pragma. */
export async function dataVersionQuery(connection: AdapterConnection): Promise<string> {
  const { index = 0 } = await connection.arrays('SELECT 1 FROM sqlite_schema LIMIT 1', []);
  // C dqlite tells no index.
  return index === 0 ? 'PRAGMA data_version' : `SELECT ${index} AS data_version`;
}
