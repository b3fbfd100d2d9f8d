import type { Database, DatabaseConnection, StatementInfo } from '../../client/index.ts';
import { classify, placeholdersOf, splitStatements } from '../../common/sql/index.ts';
import { columnsJson } from './result-text.ts';

/** Matches a column name such as `id:1`. SQLite adds such a suffix to duplicate column names in a subquery. */
const REPEATED = /^(.*):\d+$/s;

/** Returns a description of a statement as JSON, without running it. Throws QuorateError if it has an error. */
export async function describe(
  sql: string,
  database: Database,
  connection: DatabaseConnection | undefined,
): Promise<string> {
  const isOpen = connection?.inTransaction === true;
  const { readonly, parameters, columns, columnTypes } = isOpen
    ? await describedWithin(sql, connection)
    : await database.prepare(sql).describe();
  const names = parameters.map((name) => ({ name: name || null }));
  const isExplain = classify(sql).kind === 'explain';
  return `{"params":${JSON.stringify(names)},"cols":${columnsJson(columns, columnTypes)},"is_explain":${isExplain},"is_readonly":${readonly}}`;
}

/**
 * Describes a statement inside an open transaction, whose tables only its own connection sees. That connection cannot
 * describe, only execute, so a query is run as a subquery with LIMIT 0. The columns of RETURNING are not described.
 */
async function describedWithin(
  sql: string,
  connection: DatabaseConnection,
): Promise<StatementInfo> {
  const [statement = sql] = splitStatements(sql);
  const { kind, control } = classify(sql);
  const { count, names } = placeholdersOf(sql);
  const values = Array.from({ length: count }, () => null);
  const parameters = values.map((_, i) => names.get(i + 1)?.replace(/^\?$/, '') ?? '');
  // EXPLAIN reveals errors and proves that the text is a single statement, so it is safe to use as a subquery.
  await connection.execute(kind === 'explain' ? sql : `EXPLAIN ${sql}`, values);
  if (kind !== 'select') {
    // SQLite also reports transaction control as read-only (`sqlite3_stmt_readonly`).
    const readonly = kind === 'explain' || control !== undefined;
    return { readonly, columns: [], columnTypes: [], parameters };
  }
  const query = `SELECT * FROM (${statement.replace(/;\s*$/, '')}\n) LIMIT 0`;
  const { columns, columnTypes } = await connection.execute(query, values);
  return { readonly: true, columns: columns.map(asWritten), columnTypes, parameters };
}

function asWritten(name: string, position: number, columns: readonly string[]): string {
  const written = REPEATED.exec(name)?.[1];
  return written !== undefined && columns.slice(0, position).includes(written) ? written : name;
}
