/* Decides the separator, the header and the order of the columns of a CSV file, or refuses the file as ambiguous. */
import { QuorateError } from '../../../common/base/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { namesOf, type TableColumn } from './columns.ts';
import { type CsvRow, filledCells, isBlank, isEmptyRow, textOf } from './csv-reader.ts';
import type { Sample, Samples } from './csv-samples.ts';
import {
  ColumnMatcher,
  type FileName,
  headerNames,
  labelOf,
  newColumnsOf,
  refuseUnusedOmissions,
} from './names.ts';
import type { FileImport } from './options.ts';
import { counted } from './rows.ts';

export interface Layout {
  readonly sample: Sample;
  /** The column of each cell. */
  readonly columns: readonly TableColumn[];
  readonly header: CsvRow | undefined;
  /** The number of rows before the data. */
  readonly leadingRows: number;
  /** How many of those are a title: neither empty, nor the header, nor skipped by the user. */
  readonly titleRows: number;
}

/** A row of a sample, read as a header. */
interface Candidate {
  readonly sample: Sample;
  readonly index: number;
  readonly row: CsvRow;
  readonly names: readonly FileName[];
  readonly columns: readonly TableColumn[];
  /** The cells that name no column, or one that another cell has named. */
  readonly unknown: readonly string[];
}

const SHOWN_NAMES = 5;

function ambiguous(message: string): QuorateError {
  return new QuorateError('CSV_HEADER', message);
}

function dataOf({ rows }: Sample, from: number): CsvRow[] {
  return rows.slice(from).filter((row) => !isEmptyRow(row));
}

function widthOf(rows: readonly CsvRow[]): number {
  return Math.max(0, ...rows.map((row) => filledCells(row).length));
}

/** Matches a file with an existing table. Throws CSV_HEADER, or UsageError for a wrong --omit. */
export function layoutForTable(
  { samples, skipped }: Samples,
  table: readonly TableColumn[],
  file: FileImport,
): Layout {
  const hasSkip = file.skip !== undefined;
  const mayHaveHeader = !hasSkip || skipped > 0;
  const candidates = (mayHaveHeader ? samples : [])
    .flatMap((sample) => candidatesIn(sample, table, file, skipped))
    .sort((a, b) => b.columns.length - a.columns.length || b.row.cells.length - a.row.cells.length);
  const header = candidates.find((each) => isHeader(each, skipped));
  if (header !== undefined) {
    const { sample, index, row, names, columns } = header;
    refuseUnusedOmissions(file, names, table);
    const titleRows = titleOf(header, skipped).length;
    return { sample, columns, header: row, leadingRows: Math.max(skipped, index + 1), titleRows };
  }
  const hasData = samples.some((sample) => dataOf(sample, skipped).length > 0);
  if (hasData && !hasSkip) throw noHeader(candidates, table);
  if (hasData && file.omitted.length > 0)
    throw new UsageError('--omit needs a header that names the columns, but the file has none');
  const stored = table.filter(({ isIgnored }) => !isIgnored);
  const sample = sampleByWidth(samples, skipped, [stored.length, table.length]);
  // An export of `SELECT *` includes the generated columns, but other exports do not.
  const columns = widthOf(dataOf(sample, skipped)) > stored.length ? table : stored;
  return { sample, columns, header: undefined, leadingRows: skipped, titleRows: 0 };
}

/** Returns the rows that could be the header: the last skipped one, or any behind it. */
function candidatesIn(
  sample: Sample,
  table: readonly TableColumn[],
  file: FileImport,
  skipped: number,
): Candidate[] {
  return sample.rows.flatMap((row, index) => {
    if (index < skipped - 1 || isEmptyRow(row)) return [];
    const names = headerNames(row.cells.map(textOf));
    const matcher = new ColumnMatcher(table, file);
    const found = names.map((name) => matcher.columnOf(name));
    // Spreadsheets write empty cells at the end. They count only as far as the table has columns for them.
    let width = filledCells(row).length;
    while (found[width] !== undefined) width++;
    const columns = found.slice(0, width).filter((column) => column !== undefined);
    const unknown = names.slice(0, width).filter((_name, i) => found[i] === undefined);
    const surplus = unknown.map((name) => labelOf(matcher.surplusOf(name).surplus));
    return { sample, index, row, names, columns, unknown: surplus };
  });
}

/** Returns the rows above a header. Throws CSV_HEADER if one may be data, as after `sort` has moved the header down. */
function titleOf({ sample, index, row, columns }: Candidate, skipped: number): CsvRow[] {
  const title = sample.rows.slice(skipped, index).filter((each) => !isEmptyRow(each));
  // A spreadsheet pads a title with empty cells.
  const mayBeData = ({ cells }: CsvRow): boolean =>
    cells.length >= columns.length && cells.filter((cell) => !isBlank(cell)).length > 1;
  const data = title.find(mayBeData);
  if (data === undefined) return title;
  throw ambiguous(
    `line ${data.line} is above the header in line ${row.line}, but has enough cells to be data. Move the header to the top, or pass --skip ${index} if all rows above it are a title`,
  );
}

/** A single name below other rows may just as well be a value, as in a list of words. */
function isHeader({ sample, index, row, columns, unknown }: Candidate, skipped: number): boolean {
  if (unknown.length > 0 || columns.length === 0) return false;
  return columns.length > 1 || index < skipped || dataOf(sample, skipped)[0] === row;
}

