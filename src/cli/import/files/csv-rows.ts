import { QuorateError } from '../../../common/base/index.ts';
import { BackslashCheck, unescaped } from './backslashes.ts';
import type { TableColumn } from './columns.ts';
import { isPadded, type Layout, layoutForNewTable, layoutForTable } from './csv-layout.ts';
import { CsvReader, type CsvRow, isBlank, isEmptyRow, textOf } from './csv-reader.ts';
import { samplesOf } from './csv-samples.ts';
import { EmptyCells } from './empty-cells.ts';
import type { FileText } from './file-text.ts';
import type { FileImport } from './options.ts';
import { type Cell, counted, type FileRow, type FileRows } from './rows.ts';

/** `table` is empty if the table does not exist. Throws CSV_HEADER. */
export async function openCsv(
  text: FileText,
  file: FileImport,
  table: readonly TableColumn[],
): Promise<FileRows> {
  const samples = await samplesOf(text, file);
  const isNew = table.length === 0;
  const layout = isNew ? layoutForNewTable(samples, file) : layoutForTable(samples, table, file);
  const rows = new CsvRows(text, file, layout, isNew);
  if (text.canReread) await rows.lookAhead();
  return rows;
}

/** Drops the rows that are no data, and checks the width of the others. */
class CsvRows implements FileRows {
  readonly newColumns: readonly TableColumn[] | undefined;
  readonly columns: readonly TableColumn[];
  readonly hasTypes = false;
  readonly #text: FileText;
  readonly #file: FileImport;
  readonly #layout: Layout;
  readonly #emptyCells: EmptyCells;
  readonly #backslashes: BackslashCheck;
  #dataRows = 0;
  #emptyRows = 0;
  #shortRows = 0;
  /** The rows that have empty cells behind the last column. */
  #longRows = 0;
  #firstLongLine: number | undefined;

  constructor(text: FileText, file: FileImport, layout: Layout, isNew: boolean) {
    this.#text = text;
    this.#file = file;
    this.#layout = layout;
    this.#emptyCells = new EmptyCells(file, layout);
    this.#backslashes = new BackslashCheck(file, layout);
    this.columns = layout.columns;
    this.newColumns = isNew ? layout.columns.filter(({ isIgnored }) => !isIgnored) : undefined;
  }

  get infersNulls(): boolean {
    return this.#emptyCells.areNull;
  }

  lookAhead(): Promise<void> {
    return this.#emptyCells.lookAhead(this.#text, this.#rowsIn(this.#text.reread()));
  }

  async *groups(): AsyncGenerator<FileRow[], void, undefined> {
    for await (const rows of this.#rowsIn(this.#text.read())) yield this.#dataIn(rows);
  }

  /** Yields the rows behind the header. */
  async *#rowsIn(pieces: AsyncIterable<string>): AsyncGenerator<CsvRow[], void, undefined> {
    const reader = new CsvReader({
      ...this.#file,
      separator: this.#layout.sample.separator,
      isPadded: !this.#file.hasEscapes && isPadded(this.#layout),
    });
    let { leadingRows } = this.#layout;
    const take = (): CsvRow[] => {
      const rows = reader.take();
      leadingRows -= rows.splice(0, leadingRows).length;
      return rows;
    };
    for await (const piece of pieces) {
      reader.add(piece);
      yield take();
    }
    reader.end();
    yield take();
  }

  #dataIn(rows: readonly CsvRow[]): FileRow[] {
    const { columns } = this.#layout;
    const data: FileRow[] = [];
    this.#emptyCells.observe(rows);
    for (const row of rows) {
      this.#backslashes.check(row);
      this.#emptyCells.noteUse(row);
      if (row.line < this.#file.fromLine) continue;
      const isComplete = row.cells.length === columns.length;
      if (isEmptyRow(row) && !(isComplete && this.#keepsEmptyRows)) this.#emptyRows++;
      else {
        if (!isComplete) this.#checkWidth(row);
        data.push({ line: row.line, columns, cells: this.#cellsOf(row) });
      }
    }
    this.#dataRows += data.length;
    return data;
  }

  /** In the export of a database, a row of empty cells is data. In that of a spreadsheet, it is not. */
  get #keepsEmptyRows(): boolean {
    return this.#file.nullText === '' || this.#file.hasEscapes === true || this.#emptyCells.areNull;
  }

  #cellsOf(row: CsvRow): readonly Cell[] {
    if (this.#file.hasEscapes) return unescaped(row, this.#file);
    return this.#emptyCells.areNull ? row.cells.map((cell) => cell || null) : row.cells;
  }

  #checkWidth({ cells, line }: CsvRow): void {
    const width = this.#layout.columns.length;
    if (cells.length < width) {
      this.#shortRows++;
      return;
    }
    const extra = cells.findIndex((cell, i) => i >= width && !isBlank(cell));
    if (extra >= 0) {
      throw new QuorateError(
        'CSV_ROW',
        `line ${line} has ${cells.length} cells, but only ${width} are expected: there is no column for "${textOf(cells[extra]).slice(0, 40)}" in cell ${extra + 1}. If a value contains the separator, enclose it in quotes`,
      );
    }
    this.#longRows++;
    this.#firstLongLine ??= line;
  }

  notes(): string[] {
    const { header, columns, titleRows } = this.#layout;
    // A separator at the end may belong to the last value, unless the header and all rows have one.
    const isUneven = this.#longRows < this.#dataRows || header?.cells.length === columns.length;
    const toKeep = this.#keepsEmptyRows ? '' : ". To keep rows of NULLs, pass --null ''";
    const notes = [
      this.#emptyCells.areNull &&
        'read empty cells as NULL, because the file writes empty strings as ""',
      titleRows > 0 && `skipped ${counted(titleRows, 'row')} above the header`,
      this.#emptyRows > 0 && `skipped ${counted(this.#emptyRows, 'empty row')}${toKeep}`,
      this.#shortRows > 0 &&
        `stored NULL for the missing cells at the end of ${counted(this.#shortRows, 'row')}`,
      this.#longRows > 0 &&
        isUneven &&
        `ignored an extra separator at the end of ${counted(this.#longRows, 'row')} (first in line ${this.#firstLongLine}). If it is part of a value, enclose that value in quotes`,
    ];
    return notes.filter((note) => note !== false);
  }
}
