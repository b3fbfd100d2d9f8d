import { codeOf, messageOf } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { ImportRefusal } from './findings.ts';
import type { Target } from './plan.ts';
import { describeRow } from './row-names.ts';

/** A unique index with a condition or an expression stays in place, since only then can a violation name its row. */
const POSTPONED = `select name, sql from sqlite_schema join pragma_index_list(?) as list using (name)
  where type = 'index' and origin = 'c'
    and not ("unique" and (partial or exists (select 1 from pragma_index_xinfo(list.name) where key and cid < 0)))
  order by sqlite_schema.rowid`;
const TERMS = 'select name, coll from pragma_index_xinfo(?) where key order by seqno';

/** An index that was dropped, since building it from all rows is much faster than adding one row at a time. */
export interface PostponedIndex {
  readonly table: string;
  readonly name: string;
  readonly definition: string;
  readonly terms: readonly (readonly [column: string, collation: string])[];
}

export function postponeIndexes(target: Target, table: string): PostponedIndex[] {
  return target.texts(POSTPONED, table).map(([name, definition]) => {
    const terms = target
      .texts(TERMS, name)
      .map(([column, collation]) => [column, collation] as const);
    target.execute(`drop index ${quoteIdentifier(name)}`);
    return { table, name, definition, terms };
  });
}

/** Throws ImportRefusal if rows violate a unique index. Needs a journal, to look for them after the failure. */
export function buildIndex(target: Target, { table, definition, terms }: PostponedIndex): void {
  try {
    target.execute(definition);
  } catch (error) {
    if (codeOf(error) !== 'SQLITE_CONSTRAINT') throw error;
    const columns = terms.map(([column]) => column);
    const complete = columns
      .map((column) => `${quoteIdentifier(column)} is not null`)
      .join(' and ');
    const groups = terms.map((term) => term.map(quoteIdentifier).join(' collate '));
    const place = describeRow(
      target,
      table,
      columns,
      `${complete} group by ${groups} having count(*) > 1`,
    );
    throw new ImportRefusal(`table ${table}, ${place}: ${messageOf(error)}`);
  }
}
