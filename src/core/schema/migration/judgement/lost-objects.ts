import { namesText } from '../../../../common/base/index.ts';
import { isVectorDefinition } from '../../../../common/sql/index.ts';
import type { Catalog, SchemaObject } from '../catalog.ts';
import type { TableTracker } from '../table-tracker.ts';
import { DROP_LATER, type Objection } from './objection.ts';

/** Describes the tables, columns, views, triggers and vector indexes that have not survived a migration under any name. */
export function* lostObjects(
  before: Catalog,
  after: Catalog,
  tracker: TableTracker,
): Generator<Objection> {
  for (const old of before.userTables.values()) {
    const { origin, replaced } = tracker.successor(old.written) ?? {};
    // A copy of a virtual table's columns leaves out its rowids, and whatever else its module stores.
    const isLost = origin === undefined || (old.storage === 'virtual' && replaced !== undefined);
    if (isLost) yield { ...lostTable(old, after), subjects: [old] };
    const kept = origin?.columns;
    if (kept === undefined) continue;
    const lost = [...(before.tables.get(old.name)?.columns.values() ?? [])].filter(
      ({ written }) => !kept.has(written),
    );
    if (lost.length === 0) continue;
    const names = lost.map(({ written }) => `${old.written}.${written}`);
    const subjects = lost.map(({ written }) => ({
      type: 'table',
      name: old.name,
      column: written,
    }));
    const why = `it drops ${namesText(names)}, which the older release may use`;
    const rename = 'to rename a column, write ALTER TABLE … RENAME COLUMN';
    yield { why, fix: `${DROP_LATER}; ${rename}`, subjects };
  }
  // Statements work without an ordinary index, unless they name it or its key. The check of statements finds those.
  const dropped = before.objects.filter((each) => {
    if (after.find(each) !== undefined) return false;
    return each.type === 'index' ? isVectorDefinition(each.definition) : each.type !== 'table';
  });
  // The directive repeats the old definitions, at the end of the migration.
  const also = tracker.renames.length > 0 ? '; for that, move the renames into a later file' : '';
  for (const { type, name, written, writtenTable } of dropped) {
    const isRebuilt = tracker.successor(writtenTable)?.replaced !== undefined;
    yield {
      why: `it drops the ${type} ${written}, which the older release may rely on`,
      fix: isRebuilt ? `to keep it, add -- quorate: recreate=${writtenTable}${also}` : DROP_LATER,
      subjects: [{ type, name }],
    };
  }
}

function lostTable(old: SchemaObject, after: Catalog): Objection {
  const { written, storage } = old;
  if (after.find(old) === undefined) {
    return {
      why: `it drops the table ${written}, which the older release may use`,
      fix: DROP_LATER,
    };
  }
  const why = `it replaces ${written} with another table`;
  if (storage === 'virtual') return { why };
  // In any other order, change feeds end, and SQLite may point other tables' foreign keys at the wrong table.
  const fix = `rebuild in this order: create the new table under another name, copy the rows, drop ${written}, rename the new table`;
  return { why, fix };
}
