import { quoteIdentifier } from '../../../../common/sql/index.ts';
import type { ForeignKey } from './catalog.ts';
import type { SchemaChange } from './comparison.ts';
import { inSavepoint, refusalIn } from './compile.ts';

/*
 * An INSERT of older code leaves each new column at its default. ADD COLUMN tests constraints only against the existing
 * rows, so on an empty table it accepts a default that no INSERT will get past.
 */

/** Whether a CHECK on nothing but new columns accepts their defaults. SQLite tries it in a table of these columns. */
export function acceptsDefaults(
  { sql, after }: SchemaChange,
  table: string,
  columns: readonly string[],
  check: string,
): boolean {
  const { connection } = sql;
  const known = after.tables.get(table)?.columns;
  const definitions = [...new Set(columns)].map((column) => known?.get(column)?.definition);
  // It has the name of the real table, since the CHECK may qualify its columns.
  const probe = `temp.${quoteIdentifier(table)}`;
  const parts = ['"quorate probe"', ...definitions, `check (${check})`];
  try {
    inSavepoint(sql, () => {
      connection.execute(`create table ${probe} (${parts.join(', ')})`, 'names-and-texts');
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
export function defaultsLackParent({ sql, after }: SchemaChange, key: ForeignKey): boolean {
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
