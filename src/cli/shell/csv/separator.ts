import { addToCount } from '../../../common/base/index.ts';
import { CsvReader, type CsvRow } from './csv-reader.ts';

const CANDIDATES = ['\t', ';', '|', ','] as const;
const SAMPLE_ROWS = 20;
/** Matches a first line such as `sep=;`, with which Excel files can declare their separator. */
const SEPARATOR_DECLARATION = /^sep=(.)\r?\n?$/i;

/** Returns the separator that a `sep=` line declares; undefined for an ordinary row. */
export function declaredSeparator(line: string): string | undefined {
  return SEPARATOR_DECLARATION.exec(line)?.[1];
}

/**
 * Guesses the separator from the start of the file: the character that splits the most rows into the same number of
 * cells. In a tie, a character that would split a quoted cell loses. The comma loses any other tie, because commas are
 * also common inside numbers and sentences.
 */
export function separatorOf(head: string, hasPlainQuotes: boolean): string {
  let best = { separator: ',', rows: 0, isPlain: false };
  for (const separator of CANDIDATES) {
    const { rows: cut, isPlain } = parseSample(head, separator, hasPlainQuotes);
    const rows = separatorScore(cut);
    const isBetter = rows === best.rows ? best.isPlain && !isPlain : rows > best.rows;
    if (isBetter) best = { separator, rows, isPlain };
  }
  return best.separator;
}

/** Whether the file has a space after each separator, as in `a, b, c`. Quoted cells may lack that space. */
export function hasBlanks(head: string, separator: string, hasPlainQuotes: boolean): boolean {
  const rows = parseSample(head, separator, hasPlainQuotes).rows.filter(({ isEmpty }) => !isEmpty);
  const isSpaced = (cell: string): boolean => cell.startsWith(' ');
  const [first, ...others] = rows.map(({ cells }) => cells.slice(1));
  if (first === undefined || first.length === 0) return false;
  return first.every(isSpaced) && others.every((row) => row.some(isSpaced));
}

/**
 * Scores a candidate separator by the number of rows that it splits into the most common number of cells. Returns 0 if
 * the file seems to have a single column, some of whose values happen to contain the character.
 */
function separatorScore(rows: readonly CsvRow[]): number {
  const counts = new Map<number, number>();
  for (const { cells } of rows) {
    if (cells.length > 1) addToCount(counts, cells.length, 1);
  }
  const [width = 0, count = 0] = [...counts].sort(([, a], [, b]) => b - a)[0] ?? [];
  const begin = rows.findIndex(({ cells }) => cells.length > 1);
  if (begin <= 0) return count;
  // The first rows lack the separator. Accept them as a caption only if most later rows have equally many cells.
  const filled = rows.filter(({ cells }) => cells.length === width && cells[1].trim() !== '');
  return filled.length > 1 && 2 * count > rows.length - begin ? count : 0;
}

/** Parses the first rows with this separator. `isPlain` = quotes had to be read as ordinary characters. */
function parseSample(
  head: string,
  separator: string,
  hasPlainQuotes: boolean,
): { readonly rows: readonly CsvRow[]; readonly isPlain: boolean } {
  const reader = new CsvReader(separator, { hasPlainQuotes });
  try {
    const rows = reader.add(head);
    // The only row of a file may lack its line break.
    const all = rows.length > 0 ? rows : reader.end();
    return { rows: all.slice(0, SAMPLE_ROWS), isPlain: reader.hasPlainQuotes };
  } catch {
    // The quotes are malformed, so parse again with quotes as plain data. The real import reports the error later.
    return parseSample(head, separator, true);
  }
}
