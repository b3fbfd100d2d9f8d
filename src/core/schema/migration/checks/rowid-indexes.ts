import {
  foldCase,
  fts5Option,
  outdatedFullTextIndexes,
  tablesGivenRowids,
} from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog, SchemaObject } from '../catalog.ts';
import { readableColumns } from '../renames/schema-names.ts';

/** A virtual table that refers to the rows of a table or view by number. */
export interface RowidIndex {
  readonly index: SchemaObject;
  /** The table or view, and its column that has these numbers. */
  readonly source: string;
  readonly key: string;
  /** Whether it is an FTS5 table with external content. Otherwise a trigger fills it. */
  readonly isExternal: boolean;
}

/** Returns the indexes that exist `now` over a table or view. A migration may have dropped the triggers from `before` it. */
export function rowidIndexesOf(table: string, now: Catalog, before: Catalog): RowidIndex[] {
  const schema = now.objects.map(({ type, name, definition }) => ({ type, name, sql: definition }));
  const dependent = outdatedFullTextIndexes(schema, [table]);
  const triggers = [...before.objects, ...now.objects].filter(
    (each) => each.type === 'trigger' && each.table === table,
  );
  const filled = triggers.flatMap(({ definition }) => tablesGivenRowids(definition));
  return now.objects.flatMap((index): RowidIndex[] => {
    if (index.storage !== 'virtual' || index.name === table) return [];
    const source = fts5Option(index.definition, 'content');
    if (!source)
      return filled.includes(index.name)
        ? [{ index, source: table, key: 'rowid', isExternal: false }]
        : [];
    if (foldCase(source) !== table && !dependent.includes(index.name)) return [];
    const key = fts5Option(index.definition, 'content_rowid') ?? 'rowid';
    return [{ index, source, key, isExternal: true }];
  });
}

/** Whether the command 'rebuild' can fill an index: it has external content, and that has all its columns. */
export function canRebuild(sql: InternalSql, { written, definition }: SchemaObject): boolean {
  const isExternal = Boolean(fts5Option(definition, 'content'));
  return isExternal && readableColumns(sql, written, 'table') !== undefined;
}
