import { isInternalName } from '../../../common/migration-rules/index.ts';
import { canonicalSchema } from '../../../common/sql/index.ts';
import type { SchemaSql } from './sql.ts';

/** Content of a schema by type and name. Columns of tables are listed separately. */
export type SchemaShape = ReadonlyMap<string, SchemaObject>;

interface SchemaObject {
  readonly label: string;
  /** The object's CREATE statement in a normalised form, so that two objects are equal if these strings are. */
  readonly meaning: string;
  /** For tables only: type and constraints of each column. */
  readonly columns: ReadonlyMap<string, string>;
}

/** Returns the schema that a connection sees now, without the internal tables of Quorate and of SQLite. */
export function schemaShape(sql: SchemaSql): SchemaShape {
  const objects = new Map<string, SchemaObject>();
  const rows = sql.texts`select type, name, tbl_name, sql from sqlite_schema where sql is not null`;
  for (const [type, name, table, created] of rows) {
    if (isInternalName(name)) continue;
    const on = type === 'index' || type === 'trigger' ? ` on ${table}` : '';
    objects.set(`${type} ${name.toLowerCase()}`, {
      label: `${type} ${name}${on}`,
      meaning: canonicalSchema([[type, name, table, created]]),
      columns: type === 'table' ? columnsOf(sql, name) : new Map(),
    });
  }
  return objects;
}

function columnsOf(sql: SchemaSql, table: string): ReadonlyMap<string, string> {
  const rows = sql.texts`select name, trim(lower(type) || iif("notnull", ' not null', '')
    || ifnull(' default ' || dflt_value, '') || iif(pk, ' primary key', '') || iif(hidden > 1, ' generated', ''))
    from pragma_table_xinfo(${table})`;
  return new Map(rows.map(([name, definition]) => [name, definition]));
}

/** Describes the changes of a schema, one line for each: 'table t added', 'column t.c dropped', 'view v changed'. */
export function schemaDifference(before: SchemaShape, after: SchemaShape): string[] {
  const lines: string[] = [];
  for (const [key, { label }] of before) {
    if (!after.has(key)) lines.push(`${label} dropped`);
  }
  for (const [key, now] of after) {
    const then = before.get(key);
    if (then === undefined) lines.push(`${now.label} added`);
    else if (then.meaning !== now.meaning) lines.push(...changes(then, now));
  }
  return lines;
}

function changes(then: SchemaObject, now: SchemaObject): string[] {
  const table = now.label.replace(/^table /, '');
  const lines: string[] = [];
  for (const name of then.columns.keys()) {
    if (!now.columns.has(name)) lines.push(`column ${table}.${name} dropped`);
  }
  for (const [name, definition] of now.columns) {
    const old = then.columns.get(name);
    const column = `column ${table}.${name}`;
    if (old === undefined) lines.push(`${column} added${definition && ` (${definition})`}`);
    else if (old !== definition) {
      lines.push(`${column} changed: ${old || 'no type'} → ${definition || 'no type'}`);
    }
  }
  return lines.length > 0 ? lines : [`${now.label} changed`];
}
