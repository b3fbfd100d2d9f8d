import { QuorateError } from '../../../common/base/index.ts';
import { affinityOf } from '../values/index.ts';
import type { Layout } from './csv-layout.ts';
import { type CsvRow, isEmptyRow } from './csv-reader.ts';
import type { FileText } from './file-text.ts';
import type { FileImport } from './options.ts';
import { EMPTY_STRING } from './rows.ts';

/**
 * Finds out whether the empty cells of a CSV file are NULL, if the user has not said what is. PostgreSQL, `sqlite3` and
 * `.mode csv` write an empty string as `""`, and NULL as nothing. Spreadsheets never write both.
 */
export class EmptyCells {
  readonly #file: FileImport;
  readonly #layout: Layout;
  /** The first line with a `""`. */
  #quotedLine: number | undefined;
  #hasBare = false;
  /** The first line that was imported or skipped, and would have had another result with `--null ''`. */
  #affectedLine: number | undefined;

  constructor(file: FileImport, layout: Layout) {
    this.#file = file;
    this.#layout = layout;
  }

  /** Whether the file has shown that its empty cells are NULL. */
  get areNull(): boolean {
    return this.#hasBare && this.#quotedLine !== undefined;
  }

  get #isSettled(): boolean {
    return this.areNull || this.#file.nullText !== undefined || this.#file.hasPlainQuotes;
  }

  /** Observes a whole file before any row is stored. A search for the characters saves most files from being parsed twice. */
  async lookAhead(text: FileText, groups: AsyncIterable<readonly CsvRow[]>): Promise<void> {
    if (this.#isSettled) return;
    const separator = this.#layout.sample.separator.codePointAt(0)?.toString(16);
    const edge = `[\\r\\n\\u{${separator}}]`;
    for (const pattern of [`""(?<=${edge} ?"")${edge}`, `(?!\\r\\n)${edge} ?${edge}`])
      if (!(await contains(text.reread(), new RegExp(pattern, 'u')))) return;
    for await (const rows of groups) {
      this.observe(rows);
      if (this.areNull) return;
    }
  }

  /** Call this before the rows are used. Throws CSV_ROW if they show that earlier rows were misread. */
  observe(rows: readonly CsvRow[]): void {
    if (this.#isSettled) return;
    const width = this.#layout.columns.length;
    for (const { line, cells } of rows) {
      // A blank line has no cells, unless the file has only one column.
      if (cells.length === 1 && width > 1) continue;
      if (cells.includes(EMPTY_STRING)) this.#quotedLine ??= line;
      const bare = cells.indexOf('');
      if (bare >= 0 && bare < width) this.#hasBare = true;
    }
    if (this.areNull && this.#affectedLine !== undefined) throw this.#tooLate();
  }

  /** Call this for each row that is imported or skipped, also by an earlier run that `--from-line` continues. */
  noteUse(row: CsvRow): void {
    if (!this.#hasBare || this.#affectedLine !== undefined || this.#isSettled) return;
    const { columns } = this.#layout;
    const isAffected = isEmptyRow(row)
      ? row.cells.length === columns.length
      : columns.some(({ type }, i) => row.cells[i] === '' && affinityOf(type) === 'text');
    if (isAffected) this.#affectedLine = row.line;
  }

  #tooLate(): QuorateError {
    const committed =
      this.#file.batchRows === undefined
        ? ''
        : '. Batches that are committed have empty strings in place of NULL, and lack rows of NULLs, so correct or delete them';
    return new QuorateError(
      'CSV_ROW',
      `line ${this.#quotedLine} has an empty string in quotes, so the empty cells since line ${this.#affectedLine} stand for NULL. A pipe cannot be read again, so pass --null ''${committed}`,
    );
  }
}

/** Searches for a pattern of up to five characters, in a text whose last line is taken to be ended. */
async function contains(pieces: AsyncIterable<string>, pattern: RegExp): Promise<boolean> {
  let tail = '';
  for await (const piece of pieces) {
    if (pattern.test(tail + piece.slice(0, 4)) || pattern.test(piece)) return true;
    tail = (tail + piece.slice(-4)).slice(-4);
  }
  return !/[\r\n]$/.test(tail) && pattern.test(`${tail}\n`);
}
