import { quoteIdentifier } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { BatchBudget } from './batch-budget.ts';
import { ONLINE_PREFIX } from './shadow.ts';

/** Rows that the first DELETE of a batch removes. They may be large, so the number doubles only while there is time. */
const FIRST_ROWS = 16;

/** Returns the shadows, the tables that they are filled from, and those with the rows from before a switch. */
export function onlineTables(sql: InternalSql): string[] {
  return sql.texts`select name from main.sqlite_schema where type = 'table' and name glob ${`${ONLINE_PREFIX}*`}`.flat();
}

/**
 * Does one batch of dropping such a table. Its indexes go first, each at once: deleting their entries one by one would
 * cost as much as building them did.
 */
export function freeSome(sql: InternalSql, table: string, budget: BatchBudget): void {
  const name = `main.${quoteIdentifier(table)}`;
  const [[index, origin] = []] =
    sql.texts`select name, origin from pragma_index_list(${table}, 'main')`;
  if (index !== undefined) {
    // A table of keys is its own index.
    sql.rows(origin === 'pk' ? `drop table ${name}` : `drop index ${quoteIdentifier(index)}`);
    return;
  }
  const nth = `select _rowid_ from ${name} order by _rowid_ limit 1 offset ?1`;
  let free = sql.count('pragma freelist_count');
  for (let rows = FIRST_ROWS; ; rows *= 2) {
    const [last] = sql.first(nth, BigInt(rows)) ?? [];
    if (last === undefined) break;
    // With a subquery, SQLite would collect the rowids first, and then seek each.
    sql.rows(`delete from ${name} where _rowid_ <= ?1`, last);
    const freed = sql.count('pragma freelist_count') - free;
    free += freed;
    // The next DELETE frees about twice as many pages.
    if (!budget.spendPages(2 * freed + 1)) return;
  }
  sql.rows(`drop table ${name}`);
}
