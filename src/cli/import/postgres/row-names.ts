import { shortened } from '../../../common/base/index.ts';
import { foldCase, quoteIdentifier, ROWID_NAMES } from '../../../common/sql/index.ts';
import type { Target } from './plan.ts';

/** The most characters of a value that a message shows. */
export const SHOWN_LENGTH = 60;
const IS_WITHOUT_ROWID = "select 1 from pragma_table_list(?) where schema = 'main' and wr";
const COLUMNS = 'select name from pragma_table_xinfo(?)';
const PRIMARY_KEY = 'select name from pragma_table_info(?) where pk > 0 order by pk';

/** Returns a name by which a table's rowid can be read; undefined = it has none. */
export function rowidOf(target: Target, table: string): string | undefined {
  if (target.rows(IS_WITHOUT_ROWID, table).length > 0) return undefined;
  const columns = target.texts(COLUMNS, table).map(([name]) => foldCase(name));
  return ROWID_NAMES.find((name) => !columns.includes(name));
}

export function rowText(columns: readonly string[], values: readonly string[]): string {
  const terms = columns.map((name, i) => `${name} = ${shortened(values[i], SHOWN_LENGTH)}`);
  return `row with ${terms.join(' and ')}`;
}

/** Names the first row that meets a condition by its primary key and some more columns. */
export function describeRow(
  target: Target,
  table: string,
  columns: readonly string[],
  condition: string,
): string {
  const shown = [...new Set([...target.texts(PRIMARY_KEY, table).flat(), ...columns])];
  const sql = `select ${shown.map(quoteIdentifier)} from ${quoteIdentifier(table)} where ${condition} limit 1`;
  return rowText(shown, target.texts(sql)[0]);
}
