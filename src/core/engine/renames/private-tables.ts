import { SQLITE } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';
import type { PlainConnection } from '../statements/plain-connection.ts';

const OTHER_SCHEMAS = "select name from pragma_database_list where name <> 'main'";
const COLUMNS = 'select name from pragma_table_xinfo(?1, ?2)';
const TABLES =
  "type in ('table', 'view') and substr(name, 1, 7) <> 'sqlite_' and substr(name, 1, 10) <> '__quorate_'";

/** Whether the open transaction of a connection has changed the schema of the main database. */
export function hasUncommittedSchema(connection: PlainConnection): boolean {
  const { file } = connection;
  if (file.pin?.writes !== true) return false;
  const [cookie] = NestedQuery.texts(connection, 'pragma main.schema_version');
  return Number(cookie) !== (file.visible.schema | 0);
}

/**
 * Returns statements that give a helper connection an empty table for each table and view that only `connection` has:
 * temporary ones, attached ones, and those that its open transaction has created. Names then resolve alike in both.
 */
export function privateTablesSql(connection: PlainConnection, helper: PlainConnection): string[] {
  const statements: string[] = [];
  const add = (schema: string, table: string, into: string): void => {
    const columns = columnsOf(connection, schema, table).map(quoteIdentifier);
    const name = `${quoteIdentifier(into)}.${quoteIdentifier(table)}`;
    if (columns.length > 0) statements.push(`create table if not exists ${name} (${columns})`);
  };
  const schemas = connection.hasSessionState ? NestedQuery.texts(connection, OTHER_SCHEMAS) : [];
  for (const schema of schemas) {
    if (schema !== 'temp') statements.push(`attach ':memory:' as ${quoteIdentifier(schema)}`);
    for (const table of tablesOf(connection, schema)) add(schema, table, schema);
  }
  if (hasUncommittedSchema(connection)) {
    const committed = new Set(tablesOf(helper, 'main'));
    // A helper cannot write its main database.
    for (const table of tablesOf(connection, 'main')) {
      if (!committed.has(table)) add('main', table, 'temp');
    }
  }
  return statements;
}

function tablesOf(connection: PlainConnection, schema: string): string[] {
  const query = `select name from ${quoteIdentifier(schema)}.sqlite_schema where ${TABLES}`;
  return NestedQuery.texts(connection, query);
}

/** A view that does not compile has no columns. */
function columnsOf(connection: PlainConnection, schema: string, table: string): string[] {
  try {
    return NestedQuery.texts(connection, COLUMNS, table, schema);
  } catch (error) {
    if (error instanceof SqlError && error.code === SQLITE.ERROR) return [];
    throw error;
  }
}
