import { LIMITS, QuorateError } from '../../../common/base/index.ts';

export interface CsvRow {
  readonly cells: readonly string[];
  /** Number of the line on which the row begins. */
  readonly line: number;
  /** Whether all cells of the row are blank and unquoted. */
  readonly isEmpty: boolean;
  /** Indexes of the cells written as `""`, which are empty strings and never NULL. */
  readonly quotedEmptyCells: readonly number[];
}

const PLAIN_QUOTES =
  'If the file does not quote its cells, import it with --no-quotes, which treats every quote as data';
const ENCLOSED = /^".*"\s*$/s;
/** Matches a cell's closing quote. Skips `""`, and a quote at the end of the chunk, which may be half of a `""`. */
const CLOSING = /(?<!")"(?:"")*(?!"|$)/;

export interface CsvOptions {
  /** Whether a blank after each separator is ignored. */
  readonly hasBlanks?: boolean;
  /** Whether quotes are ordinary characters that never enclose a cell. */
  readonly hasPlainQuotes?: boolean;
}

/**
 * A streaming CSV parser. Quoted cells may contain separators, line breaks and doubled quotes.
 *
 * Many exporters never quote cells, so a value may begin with a literal quote: `"Shaft" in Africa`. The first cell that
 * begins with a quote decides whether quotes enclose cells or are data in the whole file. A file that uses quotes in
 * both ways is refused, because its values would lose or gain quotes.
 */
export class CsvReader {
  readonly #separator: string;
  readonly #hasBlanks: boolean;
  readonly #special: RegExp;
  /** Whether this file uses quotes to enclose cells, or as plain data; undefined until a cell begins with a quote. */
  #quotes: 'enclose' | 'data' | undefined;
  /** Line of the first cell that began with a quote, for error messages; undefined if the user gave --no-quotes. */
  #quotesLine: number | undefined;
  #cells: string[] = [];
  #quotedEmptyCells: number[] = [];
  #hasQuotes = false;
  /** Buffered chunks of the current cell, whose end has not arrived yet. */
  #bufferedChunks: string[] = [];
  /** Whether the buffered cell is quoted and still lacks its closing quote. */
  #isOpen = false;
  /** Line of the current cell. */
  #line = 1;
  #rowLine = 1;
  /**
   * Whether rows end with a lone carriage return, as in files from classic Mac OS. The first row decides; if it ends
   * differently, a lone carriage return is data.
   */
  #hasCrLineEndings: boolean | undefined;

  constructor(separator: string, { hasBlanks = false, hasPlainQuotes = false }: CsvOptions = {}) {
    this.#separator = separator;
    this.#hasBlanks = hasBlanks;
    if (hasPlainQuotes) this.#quotes = 'data';
    this.#special = new RegExp(`[\\n\\r${separator.replace(/[\\\]^-]/g, '\\$&')}]`, 'g');
  }

  /** Whether quotes are treated as ordinary characters in this file. */
  get hasPlainQuotes(): boolean {
    return this.#quotes === 'data';
  }

  /** Parses the next chunk of the file, and returns the rows that the chunk completes. Throws TEXT_UNREADABLE. */
  add(piece: string): CsvRow[] {
    // An unfinished quoted cell is reparsed from its start, so only buffer chunks until one may have its closing quote.
    const isOpen = this.#isOpen && !this.#mayClose(piece);
    this.#bufferedChunks.push(piece);
    if (isOpen) {
      this.#checkLength(this.#bufferedChunks.reduce((sum, { length }) => sum + length, 0));
      return [];
    }
    const text = this.#bufferedChunks.join('');
    const rows: CsvRow[] = [];
    let at = 0;
    while (at < text.length) {
      const end = this.#readCell(text, at);
      if (end === undefined) break;
      at = end + 1;
      if (text[end] === this.#separator) continue;
      if (text[end] === '\r' && text[at] === '\n') at++;
      this.#line++;
      rows.push(this.#endRow());
    }
    this.#bufferedChunks = at < text.length ? [text.slice(at)] : [];
    return rows;
  }

  end(): CsvRow[] {
    if (this.#cells.length === 0 && this.#bufferedChunks.length === 0) return [];
    // Files often end without a line break, so add one to complete the last row.
    const rows = this.add('\n');
    if (!this.#isOpen) return rows;
    throw this.#syntaxError(
      this.#line,
      `a cell begins with a quote, but has no closing quote. ${PLAIN_QUOTES}`,
    );
  }

  /** Whether this chunk may contain the closing quote of the buffered cell. */
  #mayClose(piece: string): boolean {
    const last = this.#bufferedChunks.at(-1) ?? '';
    const quotes = /"*$/.exec(last)?.[0] ?? '';
    return quotes.length === last.length || CLOSING.test(quotes + piece);
  }

  /** Reads the cell at `start`. Returns the position just after it; undefined if more input is needed. */
  #readCell(text: string, start: number): number | undefined {
    let at = start;
    if (this.#hasBlanks && this.#cells.length > 0) while (text[at] === ' ') at++;
    if (text[at] === '"' && this.#quotes !== 'data') {
      const closing = closingQuote(text, at);
      this.#isOpen = closing === undefined || closing === text.length - 1;
      this.#checkLength((closing ?? text.length) - at);
      const end = closing === undefined ? undefined : this.#endOf(text, closing + 1);
      if (closing === undefined || end === undefined) return undefined;
      const quoted = text.slice(at + 1, closing);
      const trailing = text.slice(closing + 1, end);
      if (trailing.trim() === '') {
        this.#takeQuoted(quoted);
        return end;
      }
      this.#beginPlainQuotes(this.#line + linesIn(quoted), trailing);
    }
    const end = this.#endOf(text, at);
    if (end === undefined) return undefined;
    const cell = text.slice(at, end);
    if (this.#quotesLine !== undefined && this.#quotes === 'data' && ENCLOSED.test(cell)) {
      throw this.#syntaxError(
        this.#line,
        `the cell ${cell.slice(0, 40)} is enclosed in quotes, but line ${this.#quotesLine} uses a quote as data. Inside a quoted cell, double each quote (""). ${PLAIN_QUOTES}`,
      );
    }
    this.#cells.push(cell);
    return end;
  }

  /** Returns the position of the next separator or end of a row; undefined if it has not arrived. */
  #endOf(text: string, start: number): number | undefined {
    this.#special.lastIndex = start;
    for (;;) {
      const end = this.#special.exec(text)?.index;
      if (end === undefined || text[end] !== '\r') return end;
      // Whether a carriage return ends a row depends on the next character.
      const next = text[end + 1];
      if (next === undefined) return undefined;
      this.#hasCrLineEndings ??= next !== '\n';
      if (next === '\n' || this.#hasCrLineEndings) return end;
    }
  }

  #takeQuoted(text: string): void {
    if (this.#quotes === undefined) {
      this.#quotes = 'enclose';
      this.#quotesLine = this.#line;
    }
    // Refuse a quoted TSV cell with both tabs and line breaks: it is probably several rows between two stray quotes.
    if (this.#separator === '\t' && text.includes('\t') && text.includes('\n')) {
      throw this.#syntaxError(
        this.#line,
        `a quoted cell contains both tabs and line breaks, so it may really be several rows between two stray quotes. ${PLAIN_QUOTES}. If it is a single cell, export the file with commas as separators`,
      );
    }
    this.#hasQuotes = true;
    if (text === '') this.#quotedEmptyCells.push(this.#cells.length);
    this.#cells.push(text.replaceAll('""', '"'));
    this.#line += linesIn(text);
  }

  /** Called when text follows a closing quote: quotes are data from now on. Throws if earlier cells were quoted. */
  #beginPlainQuotes(line: number, trailing: string): void {
    if (this.#quotes === 'enclose') {
      throw this.#syntaxError(
        line,
        `unexpected characters after the closing quote of a cell: ${trailing.slice(0, 20)}. Line ${this.#quotesLine} shows that this file encloses cells in quotes, so each quote inside a cell must be doubled (""). ${PLAIN_QUOTES}`,
      );
    }
    this.#quotes = 'data';
    this.#quotesLine = this.#line;
  }

  #checkLength(length: number): void {
    if (length <= LIMITS.valueBytes) return;
    throw this.#syntaxError(
      this.#line,
      `a quoted cell exceeds the maximum size of a value, probably because its closing quote is missing. ${PLAIN_QUOTES}`,
    );
  }

  #endRow(): CsvRow {
    this.#hasCrLineEndings ??= false;
    const isEmpty = !this.#hasQuotes && this.#cells.every((cell) => cell.trim() === '');
    const row = {
      cells: this.#cells,
      line: this.#rowLine,
      isEmpty,
      quotedEmptyCells: this.#quotedEmptyCells,
    };
    this.#cells = [];
    this.#quotedEmptyCells = [];
    this.#hasQuotes = false;
    this.#rowLine = this.#line;
    return row;
  }

  #syntaxError(line: number, why: string): QuorateError {
    return new QuorateError(
      'TEXT_UNREADABLE',
      `line ${line}, column ${this.#cells.length + 1}: ${why}`,
    );
  }
}

/** Returns the position of the quote that closes the one at `start`. Inside, quotes are doubled. */
function closingQuote(text: string, start: number): number | undefined {
  let at = text.indexOf('"', start + 1);
  while (at >= 0 && text[at + 1] === '"') at = text.indexOf('"', at + 2);
  return at < 0 ? undefined : at;
}

function linesIn(text: string): number {
  return text.split('\n').length - 1;
}
