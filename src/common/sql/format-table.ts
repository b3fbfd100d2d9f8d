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
 * Prints a result, without a newline at the end. 'table': a grid, numbers to the right; 'csv': RFC 4180; 'json': an
 * array of objects, one a line; 'list': values with `|` between them. The other modes print as SQLite's shell does.
 *
 * Integers are bigint; a number is a float and has a point, as `3.0`. Blobs are x'…'. Modes for people, those with
 * tables and lines, escape control characters. The others, which programs read, leave every text as it is.
 */
export function formatTable(
  columns: readonly string[],
  rows: Table['rows'],
  options: TableOptions,
): string {
  return FORMATS[options.mode]({ ...options, columns, rows });
}
