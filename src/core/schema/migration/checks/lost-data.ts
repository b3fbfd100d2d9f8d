import { quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import type { TableTracker } from '../table-tracker.ts';
import { countRows, tableAfter } from './row-counts.ts';

/**
 * Counts the data in the tables that a script names. Call the returned function after the script: it describes the
 * first table or column that held data and is now missing; undefined = nothing was lost.
 */
export function watchForLostData(
  sql: InternalSql,
  before: Catalog,
  names: ReadonlySet<string>,
): (after: Catalog, tracker: TableTracker) => string | undefined {
  const held = [...before.userTables.values()]
    .filter(({ name }) => names.has(name))
    .map((table) => {
      const rows = countRows(sql, table) ?? 0;
      const stored = before.tables.get(table.name)?.columns ?? [];
      const columns = [...stored].filter(([, { formula }]) => formula === undefined);
      // A value counts as data if it differs from the default.
      const counts = columns.map(([, { written, fallback = 'null' }]) => {
        return `count(*) filter (where ${quoteIdentifier(written)} is not (${fallback}))`;
      });
      const query = `select ${counts.join(', ')} from main.${quoteIdentifier(table.written)}`;
      const filled = rows > 0 && columns.length > 0 ? sql.first(query) : undefined;
      return { table, rows, columns, filled };
    });
  return (after, tracker) => {
    for (const { table, rows, columns, filled } of held) {
      const now = tableAfter(table, after, tracker.tableNames);
      if (now === undefined && rows > 0) return `table ${table.written} has ${rows} rows`;
      const left = now && after.tables.get(now.name)?.columns;
      const kept = tracker.columnNames(table.written);
      for (const [i, [name, { written }]] of columns.entries()) {
        const count = Number(filled?.[i] ?? 0);
        if (count === 0 || kept.has(written) || left?.has(name) !== false) continue;
        return `column ${table.written}.${written} has values in ${count} rows`;
      }
    }
    return undefined;
  };
}
