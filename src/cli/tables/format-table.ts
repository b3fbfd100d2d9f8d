import { formatGrid, formatLines, formatSpaced } from './format-columns.ts';
import { formatInserts, formatJson, formatSeparated } from './format-values.ts';
import type { Table, TableMode, TableOptions } from './table-options.ts';

const FORMATS: Readonly<Record<TableMode, (table: Table) => string>> = {
  table: formatGrid,
  box: formatGrid,
  markdown: formatGrid,
  column: formatSpaced,
  line: formatLines,
  csv: formatSeparated,
  list: formatSeparated,
  tabs: formatSeparated,
  quote: formatSeparated,
  insert: formatInserts,
  json: formatJson,
};

/**
 * Prints a result, without a final newline. 'table': a grid with right-aligned numbers; 'csv': RFC 4180; 'json': an
 * array of objects, one per line; 'list': values separated by `|`. The other modes print as SQLite's shell does.
 *
 * Integers are bigint; a number is a float and has a point, as `3.0`. Blobs are x'…'. The modes meant for people
 * (grids, columns, lines) escape control characters. The modes that programs read leave every text as it is.
 */
export function formatTable(
  columns: readonly string[],
  rows: Table['rows'],
  options: TableOptions,
): string {
  return FORMATS[options.mode]({ ...options, columns, rows });
}

/** Formats a table of a command's report: aligned columns without a grid, and no padding after the last cell. */
export function reportTable(columns: readonly string[], rows: Table['rows']): string {
  return formatTable(columns, rows, { mode: 'column' }).trimEnd();
}
