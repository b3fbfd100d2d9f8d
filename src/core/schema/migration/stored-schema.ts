import { fingerprintOf } from '../../../common/migration-rules/index.ts';
import { type InternalSql, text } from '../../engine/index.ts';
import { DefinitionCache, SCHEMAS } from './definition-cache.ts';

/** A row of `sqlite_schema` without its root page. The index of a constraint has the definition ''. */
export type SchemaRow = readonly [
  type: string,
  name: string,
  table: string,
  definition: string,
  rowid: string,
];

/** All rows of a database's `sqlite_schema`, in their order. */
export type StoredSchema = readonly SchemaRow[];

const ROWS = 'select type, name, tbl_name, sql, cast(rowid as text) from main.sqlite_schema';
/** One value that determines all rows. Reading it takes a fraction of the time. */
const CONTENT = `select group_concat(rowid || ' ' || ifnull(sql, name), char(0)) from main.sqlite_schema`;

const schemas = new DefinitionCache<StoredSchema>(SCHEMAS);

/** Reads the schema row by row, which also works with the restrictions of a fast path. */
export function readSchemaRows(sql: InternalSql): StoredSchema {
  return sql
    .texts(ROWS)
    .map(([type, name, table, definition, rowid]) => [type, name, table, definition, rowid]);
}

/**
 * Returns the schema as the transaction sees it, and the same array as long as it has the same content. The schema
 * cookie cannot tell that, since it repeats after a rollback.
 */
export function storedSchema(sql: InternalSql): StoredSchema {
  const content = text(sql.first(CONTENT)?.[0]);
  return schemas.remember(sql.connection, content, () => readSchemaRows(sql));
}

/** Returns a function that calls `derive` once for each schema. The result may depend on nothing but the schema. */
export function oncePerSchema<T, Rest extends unknown[]>(
  derive: (schema: StoredSchema, ...rest: Rest) => T,
): (schema: StoredSchema, ...rest: Rest) => T {
  const known = new WeakMap<StoredSchema, T>();
  return (schema, ...rest) => known.getOrInsertComputed(schema, () => derive(schema, ...rest));
}

/** Returns the rows that have a definition. */
export const definedRows = oncePerSchema((schema) =>
  schema.filter(([, , , definition]) => definition !== ''),
);

export const fingerprintOfStored = oncePerSchema((schema) => fingerprintOf(definedRows(schema)));
