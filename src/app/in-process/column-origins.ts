import type { ColumnOrigin } from '../../common/sql/index.ts';
import {
  type Connection,
  createSchema,
  type Engine,
  openEmpty,
  originsOf,
} from '../../core/engine/index.ts';
import { sharedEngine } from '../../host/index.ts';

export type { ColumnOrigin };

/**
 * Selects the statements that create a connection's tables and views, the indexes that a query may name, and the triggers
 * without which a view cannot be written to.
 */
export const DEFINITIONS = `
  WITH object AS (
    SELECT type, name, tbl_name, sql FROM main.sqlite_schema
    UNION ALL
    SELECT type, name, tbl_name, iif(type = 'index', sql, 'CREATE TEMP' || substr(sql, 7)) FROM temp.sqlite_schema
  )
  SELECT sql FROM object WHERE sql NOT NULL
    AND (type <> 'trigger' OR tbl_name COLLATE NOCASE IN (SELECT name FROM object WHERE type = 'view'))`;

/** The empty database that was made last, and its definitions. */
let latest:
  | { readonly engine: Engine; readonly schema: string; readonly connection: Connection }
  | undefined;

/**
 * Returns the result columns of a statement that the server does not describe: a pragma, or any statement for C dqlite.
 * It is compiled here, on an empty database with the same schema. Throws SQLite's errors.
 */
export function columnOrigins(definitions: readonly string[], sql: string): ColumnOrigin[] {
  const statement = connectionWith(definitions).prepareAsIs(sql, 'names-and-texts');
  if (statement === undefined) return [];
  try {
    return originsOf(statement);
  } finally {
    statement.release();
  }
}

function connectionWith(definitions: readonly string[]): Connection {
  const schema = definitions.join(';');
  const engine = sharedEngine();
  if (latest?.schema === schema && latest.engine === engine) return latest.connection;
  latest?.connection.close();
  const connection = openEmpty(engine);
  latest = { engine, schema, connection };
  // SQLite refuses its own tables and those of a virtual table, which it has created already.
  createSchema(connection, virtualTablesFirst(definitions), {
    mode: 'names-and-texts',
    tolerates: () => true,
  });
  return connection;
}

/** A VACUUM lists shadow tables before their virtual table. SQLite stores the first words of a definition in this form. */
function virtualTablesFirst(definitions: readonly string[]): string[] {
  const rank = (sql: string): number => (sql.startsWith('CREATE VIRTUAL TABLE') ? 0 : 1);
  return definitions.toSorted((a, b) => rank(a) - rank(b));
}
