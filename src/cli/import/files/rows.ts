import type { TableColumn } from './columns.ts';

/** A cell written as `""`. Unlike a cell with nothing in it, it is never NULL in a column that holds strings. */
export const EMPTY_STRING = Symbol('""');

/** A JSON value other than a string or null, with all its digits. */
export interface JsonValue {
  readonly json: string;
}

export type Cell = string | null | typeof EMPTY_STRING | JsonValue;

export interface FileRow {
  /** The line on which the row begins. */
  readonly line: number;
  /** The column of each cell. Rows with the same columns share this array. */
  readonly columns: readonly TableColumn[];
  /** May be shorter than `columns`; the rest is NULL. */
  readonly cells: readonly Cell[];
}

/** A file whose beginning has been matched with a table. */
export interface FileRows {
  /** The columns that the file names, if the table does not exist yet. */
  readonly newColumns: readonly TableColumn[] | undefined;
  /** The columns that its rows can have. */
  readonly columns: readonly TableColumn[];
  /** Whether the file tells numbers from strings, and floats from integers, as JSON does. */
  readonly hasTypes: boolean;
  /** Whether empty cells are read as NULL although no option says so. */
  readonly infersNulls?: boolean;
  /** The rows, as they arrive. */
  groups(): AsyncIterable<readonly FileRow[]>;
  /** Returns what was skipped or added so far. */
  notes(): string[];
}

/** Returns "1 row" or "2 rows". */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}