function noHeader(candidates: readonly Candidate[], table: readonly TableColumn[]): QuorateError {
  const isNear = candidates[0].columns.length > 0 && candidates[0].unknown.length > 0;
  const firstLine = Math.min(...candidates.map(({ row }) => row.line));
  const { row, index, unknown } =
    candidates.find((each) => isNear || each.row.line === firstLine) ?? candidates[0];
  const names = unknown.slice(0, SHOWN_NAMES).map((name) => JSON.stringify(name.slice(0, 40)));
  return ambiguous(
    `line ${row.line} is not a header of this table, because ${names.join(', ')} cannot be matched to its columns (${namesOf(table)}). Correct the header, add the columns to the table, leave them out with --omit NAME, or name another separator with --separator. To import the cells in the order of the columns, pass --skip ${index + 1} if that line is a header, or --skip 0 if the file has none`,
  );
}

/** Chooses the separator of a file without a header: the one that gives every row the width of the table. */
function sampleByWidth(
  samples: readonly Sample[],
  from: number,
  widths: readonly number[],
): Sample {
  const fits = (sample: Sample): boolean => {
    const rows = dataOf(sample, from);
    const isWide = (row: CsvRow): boolean =>
      widths.some((width) => filledCells(row).length <= width && width <= row.cells.length);
    return rows.some(({ cells }) => cells.length > 1) && rows.every(isWide);
  };
  if (widths.every((width) => width === 1)) return samples[0];
  return onlyOne(samples.filter(fits), from) ?? sampleByFirstRow(samples, from);
}

/** Chooses the only separator that occurs in the first row, and the comma if none does. */
function sampleByFirstRow(samples: readonly Sample[], from: number): Sample {
  const firstOf = (sample: Sample): CsvRow | undefined => dataOf(sample, from).at(0);
  // A character within a quoted cell does not count.
  const quoting = samples.filter((sample) => firstOf(sample)?.hasQuotes);
  const possible = quoting.length > 0 ? quoting : samples;
  const splitting = possible.filter((sample) => (firstOf(sample)?.cells.length ?? 0) > 1);
  return onlyOne(splitting, from) ?? possible[0];
}

/** Returns undefined if there is no sample. Throws if several make sense of the quotes. */
function onlyOne(samples: readonly Sample[], from: number): Sample | undefined {
  const clean = samples.filter(({ hasStrayQuotes }) => !hasStrayQuotes);
  const left = clean.length > 0 ? clean : samples;
  if (left.length <= 1) return left.at(0);
  const separators = left.map(({ separator }) => JSON.stringify(separator)).join(' or ');
  throw ambiguous(
    `line ${dataOf(left[0], from)[0].line}: the separator may be ${separators}. Name it with --separator, or pass --csv for commas`,
  );
}

/** Takes the columns of a new table from the first row. Throws CSV_HEADER if that may be a title, or is data. */
export function layoutForNewTable({ samples, skipped }: Samples, file: FileImport): Layout {
  const sample = sampleByFirstRow(samples, skipped);
  const [header, ...rows] = dataOf(sample, skipped);
  if (header === undefined)
    throw sample.error ?? ambiguous('line 1: the file has neither a header nor any rows');
  if (file.skip === 0) {
    throw ambiguous(
      `line ${header.line} would name the columns of a new table, but --skip 0 says that it is data. Create the table first, or leave out --skip 0 if that line is a header`,
    );
  }
  const leadingRows = sample.rows.indexOf(header) + 1;
  const named = filledCells(header).length;
  const refuseTitle = (width: number, otherwise: string): never => {
    throw ambiguous(
      `line ${header.line} has ${counted(named, 'cell')}, but later lines have ${width}. If that line is a title above the header, skip it with --skip ${leadingRows}; otherwise ${otherwise}`,
    );
  };
  // Empty cells at the end of a header stand for columns without a name.
  const width = Math.max(named, widthOf(rows));
  if (named < width && (named === 1 || header.cells.length < width))
    refuseTitle(width, 'create the table first');
  const splitsMost = (each: Sample): boolean => {
    const later = dataOf(each, leadingRows);
    const split = later.filter((row) => filledCells(row).length > 1);
    return split.length > 1 && 2 * split.length > later.length;
  };
  const rival = splitsMost(sample) ? undefined : samples.find(splitsMost);
  if (rival !== undefined)
    refuseTitle(widthOf(dataOf(rival, leadingRows)), 'pass --csv or --separator');
  const names = headerNames(header.cells.slice(0, width).map(textOf));
  refuseUnusedOmissions(file, names, []);
  const columns = newColumnsOf(names, 'TEXT', file);
  return { sample, columns, header, leadingRows, titleRows: 0 };
}

/** Whether the file has a space after each separator, as in `a, b, c`. A quoted cell may lack it. */
export function isPadded({ sample, header, leadingRows }: Layout): boolean {
  const rows = [...(header === undefined ? [] : [header]), ...dataOf(sample, leadingRows)];
  const isSpaced = (cell: string): boolean => cell.startsWith(' ');
  const [first = [], ...others] = rows.map(({ cells }) => cells.slice(1).map(textOf));
  return first.length > 0 && first.every(isSpaced) && others.every((row) => row.some(isSpaced));
}
