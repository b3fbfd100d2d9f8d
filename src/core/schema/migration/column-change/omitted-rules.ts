import type { ColumnChange } from '../../../../common/migration-rules/index.ts';
import { findOutside, foldCase, wordsOf } from '../../../../common/sql/index.ts';
import type { Catalog } from '../catalog.ts';
import { collationOf } from '../judgement/definitions.ts';

/** Returns the NOT NULL and COLLATE clauses of the old columns for which no new column has a successor. */
export function omittedRules(
  { kind, table, old, fresh }: ColumnChange,
  { tables }: Catalog,
): string[] {
  if (kind !== 'replace') return [];
  const columns = old.flatMap(
    (name) => tables.get(foldCase(table))?.columns.get(foldCase(name)) ?? [],
  );
  const rules = new Set<string>();
  const isRequired = fresh.some((each) => each.isRequired);
  const isCollated = fresh.some(({ sql }) => findOutside(wordsOf(sql), ['collate']) >= 0);
  for (const column of columns) {
    const collation = collationOf(column);
    if (column.isNotNull && !isRequired) rules.add('not null');
    if (collation !== 'binary' && !isCollated) rules.add(`collate ${collation}`);
  }
  return [...rules];
}
