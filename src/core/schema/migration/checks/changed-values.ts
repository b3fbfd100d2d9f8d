import type { BatchSpecification } from '../../../../common/migration-rules/index.ts';
import { foldCase, quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import { compile } from '../judgement/compile.ts';

/** Names a temporary table and its trigger. The user's statement could not write to one with an internal name. */
const SEEN = 'quorate_changed_values';

/**
 * Call this before a backfill's statement. The returned function says whether that has stored any other value than was there.
 * Undefined if the statement, with its triggers, does more than update the backfill's table.
 */
export function watchChangedValues(
  sql: InternalSql,
  { tables }: Catalog,
  { table, step }: BatchSpecification,
): (() => boolean) | undefined {
  const compiled = compile(sql.connection, step);
  if (typeof compiled === 'string' || !tables.has(foldCase(table))) return undefined;
  const { inserts, deletes, updates } = compiled;
  const columns = updates.get(foldCase(table));
  if (columns === undefined || inserts.size + deletes.size + updates.size > 1) return undefined;
  const valuesOf = (row: string): string =>
    [...columns]
      .map((column) => `${row}.${quoteIdentifier(column)}`)
      .map((value) => `typeof(${value}), ${value} collate binary`)
      .join(', ');
  sql.connection.execute(`create temp table ${SEEN} (row);
    create temp trigger ${SEEN} after update on main.${quoteIdentifier(table)}
    when (${valuesOf('old')}) is not (${valuesOf('new')}) begin insert into ${SEEN} values (1); end`);
  return () => {
    const hasChanged = sql.has(`select 1 from temp.${SEEN} limit 1`);
    sql.connection.execute(`drop trigger temp.${SEEN}; drop table temp.${SEEN}`);
    return hasChanged;
  };
}
