import { quoteIdentifier, wordsOf } from '../../../../common/sql/index.ts';
import { type InternalSql, inSavepoint } from '../../../engine/index.ts';
import type { Catalog, ForeignKey } from '../catalog.ts';
import type { SchemaChange } from './comparison.ts';
import { refusalIn } from './compile.ts';

/*
 * An INSERT of older code leaves each new column at its default. ADD COLUMN tests constraints only against the existing
 * rows, so on an empty table it accepts a default that no INSERT will get past.
 */

/** Whether a CHECK on nothing but new columns accepts their defaults. SQLite tries it in a table of these columns. */
export function acceptsDefaults(
  change: SchemaChange,
  table: string,
  columns: readonly string[],
  check: string,
): boolean {
  const known = change.after.tables.get(table)?.columns;
  const definitions = [...new Set(columns)].map((column) => known?.get(column)?.definition ?? '');
  return acceptsDefaultRow(change, table, [...definitions, `check (${check})`]);
}

/** Whether a column of a STRICT table can store its default. */
export function fitsType(
  change: SchemaChange,
  table: string,
  column: string,
  fallback: string,
): boolean {
  const type = change.after.tables.get(table)?.columns.get(column)?.type;
  return acceptsDefaultRow(change, table, [`value ${type} ${defaultClause(fallback)}`]);
}

/** The pragma omits the parentheses around an expression, but a word that stands for a string must have none. */
export function defaultClause(fallback: string): string {
  return wordsOf(fallback).length === 1 ? `default ${fallback}` : `default (${fallback})`;
}

/** Whether a table with these columns and constraints, and as strict as the real one, accepts a row of defaults. */
function acceptsDefaultRow(
  { sql, after }: SchemaChange,
  table: string,
  definitions: readonly string[],
): boolean {
  const { connection } = sql;
  // It has the name of the real table, since a CHECK may qualify its columns.
  const probe = `temp.${quoteIdentifier(table)}`;
  const parts = ['"quorate probe" any', ...definitions];
  const create = `create table ${probe} (${parts.join(', ')}) ${after.tables.get(table)?.isStrict ? 'strict' : ''}`;
  try {
    inSavepoint(sql, () => {
      connection.execute(create, 'names-and-texts');
      connection.withoutForeignKeys(() => {
        connection.execute(`insert or abort into ${probe} default values`);
      });
    });
    return true;
  } catch (error) {
    refusalIn(error);
    return false;
  }
}

/** Whether the defaults of a foreign key's new columns refer to a row that does not exist. */
export function defaultsLackParent(sql: InternalSql, after: Catalog, key: ForeignKey): boolean {
  const columns = after.tables.get(key.child)?.columns;
  const defaults = key.from.map((column) => columns?.get(column)?.fallback);
  if (defaults.includes(undefined)) return false;
  const tests = key.to.map((column, i) => `${quoteIdentifier(column)} = (${defaults[i]})`);
  try {
    return !sql.has(
      `select 1 from main.${quoteIdentifier(key.parent)} where ${tests.join(' and ')}`,
    );
  } catch (error) {
    refusalIn(error);
    return true;
  }
}
