import type { DatabaseConnection } from '../../../client/index.ts';
import { isInt64, QuorateError, type Value } from '../../../common/base/index.ts';
import { foldCase, formatLiteral, quoteIdentifier } from '../../../common/sql/index.ts';
import { isForeignKeyViolation } from '../../loading/missing-references.ts';
import { attempt, explainRefusal } from '../../loading/refused-write.ts';
import { lineRange } from '../script-errors.ts';
import type { Layout, TableColumn } from './columns.ts';
import type { CsvRow } from './csv-reader.ts';

/**
 * Length of a multi-row INSERT in characters, which doubles from FIRST_LENGTH to GROUP_LENGTH. Starting small detects
 * rows that refer to later rows early: their foreign keys are slow to check until `#deferSelfReferences` adds an index.
 */
const FIRST_LENGTH = 4 * 1024;
const GROUP_LENGTH = 128 * 1024;
/** Matches anything that looks like a number, even with separators, a currency, a typographic minus or brackets. */
const OTHER_NUMBER =
  /^[\s+\-\u2212\u2013(\p{Sc}]*\p{Nd}[\p{Nd}.,' \u00a0\u202f\u2019\uff0e]*(?:[-\u2212)%\p{Sc}][\s)\p{Sc}]*)?$/u;
const SQL_NUMBER = /^\s*[-+]?\d+(?:\.\d*)?\s*$/;
/** Matches an ambiguous number such as 1.234, which means 1234 in German and other locales. */
const THOUSANDS = /^\s*[-+]?[1-9]\d{0,2}\.\d{3}\s*$/;
/** Matches a number with a decimal comma and optional thousands separators, such as 1.234,5. */
const DECIMAL_COMMA = /^\s*[-+]?(?:\d{1,3}(?:[. \u00a0\u202f']\d{3})+|\d+)(?:,\d+)?\s*$/;
/**
 * Matches column types (or no type) in which SQLite never converts a text to a number:
 * https://www.sqlite.org/datatype3.html#determination_of_column_affinity
 */
const NON_CONVERTING_TYPE = /^$|char|clob|text|blob/i;
/** Matches column types such as STRING or UUID: meant for text, but SQLite gives them numeric affinity. */
const ACCIDENTALLY_NUMERIC_TYPE = /string|uuid|guid|uniqueid|enum|inet|cidr|xml/i;
const TIME_TYPE = /date|time/i;
const TEXT_TYPE = new RegExp(
  [NON_CONVERTING_TYPE, ACCIDENTALLY_NUMERIC_TYPE, TIME_TYPE, /json/]
    .map(({ source }) => source)
    .join('|'),
  'i',
);
const APPROXIMATE_TYPE = /real|floa|doub/i;
/** Matches column types with text affinity. In these, a cell that looks like a blob is taken for a text. */
const STRING_TYPE = /char|clob|text/i;
/** A blob as `.mode csv` writes it. */
const BLOB = /^x'(?:[0-9a-f]{2})*'$/;
/** An infinite number as `.mode csv` writes it. */
const INFINITE = /^-?Inf$/;
const NUMBER_TYPE = /bool|int|num|dec|real|floa|doub/i;
const TRUE_WORD = /^(?:t|yes|y|on)$/;
const FALSE_WORD = /^(?:f|no|n|off)$/;
const NUMBER = /^\s*[-+]?(\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?\s*$/i;
/** Matches a number that reads the same after SQLite has stored it: no plus sign, exponent or needless zeros. */
const PLAIN_NUMBER = /^(?:0|-?[1-9]\d*|-?(?:0|[1-9]\d*)\.\d*[1-9])$/;
/** Number of significant decimal digits that a double always preserves. */
const SAFE_DIGITS = 15;
const INTEGER_DIGITS = 19;

export interface CellRules {
  /** Cells with this text are NULL. */
  nullText?: string;
  /** Whether numbers in the file use a decimal comma, as in 1.234,5 (--decimal-comma). */
  hasDecimalComma?: boolean;
}

/** Stores rows of cells in a table, many at a time, within the open transaction. */
export class RowWriter {
  readonly #connection: DatabaseConnection;
  readonly #table: string;
  readonly #head: string;
  readonly layout: Layout;
  readonly #rules: CellRules;
  readonly #waiting: { readonly line: number; readonly values: string }[] = [];
  #length = 0;
  #groupLength = FIRST_LENGTH;
  /** Cleanup statements for the end of the import, which drop its temporary indexes. */
  readonly #cleanupStatements: string[] = [];
  rows = 0;
  #emptyRows = 0;
  #shortRows = 0;
  /** Number of rows that have more cells than columns (the extra ones empty), and the line of the first such row. */
  #longRows = 0;
  #firstLongRow: number | undefined;
  /** Number of non-numeric cells in numeric columns, and the line and content of the first one. */
  #nonNumericCells = 0;
  #firstNonNumericCell: string | undefined;
  /** Line and content of the first value like 1.234 in an integer column, where the point may mean thousands. */
  #firstThousands: string | undefined;

  constructor(connection: DatabaseConnection, table: string, layout: Layout, rules: CellRules) {
    this.#connection = connection;
    this.#table = table;
    const stored = layout.columns.filter(({ isGenerated }) => isGenerated === 0);
    const names = stored.map(({ name }) => quoteIdentifier(name)).join(',');
    this.#head = `INSERT INTO ${quoteIdentifier(table)}(${names}) VALUES`;
    this.layout = layout;
    this.#rules = rules;
  }

  /** Queues a row for insertion. Throws CSV_ROW or the server's error, both with the line number. */
  async add(row: CsvRow): Promise<void> {
    if (row.isEmpty) {
      this.#emptyRows++;
      return;
    }
    const { cells, line } = row;
    const { columns } = this.layout;
    const width = columns.length;
    const extra = cells.findIndex((cell, i) => i >= width && cell.trim() !== '');
    if (extra >= 0) {
      const why = `there is no column for "${cells[extra].slice(0, 40)}" in cell ${extra + 1}. If a value contains the separator, enclose it in quotes`;
      const found = `line ${line} has ${cells.length} cells, but only ${width} are expected`;
      throw new QuorateError('CSV_ROW', `${found}: ${why}`);
    }
    if (cells.length < width) this.#shortRows++;
    if (cells.length > width) {
      this.#longRows++;
      this.#firstLongRow ??= line;
    }
    const values = columns.flatMap((column, i) =>
      column.isGenerated === 0 ? [formatLiteral(this.#value(row, i, column))] : [],
    );
    const text = `(${values.join(',')})`;
    this.#waiting.push({ line, values: text });
    this.#length += text.length;
    this.rows++;
    if (this.#length > this.#groupLength) {
      await this.#flush();
      this.#groupLength = Math.min(2 * this.#groupLength, GROUP_LENGTH);
    }
  }

  /** Returns notes about what was not stored exactly as it is in the file. */
  notes(): string[] {
    const { headerCells = Number.POSITIVE_INFINITY, columns, captionRows } = this.layout;
    // A trailing separator may belong to the last value, so warn unless the header and all rows end with a separator.
    const isUneven = this.#longRows < this.rows || headerCells <= columns.length;
    const notes = [
      this.rows === 0 && 'the file contains no data rows',
      captionRows > 0 && `${captionRows} rows above the header were skipped`,
      this.#emptyRows > 0 && `${this.#emptyRows} empty rows were skipped`,
      this.#shortRows > 0 &&
        `${this.#shortRows} rows have fewer cells than the header; the missing values were stored as NULL`,
      this.#longRows > 0 &&
        isUneven &&
        `${this.#longRows} rows end with an extra separator, which was ignored (first in line ${this.#firstLongRow}). If the separator is part of a value, enclose that value in quotes`,
      this.#firstThousands !== undefined &&
        `${this.#firstThousands} in an integer column, and the point was read as a decimal point. If it is a thousands separator, import the file with --decimal-comma`,
      this.#firstNonNumericCell !== undefined &&
        `${this.#nonNumericCells} cells in numeric columns are not numbers, and were stored as strings (first in ${this.#firstNonNumericCell}). To store such a value as NULL, import with --null TEXT`,
    ];
    return notes.filter((note) => note !== false);
  }

  #value(
    { cells, line, quotedEmptyCells }: CsvRow,
    index: number,
    { name, type }: TableColumn,
  ): Value {
    const cell = cells.at(index);
    if (cell === undefined) return null;
    if (cell === this.#rules.nullText && !quotedEmptyCells.includes(index)) return null;
    if (cell.length > SAFE_DIGITS && isRounded(cell, type)) {
      throw new QuorateError(
        'CSV_ROW',
        `line ${line}: the value ${cell} in column ${name} has more digits than SQLite can store in a number, and would be rounded. Use a TEXT column to keep all digits, or a REAL column to accept the rounding`,
      );
    }
    if (!STRING_TYPE.test(type) && BLOB.test(cell)) return Buffer.from(cell.slice(2, -1), 'hex');
    if (isTextMadeNumber(cell, type)) {
      throw new QuorateError(
        'CSV_ROW',
        `line ${line}: the string ${cell} in column ${name} would become the number ${Number(cell)}, because SQLite gives the type ${type} numeric affinity. Use a TEXT column instead`,
      );
    }
    if (TEXT_TYPE.test(type)) return cell;
    if (INFINITE.test(cell) && NUMBER_TYPE.test(type)) return Number(`${cell}inity`);
    if (!OTHER_NUMBER.test(cell)) {
      const truth = booleanOf(cell, type);
      if (truth !== 'unclear') return truth ?? this.#noteIfNonNumeric(cell, type, line);
      throw new QuorateError(
        'CSV_ROW',
        `line ${line}: "${cell.slice(0, 40)}" in column ${name} would be stored as a string, which SQL treats as false. Write booleans as 1 and 0 or as TRUE and FALSE, or use a TEXT column`,
      );
    }
    if (this.#rules.hasDecimalComma && DECIMAL_COMMA.test(cell)) {
      return cell.replace(/[^\d,+-]/g, '').replace(',', '.');
    }
    if (SQL_NUMBER.test(cell) && !this.#rules.hasDecimalComma) {
      if (/int/i.test(type) && THOUSANDS.test(cell))
        this.#firstThousands ??= `line ${line} has ${cell}`;
      return cell;
    }
    throw new QuorateError(
      'CSV_ROW',
      `line ${line}: "${cell}" in column ${name} is not a number in SQL's format, and would be stored as a string. Write numbers like -1234.5, without thousands separators or units, or use a TEXT column. For numbers like 1.234,5, import with --decimal-comma`,
    );
  }

  #noteIfNonNumeric(cell: string, type: string, line: number): string {
    if (NUMBER_TYPE.test(type) && !NUMBER.test(cell)) {
      this.#nonNumericCells++;
      this.#firstNonNumericCell ??= `line ${line}: "${cell.slice(0, 20)}"`;
    }
    return cell;
  }

  async #flush(waiting = this.#waiting.splice(0)): Promise<void> {
    this.#length = 0;
    if (waiting.length === 0) return;
    const rows = waiting.map(({ values }) => values);
    const refused = (error: QuorateError, where: string, message: string): QuorateError =>
      new QuorateError(error.code, `${where}: ${message}`, {
        outcome: error.outcome,
        cause: error,
      });
    const error = await attempt(this.#connection, this.#head + rows.join(',')).catch(
      (fatal: unknown) => {
        throw fatal instanceof QuorateError
          ? refused(fatal, lineRange(waiting), fatal.message)
          : fatal;
      },
    );
    if (error === undefined) return;
    if (isForeignKeyViolation(error) && (await this.#deferSelfReferences())) {
      await this.#flush(waiting);
      return;
    }
    const write = { table: this.#table, head: this.#head, rows };
    const { row, message } = await explainRefusal(this.#connection, write, error);
    throw refused(error, lineRange(row === undefined ? waiting : [waiting[row]]), message);
  }

  /** Inserts the rows that are still buffered, and drops the temporary indexes. */
  async end(): Promise<void> {
    await this.#flush();
    for (const sql of this.#cleanupStatements) await this.#connection.execute(sql);
  }

  /**
   * Lets rows of a self-referencing table refer to later rows of the file, by deferring foreign key checks to COMMIT.
   * SQLite then looks for rows that refer to each new row, so this also adds temporary indexes to avoid full scans.
   * Returns false if the table does not refer to itself, or if the checks are already deferred.
   */
  async #deferSelfReferences(): Promise<boolean> {
    if (this.#cleanupStatements.length > 0) return false;
    const keys = await this.#connection.query<{ columns: string }>(
      `SELECT group_concat(printf('"%w"', "from")) AS columns FROM pragma_foreign_key_list(?1)
       WHERE "table" = ?1 COLLATE NOCASE GROUP BY id`,
      [this.#table],
    );
    if (keys.length > 0) await this.#connection.execute('PRAGMA defer_foreign_keys = ON');
    for (const [i, { columns }] of keys.entries()) {
      const index = `quorate_import_${i}`;
      const table = quoteIdentifier(this.#table);
      await this.#connection.execute(`CREATE INDEX ${index} ON ${table}(${columns})`);
      this.#cleanupStatements.push(`DROP INDEX ${index}`);
    }
    return keys.length > 0;
  }
}

/**
 * Converts TRUE and FALSE in a numeric column to 1 and 0. Boolean columns also accept PostgreSQL's t, f, yes, no, on,
 * off, y and n. Returns 'unclear' if the cell must be refused: any other word in a boolean column, or one of
 * PostgreSQL's words in an integer column. Returns undefined if the cell is not a boolean.
 */
function booleanOf(cell: string, type: string): '1' | '0' | 'unclear' | undefined {
  const word = foldCase(cell.trim());
  if (word === '' || !NUMBER_TYPE.test(type)) return undefined;
  if (word === 'true') return '1';
  if (word === 'false') return '0';
  const isTruthType = /bool/i.test(type);
  if (isTruthType && TRUE_WORD.test(word)) return '1';
  if (isTruthType && FALSE_WORD.test(word)) return '0';
  const isKnown = TRUE_WORD.test(word) || FALSE_WORD.test(word);
  return isTruthType || (isKnown && /int/i.test(type)) ? 'unclear' : undefined;
}

/** Whether the column's affinity would turn the text into a number that reads differently, such as 007 into 7. */
function isTextMadeNumber(text: string, type: string): boolean {
  if (NON_CONVERTING_TYPE.test(type) || !NUMBER.test(text)) return false;
  if (ACCIDENTALLY_NUMERIC_TYPE.test(type)) return !PLAIN_NUMBER.test(text);
  return TIME_TYPE.test(type) && /^\s*0\d/.test(text);
}

/** Whether storing the number in this column would round it. False for REAL columns, where rounding is expected. */
function isRounded(text: string, type: string): boolean {
  const isInteger = /int/i.test(type);
  if (!isInteger && (NON_CONVERTING_TYPE.test(type) || APPROXIMATE_TYPE.test(type))) return false;
  const digits = significant(NUMBER.exec(text)?.[1] ?? '');
  if (digits.length <= SAFE_DIGITS) return false;
  const isWhole = digits.length <= INTEGER_DIGITS && /^\s*[-+]?\d+\s*$/.test(text);
  if (isWhole && isInt64(BigInt(text))) return false;
  // No digit is lost if the nearest double, printed at the same precision, gives the same digits.
  return significant(Number(text).toPrecision(Math.min(100, digits.length))) !== digits;
}

function significant(number: string): string {
  return number.replace(/e.*$/, '').replace(/\D/g, '').replace(/^0+/, '');
}
