import { QuorateError } from '../../../../common/base/index.ts';
import { findOutside, quoteIdentifier, wordsOf } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Outline, SchemaObject } from '../catalog.ts';
import { LENIENT_REMEDY } from '../query.ts';

/** Returns views and triggers that do not compile, with the reason. */
export function brokenObjects(
  sql: InternalSql,
  catalog: Outline,
  allowsMissingParents: boolean,
): Map<string, string> {
  const broken = new Map<string, string>();
  const note = (name: string, statement: string): void => {
    try {
      sql.connection.prepare(statement)?.release();
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (!broken.has(name)) broken.set(name, error.message);
    }
  };
  for (const { type, written } of catalog.objects) {
    if (type === 'view') note(`view ${written}`, `select * from ${quoteIdentifier(written)}`);
  }
  for (const { child, parent, writtenParent } of allowsMissingParents ? [] : catalog.foreignKeys) {
    if (catalog.userTables.has(parent)) continue;
    broken.set(
      `foreign key of ${catalog.userTables.get(child)?.written} to ${writtenParent}`,
      `there is no table ${writtenParent}. ${LENIENT_REMEDY}`,
    );
  }
  for (const each of catalog.objects) {
    // The triggers of a view that does not compile cannot be tried, and the view is reported already.
    if (each.type !== 'trigger' || broken.has(`view ${each.writtenTable}`)) continue;
    note(`trigger ${each.written}`, `explain ${firingStatement(sql, each)}`);
  }
  return broken;
}

/** Returns a statement that fires a trigger. A view accepts no other kind of write than those that it has triggers for. */
export function firingStatement(
  sql: InternalSql,
  { writtenTable: table, definition }: Pick<SchemaObject, 'writtenTable' | 'definition'>,
): string {
  const words = wordsOf(definition);
  const event = words[findOutside(words, ['delete', 'insert', 'update'])]?.text;
  const on = quoteIdentifier(table);
  if (event === 'delete') return `delete from ${on}`;
  const rows = sql.texts`select name from pragma_table_info(${table})`;
  const columns = rows.map(([column]) => quoteIdentifier(column));
  if (event === 'insert') return `insert into ${on} (${columns[0]}) values (null)`;
  // Set all columns, since UPDATE OF fires only for some.
  return `update ${on} set ${columns.map((column) => `${column} = ${column}`).join(', ')}`;
}
