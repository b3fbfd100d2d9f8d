import { QuorateError } from '../../../common/base/index.ts';
import type { TableColumn } from './columns.ts';
import { isPadded, type Layout, layoutForNewTable, layoutForTable } from './csv-layout.ts';
import { CsvReader, type CsvRow, isBlank, isEmptyRow, textOf } from './csv-reader.ts';
import { samplesOf } from './csv-samples.ts';
import type { FileText } from './file-text.ts';
import type { FileImport } from './options.ts';
import { counted, type FileRow, type FileRows } from './rows.ts';

/** `table` is empty if the table does not exist. Throws CSV_HEADER. */
export async function openCsv(
  text: FileText,
  file: FileImport,
  table: readonly TableColumn[],
): Promise<FileRows> {
  const samples = await samplesOf(text, file);
  const isNew = table.length === 0;
  const layout = isNew
    ? layoutForNewTable(samples, file.skip !== 0)
    : layoutForTable(samples, table, file.skip !== undefined);
  return new CsvRows(text, file, layout, isNew);
}

/** Drops the rows that are no data, and checks the width of the others. */
class CsvRows implements FileRows {
  readonly newColumns: readonly TableColumn[] | undefined;
  readonly #text: FileText;
  readonly #file: FileImport;
  readonly #layout: Layout;
  #readRows = 0;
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
    this.newColumns = isNew ? layout.columns : undefined;
  }

  async *groups(): AsyncGenerator<FileRow[], void, undefined> {
    const { separator } = this.#layout.sample;
    const reader = new CsvReader({ ...this.#file, separator, isPadded: isPadded(this.#layout) });
    for await (const piece of this.#text.read()) {
      reader.add(piece);
      yield this.#dataIn(reader.take());
    }
    reader.end();
    yield this.#dataIn(reader.take());
  }

  #dataIn(rows: readonly CsvRow[]): FileRow[] {
    const { columns, leadingRows } = this.#layout;
    const data: FileRow[] = [];
    for (const row of rows) {
      if (++this.#readRows <= leadingRows || row.line < this.#file.fromLine) continue;
      if (isEmptyRow(row) && !this.#isRowOfNulls(row)) this.#emptyRows++;
      else {
        if (row.cells.length !== columns.length) this.#checkWidth(row);
        data.push({ line: row.line, columns, cells: row.cells });
      }
    }
    this.#dataRows += data.length;
    return data;
  }

  /** A spreadsheet writes an empty row in the same way, so only `--null ''` tells them apart. */
  #isRowOfNulls({ cells }: CsvRow): boolean {
    return this.#file.nullText === '' && cells.length === this.#layout.columns.length;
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
    const toKeep = this.#file.nullText === '' ? '' : ". To keep rows of NULLs, pass --null ''";
    const notes = [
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
