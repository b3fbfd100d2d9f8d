import { must } from '../../../common/base/index.ts';
import { asksDataVersion, classify } from '../../../common/sql/index.ts';
import type { Connection, Statement } from '../../engine/index.ts';

/**
 * Returns the statement to run in place of a compiled one. SQLite's `data_version` can be compared only on one connection,
 * but a client gets any connection of the pool. So its value on a reader is the log index of the pinned version.
 */
export function withDataVersion(
  statement: Statement | undefined,
  connection: Connection,
  sql: string,
): Statement | undefined {
  if (statement === undefined || !asksDataVersion(classify(sql))) return statement;
  statement.release();
  const { index } = must(connection.pin, 'the statement has no pinned version').version;
  return connection.prepare(`SELECT ${index} AS data_version`);
}
