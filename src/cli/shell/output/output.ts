import { closeSync, openSync } from 'node:fs';
import { UsageError } from '../../../settings/index.ts';
import { formatTable } from '../../tables/format-table.ts';
import { TABLE_MODES, type TableMode, type TableOptions } from '../../tables/table-options.ts';
import { fileFailure, writeAll } from '../../terminal/output.ts';
import { ProgressLine } from '../../terminal/progress-line.ts';
import type { Rows } from '../load/row-reader.ts';

/** Number of rows that are formatted at a time, in modes where column widths do not depend on all rows. */
const GROUP_ROWS = 5_000;
const ROW_BY_ROW: ReadonlySet<TableMode> = new Set(['csv', 'list', 'tabs', 'quote', 'insert']);
const SQL_MODES: ReadonlySet<TableMode> = new Set(['quote', 'insert']);
export const BYTE_ORDER_MARK = '\ufeff';

export interface FileOptions {
  /** Whether to write a byte-order mark, which spreadsheets need to recognize UTF-8. */
  readonly hasBom: boolean;
  /** Whether to write CSV for a spreadsheet, with cells escaped so that it does not evaluate them as formulas. */
  readonly isForSpreadsheet: boolean;
  /** Whether only the next result goes to the file (`.once`). */
  readonly isOnce: boolean;
}

/** Throws UsageError unless the text names an output mode. */
export function shellMode(text: string): TableMode {
  const mode = TABLE_MODES.find((candidate) => candidate === text);
  if (mode === undefined)
    throw new UsageError(`the output mode must be one of ${TABLE_MODES.join(', ')}, not "${text}"`);
  return mode;
}

/** Where results go, and how they are printed. */
export class Output {
  settings: TableOptions;
  readonly #standard: (text: string) => void;
  /** Progress line for long work on a terminal. It is erased when anything else is printed. */
  readonly progress = new ProgressLine();
  #file: (FileOptions & { readonly file: number; readonly path: string }) | undefined;

  constructor(settings: TableOptions, standard: (text: string) => void) {
    this.settings = settings;
    this.#standard = standard;
  }

  /** Prints a statement's result. Prints nothing for a statement without result columns. */
  show(result: Rows): void {
    if (result.columns.length === 0) return;
    this.#showRows(result, true);
    this.endOnce();
  }

  /**
   * Like `show`, for a result that arrives in parts. Only the modes that need all rows at once keep them in memory. Those
   * that print SQL ask `read` for the values as literals.
   */
  async showParts(read: (asLiterals: boolean) => AsyncIterable<Rows>): Promise<void> {
    const hasLiterals = SQL_MODES.has(this.#options.mode);
    const held: Rows[] = [];
    let hasBegun = false;
    for await (const part of read(hasLiterals)) {
      if (!ROW_BY_ROW.has(this.#options.mode) || part.columns.length === 0) held.push(part);
      else this.#showRows(part, !hasBegun, hasLiterals);
      hasBegun = true;
    }
    if (held.length === 0) this.endOnce();
    else this.show({ columns: held[0].columns, rows: held.flatMap(({ rows }) => rows) });
  }

  get #options(): TableOptions {
    const isForSpreadsheet =
      this.#file?.isForSpreadsheet === true || this.settings.isForSpreadsheet;
    const mode = isForSpreadsheet ? 'csv' : this.settings.mode;
    return { ...this.settings, mode, isForSpreadsheet };
  }

  #showRows({ columns, rows }: Rows, isFirstPart: boolean, hasLiterals = false): void {
    const options = this.#options;
    const size = ROW_BY_ROW.has(options.mode) ? GROUP_ROWS : Math.max(1, rows.length);
    for (let at = 0; at === 0 || at < rows.length; at += size) {
      const values = rows.slice(at, at + size).map((row) => [...row]);
      // In the mode 'insert', the header is the list of columns that each statement has.
      const hasHeader = (isFirstPart && at === 0) || options.mode === 'insert';
      const text = formatTable(columns, values, {
        ...options,
        hasLiterals,
        headers: hasHeader && options.headers,
      });
      const isNothing = text === '' && values.length === 0;
      if (!isNothing) this.#write(`${text}${options.rowSeparator ?? '\n'}`);
    }
  }

  line(text: string): void {
    this.#write(`${text}\n`);
  }

  #write(text: string): void {
    this.progress.clear();
    if (this.#file === undefined) this.#standard(text);
    else writeAll(this.#file.file, this.#file.path, text);
  }

  /** Redirects the output to a file, replacing an existing one as SQLite's shell does. Throws FILE_FAILED. */
  open(path: string, options: FileOptions): void {
    this.close();
    try {
      this.#file = { ...options, path, file: openSync(path, 'w') };
    } catch (error) {
      throw fileFailure(`${path} cannot be written`, error);
    }
    if (options.hasBom) this.#write(BYTE_ORDER_MARK);
  }

  /** Whether the output is redirected to a file for the next result only (`.once`). */
  get isOnce(): boolean {
    return this.#file?.isOnce === true;
  }

  /** Ends a `.once` redirection, so that results go to standard output again. */
  endOnce(): void {
    if (this.isOnce) this.close();
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file.file);
    this.#file = undefined;
  }
}
