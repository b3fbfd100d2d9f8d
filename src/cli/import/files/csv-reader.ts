import { CsvError, type InfoField, parse } from 'csv-parse/sync';
import { LIMITS, QuorateError } from '../../../common/base/index.ts';
import { EMPTY_STRING } from './rows.ts';

export type CsvCell = string | typeof EMPTY_STRING;

export interface CsvRow {
  /** The line on which the row begins. */
  readonly line: number;
  readonly cells: readonly CsvCell[];
  readonly hasQuotes: boolean;
}

export interface CsvFormat {
  readonly separator: string;
  /** Whether quotes are ordinary characters that never enclose a cell. */
  readonly hasPlainQuotes?: boolean;
  /** Whether spaces at the beginning of a cell are ignored, as in `a, b, c`. */
  readonly isPadded?: boolean;
  /** The encoding that the user has named. */
  readonly encoding?: string | undefined;
}

const NO_QUOTES =
  'If the file does not quote its cells, import it with --no-quotes, which treats every quote as data';
const ENCLOSED = /^".*"\s*$/s;
/** A first row that ends with CR alone, as on the classic Mac OS. In other files, such a CR is data. */
const CR_FIRST = /^[^"\r\n]*(?:"[^"]*"[^"\r\n]*)*\r(?!\n)/;
/** UTF-16 that is read as UTF-8 has a NUL beside each ASCII character. PowerShell's `>>` appends such rows. */
const UTF16 = /\0[^\0]\0/;

/** Stops the library at the first cell that shows the quotes of the file to be data. */
class PlainQuote extends Error {}

/**
 * Turns the pieces of a CSV file into rows with line numbers, with `csv-parse`. Its stream would hold back the last row
 * of a pipe that pauses, so it gets the complete lines of each piece instead.
 *
 * Many exporters never quote, so a value may begin with a quote: `"Shaft" in Africa`. The first cell that begins with one
 * decides whether the quotes of the file enclose cells or are data. A file that uses them in both ways is refused.
 */
export class CsvReader {
  readonly #format: CsvFormat;
  #rows: CsvRow[] = [];
  /** The text behind the last complete row, and the line on which it begins. */
  #rest = '';
  #line = 1;
  /** An incomplete row is parsed again only when it has doubled, so that a long one takes linear time. */
  #retryLength = 0;
  #lineEnd: '\n' | '\r' | undefined;
  /** What the first cell with a quote has shown, and its line. */
  #quotes: { readonly areData: boolean; readonly line: number } | undefined;

  constructor(format: CsvFormat) {
    this.#format = format;
  }

  /** Whether a cell has shown that the quotes are data. */
  get hasFoundPlainQuotes(): boolean {
    return this.#quotes?.areData === true;
  }

  /** Throws TEXT_UNREADABLE. The rows before the fault can still be taken. */
  add(piece: string): void {
    this.#rest += piece;
    if (this.#rest.length < this.#retryLength && this.#rest.length <= LIMITS.valueBytes) return;
    this.#parse(false);
    this.#retryLength = 2 * this.#rest.length;
    if (this.#rest.length > LIMITS.valueBytes) {
      throw unreadable(
        `line ${this.#line}: the row exceeds the maximum size, probably because a closing quote is missing. ${NO_QUOTES}`,
      );
    }
  }

  /** Like `add`, for the end of the file. */
  end(): void {
    this.#parse(true);
  }

  /** Returns the rows that were completed since the last call. */
  take(): CsvRow[] {
    const rows = this.#rows;
    this.#rows = [];
    return rows;
  }

  #parse(isLast: boolean): void {
    const text = this.#rest;
    // The last character may be the CR of a CR LF.
    if (this.#lineEnd === undefined && !isLast && !/\n|\r./s.test(text)) return;
    this.#lineEnd ??= CR_FIRST.test(isLast ? text : text.replace(/\r$/, '')) ? '\r' : '\n';
    this.#refuseUtf16(text);
    const end = isLast ? text.length : text.lastIndexOf(this.#lineEnd) + 1;
    this.#rest = text.slice(end);
    this.#parseLines(Buffer.from(text.slice(0, end)), isLast);
  }

  #refuseUtf16(text: string): void {
    if (this.#format.encoding === 'utf-8' || !text.includes('\0')) return;
    const at = text.search(UTF16);
    if (at < 0) return;
    const line = this.#line + this.#linesIn(text.slice(0, at));
    throw unreadable(
      `line ${line} has NUL characters, as if a program had appended it in UTF-16. Write the whole file in one encoding. If the characters are data, pass --encoding utf-8`,
    );
  }

  #refuseEnclosed(cells: readonly string[]): void {
    const index = cells.findIndex((cell) => ENCLOSED.test(cell));
    if (index < 0) return;
    throw this.#syntaxError(
      index,
      `the cell ${cells[index].slice(0, 40)} is enclosed in quotes, but line ${this.#quotes?.line} uses a quote as data. Inside a quoted cell, double each quote (""). ${NO_QUOTES}`,
    );
  }

  #parseLines(bytes: Buffer, isLast: boolean): void {
    const areData = this.#format.hasPlainQuotes === true || this.hasFoundPlainQuotes;
    let parsedBytes = 0;
    let lines = 1;
    let hasQuotes = false;
    const noteQuotes = (cell: string, field: InfoField): CsvCell => {
      if (!field.quoting) return cell;
      this.#checkQuoted(cell, field, bytes);
      hasQuotes = true;
      // The library's own count takes a CR LF within quotes for two lines.
      lines += this.#linesIn(cell);
      return cell === '' ? EMPTY_STRING : cell;
    };
    try {
      parse(bytes, {
        delimiter: this.#format.separator,
        record_delimiter: this.#lineEnd === '\r' ? ['\r'] : ['\r\n', '\n'],
        ltrim: this.#format.isPadded === true,
        relax_column_count: true,
        relax_quotes: true,
        quote: areData ? null : '"',
        // For this callback, the library describes each cell, which takes longer than reading it.
        cast: !areData && bytes.includes('"') && noteQuotes,
        on_record: (cells, record) => {
          if (this.hasFoundPlainQuotes) this.#refuseEnclosed(cells);
          this.#rows.push({ line: this.#line, cells, hasQuotes });
          this.#line += lines;
          parsedBytes = record.bytes;
          lines = 1;
          hasQuotes = false;
          return null;
        },
      });
    } catch (error) {
      const unparsed = bytes.subarray(parsedBytes);
      if (error instanceof PlainQuote) this.#parseLines(unparsed, isLast);
      else if (!(error instanceof CsvError && error.code === 'CSV_QUOTE_NOT_CLOSED')) throw error;
      else if (!isLast) this.#rest = unparsed.toString() + this.#rest;
      else {
        const why = `a cell begins with a quote, but has no closing quote. ${NO_QUOTES}`;
        throw this.#syntaxError(Number(error.index), why);
      }
    }
  }

  /** Checks a cell that begins with a quote. If text follows its closing quote, the library has kept both quotes. */
  #checkQuoted(cell: string, { index, bytes: end }: InfoField, bytes: Buffer): void {
    const areData = cell.startsWith('"') && !isQuotedAt(cell, bytes, end);
    this.#quotes ??= { areData, line: this.#line };
    if (this.#quotes.areData) throw new PlainQuote();
    if (areData) {
      throw this.#syntaxError(
        index,
        `there are characters after the closing quote of a cell. Line ${this.#quotes.line} shows that this file encloses cells in quotes, so each quote inside a cell must be doubled (""). ${NO_QUOTES}`,
      );
    }
    if (this.#format.separator === '\t' && cell.includes('\t') && cell.includes('\n')) {
      throw this.#syntaxError(
        index,
        `a quoted cell contains both tabs and line breaks, so it may really be several rows between two stray quotes. ${NO_QUOTES}. If it is a single cell, export the file with commas as separators`,
      );
    }
  }

  #linesIn(text: string): number {
    const lineEnd = this.#lineEnd ?? '\n';
    return text.includes(lineEnd) ? text.split(lineEnd).length - 1 : 0;
  }

  #syntaxError(index: number, why: string): QuorateError {
    return unreadable(`line ${this.#line}, column ${index + 1}: ${why}`);
  }
}

/** Whether the bytes before `end` are the cell, properly quoted. */
function isQuotedAt(cell: string, bytes: Buffer, end: number): boolean {
  const quoted = Buffer.from(`"${cell.replaceAll('"', '""')}"`);
  return quoted.equals(bytes.subarray(Math.max(0, end - quoted.length), end));
}

function unreadable(message: string): QuorateError {
  return new QuorateError('TEXT_UNREADABLE', message);
}

export function textOf(cell: CsvCell): string {
  return cell === EMPTY_STRING ? '' : cell;
}

export function isBlank(cell: CsvCell): boolean {
  return textOf(cell).trim() === '';
}

export function isEmptyRow({ cells, hasQuotes }: CsvRow): boolean {
  return !hasQuotes && cells.every(isBlank);
}

/** Returns the cells without the empty ones that spreadsheets write at the end of a row. */
export function filledCells({ cells }: CsvRow): string[] {
  return cells.slice(0, cells.findLastIndex((cell) => !isBlank(cell)) + 1).map(textOf);
}
