/* The text format of PostgreSQL's COPY and of `mysql --batch`, in which a backslash begins an escape sequence. */
import { QuorateError } from '../../../common/base/index.ts';
import type { Layout } from './csv-layout.ts';
import { type CsvRow, textOf } from './csv-reader.ts';
import type { FileImport } from './options.ts';
import { type Cell, EMPTY_STRING } from './rows.ts';

/** All that these programs write. */
const ESCAPES: ReadonlyMap<string, string> = new Map([
  ['\\\\', '\\'],
  ['\\0', '\0'],
  ['\\b', '\b'],
  ['\\f', '\f'],
  ['\\n', '\n'],
  ['\\r', '\r'],
  ['\\t', '\t'],
  ['\\v', '\v'],
]);
const ESCAPED_NULL = '\\N';
/** The last line of the data that `pg_dump` writes. */
const END_OF_DATA = '\\.';
const SEQUENCE = /\\.?/gs;

/** Returns the cells of a row with their escape sequences decoded. Throws TEXT_UNREADABLE. */
export function unescaped({ line, cells }: CsvRow, { nullText }: FileImport): Cell[] {
  return cells.map(textOf).map((cell, index) => {
    if (cell === ESCAPED_NULL) return null;
    if (cell === '') return nullText === '' ? null : EMPTY_STRING;
    return cell.replace(SEQUENCE, (sequence) => {
      const character = ESCAPES.get(sequence);
      if (character !== undefined) return character;
      throw new QuorateError(
        'TEXT_UNREADABLE',
        `line ${line}, column ${index + 1}: ${sequence} is not an escape sequence that --escapes can read. If backslashes are data, pass --no-escapes instead. Otherwise export the file as CSV`,
      );
    });
  });
}

/** A backslash at the end of a cell shows nothing, since MySQL's INTO OUTFILE writes one before a tab or a line break. */
function showsPlainBackslash({ cells }: CsvRow): boolean {
  const isPlain = (sequence: string): boolean => sequence.length > 1 && !ESCAPES.has(sequence);
  return cells
    .map(textOf)
    .filter((cell) => cell !== ESCAPED_NULL && cell !== END_OF_DATA)
    .some((cell) => cell.match(SEQUENCE)?.some(isPlain));
}

/**
 * Refuses a file that may be in the text format, unless the user has said whether it is. A backslash that begins no escape
 * sequence, as in `C:\Users`, shows that it is not. That has to be in the first rows, or in the first row with a backslash.
 * A file with commas or semicolons is CSV, so only the format's NULL raises a doubt there.
 */
export class BackslashCheck {
  readonly #isDoubtful: (cell: string) => boolean;
  /** The options that read this file in the text format. */
  readonly #options: string;
  #isSettled: boolean;

  constructor({ separator, nullText, hasEscapes }: FileImport, { sample, columns }: Layout) {
    const mayHaveTabs =
      sample.separator === '\t' || (columns.length === 1 && separator === undefined);
    const mayBeEscaped = mayHaveTabs || sample.separator === '|';
    this.#isDoubtful = (cell) =>
      (mayBeEscaped ? cell.includes('\\') : cell === ESCAPED_NULL) && cell !== nullText;
    this.#options = mayHaveTabs ? '--escapes' : `--escapes --separator '${sample.separator}'`;
    this.#isSettled = hasEscapes !== undefined || sample.rows.some(showsPlainBackslash);
  }

  /** Throws TEXT_UNREADABLE. */
  check(row: CsvRow): void {
    if (this.#isSettled) return;
    const index = row.cells.findIndex((cell) => this.#isDoubtful(textOf(cell)));
    if (index < 0) return;
    this.#isSettled = showsPlainBackslash(row);
    if (this.#isSettled) return;
    const sequence = textOf(row.cells[index]).match(SEQUENCE)?.[0];
    const ifCsv =
      sequence === ESCAPED_NULL ? ` If it is CSV with \\N for NULL, pass --null '\\N'.` : '';
    throw new QuorateError(
      'TEXT_UNREADABLE',
      `line ${row.line}, column ${index + 1}: ${sequence} may be an escape sequence. If the file is from PostgreSQL's \\copy without csv, or from mysql --batch, pass ${this.#options}.${ifCsv} If backslashes are data, pass --no-escapes`,
    );
  }
}
