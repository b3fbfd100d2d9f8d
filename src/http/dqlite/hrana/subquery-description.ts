import type { DatabaseConnection, StatementInfo } from '../../../client/index.ts';
import {
  classify,
  isReadOnlyKind,
  parameterNames,
  splitStatements,
} from '../../../common/sql/index.ts';

/* Serves C dqlite: its nodes describe nothing inside a transaction. */

/** Matches a column name such as `id:1`. SQLite adds such a suffix to duplicate column names in a subquery. */
const REPEATED = /^(.*):\d+$/s;

/** Runs a query as a subquery with LIMIT 0. EXPLAIN must have proved that `sql` is a single statement. */
export async function describeAsSubquery(
  sql: string,
  connection: DatabaseConnection,
): Promise<StatementInfo> {
  const parameters = parameterNames(sql).map((name) => name ?? '');
  if (classify(sql).kind !== 'select')
    return { readonly: isReadOnlyKind(sql), columns: [], columnTypes: [], parameters };
  const [statement = sql] = splitStatements(sql);
  const query = `SELECT * FROM (${statement.replace(/;\s*$/, '')}\n) LIMIT 0`;
  const { columns, columnTypes } = await connection.execute(
    query,
    parameters.map(() => null),
  );
  return { readonly: true, columns: columns.map(asWritten), columnTypes, parameters };
}

function asWritten(name: string, position: number, columns: readonly string[]): string {
  const written = REPEATED.exec(name)?.[1];
  return written !== undefined && columns.slice(0, position).includes(written) ? written : name;
}
