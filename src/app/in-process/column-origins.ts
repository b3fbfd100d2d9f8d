import { QuorateError } from '../../common/base/index.ts';
import type { Connection, Engine } from '../../core/engine/index.ts';
import { PageStore, SlotArena } from '../../core/pages/index.ts';
import { createEngine } from '../../host/index.ts';

/** A result column. What SQLite does not know, as for an expression, is null. */
export interface ColumnOrigin {
  readonly name: string;
  readonly column: string | null;
  readonly table: string | null;
  readonly database: string | null;
  readonly type: string | null;
}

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

let engine: Engine | undefined;
/** The empty database that was made last, and its definitions. */
let latest: { readonly schema: string; readonly connection: Connection } | undefined;

/**
 * Returns the result columns of a statement, with the table and column that each comes from. The protocol carries no
 * origins, and a server cannot describe what an open transaction has created. So the statement is compiled here, on an
 * empty database with the same schema. Throws SQLite's errors.
 */
export function columnOrigins(definitions: readonly string[], sql: string): ColumnOrigin[] {
  const statement = connectionWith(definitions).prepareAsIs(sql, 'names-and-texts');
  if (statement === undefined) return [];
  try {
    const { names, types } = statement.columns;
    return names.map((name, at) => {
      const [database, table, column] = statement.originOf(at).map((each) => each || null);
      return { name, column, table, database, type: types[at] || null };
    });
  } finally {
    statement.release();
  }
}

function connectionWith(definitions: readonly string[]): Connection {
  const schema = definitions.join(';');
  if (latest?.schema === schema) return latest.connection;
  engine ??= createEngine();
  latest?.connection.close();
  const connection = engine.open(new PageStore(new SlotArena()));
  connection.pinPolicy = 'head';
  connection.execute('BEGIN');
  latest = { schema, connection };
  for (const definition of definitions) {
    try {
      connection.execute(definition, 'names-and-texts');
    } catch (error) {
      // SQLite has created its own tables, and those of a virtual table, already.
      if (!(error instanceof QuorateError)) throw error;
    }
  }
  return connection;
}
