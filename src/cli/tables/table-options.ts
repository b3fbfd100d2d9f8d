import type { Value } from '../../common/base/index.ts';

/** The output modes for results, named as in SQLite's shell. Only 'table' looks different from that shell. */
export const TABLE_MODES = [
  'table',
  'csv',
  'json',
  'list',
  'box',
  'column',
  'line',
  'markdown',
  'insert',
  'quote',
  'tabs',
] as const;
export type TableMode = (typeof TABLE_MODES)[number];

export interface TableOptions {
  readonly mode: TableMode;
  /** Whether to print the column names. Default: true, except in 'list', 'insert', 'quote' and 'tabs'. */
  readonly headers?: boolean | undefined;
  /** Text printed for NULL, except in 'json', 'insert' and 'quote'. Default: `NULL` in 'table', else empty. */
  readonly nullText?: string | undefined;
  /** Separator of values in 'csv' and 'list'. Default: a comma, and `|`. */
  readonly separator?: string | undefined;
  /** Separator of lines in 'csv' and 'list'. Default: a newline. */
  readonly rowSeparator?: string | undefined;
  /** Name of the table in 'insert', as SQL. Default: "table". */
  readonly table?: string | undefined;
  /** In 'insert' and 'quote': the values are strings with SQL literals already. */
  readonly hasLiterals?: boolean | undefined;
  /** In 'csv': puts an apostrophe wherever a spreadsheet could begin to read a formula. */
  readonly isForSpreadsheet?: boolean | undefined;
}

/** The columns and rows of a query result, with the options for printing them as text. */
export interface Table extends TableOptions {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Value[])[];
}
