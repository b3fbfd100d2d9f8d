import { type CallOptions, heldLocks } from '../../client/index.ts';
import type { ColumnReport, TableReport, TableSize, TablesReport } from '../../dashboard/public.ts';
import { withDatabase } from '../http-context.ts';
import type { Call } from './dashboard-call.ts';

const TABLES_MAX = 5_000;
const COLUMNS_MAX = 50_000;
const QUERY_MS = 10_000;

/** SQL condition that excludes the internal tables of SQLite and of Quorate from the dashboard's table list. */
const OWN =
  "m.name not like 'sqlite\\_%' escape '\\' and m.name not like '\\_\\_quorate\\_%' escape '\\'";
const TABLES = `
  select m.name, iif(m.sql like 'create virtual%', 'virtual', m.type) as kind from sqlite_schema m
  where m.type in ('table', 'view') and ${OWN} order by m.name limit ${TABLES_MAX}`;
const COUNT = `select count(*) as n from sqlite_schema m where m.type in ('table', 'view') and ${OWN}`;
const COLUMNS = `
  select m.name as tbl, p.name, p.type from sqlite_schema m, pragma_table_xinfo(m.name) p
  where m.type in ('table', 'view') and ${OWN} and p.hidden <> 1 limit ${COLUMNS_MAX}`;
const COLUMNS_OF_TABLES = COLUMNS.replace("('table', 'view')", "('table')");
const BYTES = 'select page_count * page_size as bytes from pragma_page_count, pragma_page_size';
/**
 * Query for the rows and bytes of each table. Rows are counted as the cells of leaf pages, or of all pages for a
 * WITHOUT ROWID table, which is stored like an index. `pragma_table_list` is materialized, because SQLite would
 * otherwise evaluate it again for each table.
 */
const SIZES = `
  with kind as materialized (select name, wr from pragma_table_list where schema = 'main'),
  tree as materialized (
    select name, sum(pgsize) as bytes, sum(ncell) as cells, sum(case when pagetype = 'leaf' then ncell else 0 end) as leaves
    from dbstat group by name)
  select m.tbl_name as name,
    sum(case when m.type = 'table' then case when l.wr then tree.cells else tree.leaves end else 0 end) as "rows",
    sum(case when m.type = 'table' then tree.bytes else 0 end) as bytes,
    sum(case when m.type = 'index' then tree.bytes else 0 end) as indexBytes
  from tree join sqlite_schema m on m.name = tree.name
  left join kind l on l.name = m.name
  where m.tbl_name not like '\\_\\_quorate\\_%' escape '\\'
  group by m.tbl_name limit ${TABLES_MAX}`;

type Column = ColumnReport & { readonly tbl: string };

/** Lists tables and columns, read from this node's data. */
export const reportTables: Call = (request, context, signal): Promise<TablesReport> => {
  const options = localRead(signal);
  return withDatabase(context, request.database, async (database) => {
    const [tables, [{ n: count }], columns, [{ bytes }], locks] = await Promise.all([
      database.query<Omit<TableReport, 'columns'>>(TABLES, [], options),
      database.query<{ n: number }>(COUNT, [], options),
      // An SQL view that refers to a missing table makes this query fail. Then fetch only the columns of tables.
      database
        .query<Column>(COLUMNS, [], options)
        .catch(() => database.query<Column>(COLUMNS_OF_TABLES, [], options))
        .catch(() => []),
      database.query<{ bytes: number }>(BYTES, [], options),
      heldLocks(database, options),
    ]);
    const byTable = new Map<string, ColumnReport[]>(tables.map(({ name }) => [name, []]));
    for (const { tbl, name, type } of columns) byTable.get(tbl)?.push({ name, type });
    const list = tables.map(({ name, kind }) => ({ name, kind, columns: byTable.get(name) ?? [] }));
    return { tables: list, more: count - list.length, bytes, locks };
  });
};

/** Reports the rows and bytes of each table, computed from its b-tree pages. */
export const reportSizes: Call = (request, context, signal) => {
  const options = localRead(signal);
  return withDatabase(context, request.database, async (database) => {
    return { sizes: await database.query<TableSize>(SIZES, [], options) };
  });
};

/** The client tries its own node first, and another one if that is a spare. */
function localRead(signal: AbortSignal): CallOptions {
  return { signal, timeoutMs: QUERY_MS, consistency: 'local', readFrom: 'any' };
}
