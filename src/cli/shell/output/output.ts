import { closeSync, openSync } from 'node:fs';
import type { ResultSet } from '../../../client/index.ts';
import {
  formatTable,
  TABLE_MODES,
  type TableMode,
  type TableOptions,
} from '../../../common/sql/index.ts';
import { UsageError } from '../../command.ts';
import { fileFailure, writeAll } from '../../output.ts';
import { ProgressLine } from '../../progress-line.ts';

/** Rows that are made one text at a time, where the width of a column does not depend on all of them. */
const GROUP_ROWS = 5_000;
const ROW_BY_ROW: ReadonlySet<TableMode> = new Set(['csv', 'list', 'tabs', 'quote', 'insert']);
export const BYTE_ORDER_MARK = '\ufeff';

export interface FileOptions {
  /** Spreadsheets know UTF-8 by a byte-order mark. */
  readonly hasMark: boolean;
  /** Whether to write CSV in which cells that look like formulas stay texts. */
  readonly isForSpreadsheet: boolean;
  /** For the next result only. */
  readonly isOnce: boolean;
}

/** Throws UsageError unless the text names an output mode. */
export function shellMode(text: string): TableMode {
  const mode = TABLE_MODES.find((candidate) => candidate === text);
  if (mode === undefined) throw new UsageError(`the mode must be one of ${TABLE_MODES.join(', ')}`);
  return mode;
}

/** Where results go, and how they are printed. */
export class Output {
  settings: TableOptions;
  readonly #standard: (text: string) => void;
  /** The progress line of long work on a terminal, until something else is printed. */
  readonly progress = new ProgressLine();
  #file: (FileOptions & { readonly file: number; readonly path: string }) | undefined;

  constructor(settings: TableOptions, standard: (text: string) => void) {
    this.settings = settings;
    this.#standard = standard;
  }

  /** Prints the rows of a statement, if it can have any. */
  show({ columns, rows }: Pick<ResultSet, 'columns' | 'rows'>): void {
    if (columns.length === 0) return;
    const isForSpreadsheet =
      this.#file?.isForSpreadsheet === true || this.settings.isForSpreadsheet;
    const mode = isForSpreadsheet ? 'csv' : this.settings.mode;
    const options = { ...this.settings, mode, isForSpreadsheet };
    const size = ROW_BY_ROW.has(options.mode) ? GROUP_ROWS : Math.max(1, rows.length);
    for (let at = 0; at === 0 || at < rows.length; at += size) {
      const values = rows.slice(at, at + size).map((row) => [...row]);
      const headers = at === 0 ? options.headers : false;
      const text = formatTable(columns, values, { ...options, headers });
      const isNothing = text === '' && values.length === 0;
      if (!isNothing) this.#write(`${text}${options.rowSeparator ?? '\n'}`);
    }
    this.endOnce();
  }

  line(text: string): void {
    this.#write(`${text}\n`);
  }

  #write(text: string): void {
    this.progress.clear();
    if (this.#file === undefined) this.#standard(text);
    else writeAll(this.#file.file, this.#file.path, text);
  }

  /** Sends what follows into a new file; one that exists is replaced, as SQLite's shell does it. Throws FILE_FAILED. */
  open(path: string, options: FileOptions): void {
    this.close();
    try {
      this.#file = { ...options, path, file: openSync(path, 'w') };
    } catch (error) {
      throw fileFailure(`${path} cannot be written`, error);
    }
    if (options.hasMark) this.#write(BYTE_ORDER_MARK);
  }

  /** The next result goes into a file, and no further one. */
  get isOnce(): boolean {
    return this.#file?.isOnce === true;
  }

  /** Back to standard output after what was meant for one file. */
  endOnce(): void {
    if (this.isOnce) this.close();
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file.file);
    this.#file = undefined;
  }
}
