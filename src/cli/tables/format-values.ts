import { isBytes, printable, type Value } from '../../common/base/index.ts';
import { formatBlob, plainIdentifier, realText, sqlValue } from '../../common/sql/index.ts';
import type { Table } from './table-options.ts';

/** Matches the characters at which a spreadsheet may begin a new cell, depending on its locale and settings. */
const CELL_BREAK = /[,;\t\r\n]/;
/**
 * Matches at the start of a text, or after a cell break, if a spreadsheet would read what follows as a number or formula.
 * A formula could leak data (CSV injection).
 */
const BEFORE_FORMULA = /(?<=^|([,;\t\r\n]))(?=[ "]*[=+\-@])|^(?=[\t\r])/g;

/**
 * Puts an apostrophe wherever a formula could begin. Quotes protect the file's own separator. They do not protect the
 * other cell breaks, because a spreadsheet that splits at those finds the quotes in the middle of a cell.
 */
function withoutFormulas(text: string, separator: string): string {
  return text.replace(BEFORE_FORMULA, (_, cellBreak) => (cellBreak === separator ? '' : "'"));
}

/** Formats a value without escaping or rounding. SQL integers arrive as bigint, so a `number` prints as a float. */
function exactText(value: Value, nullText: string): string {
  if (value === null) return nullText;
  if (isBytes(value)) return formatBlob(value);
  return typeof value === 'number' ? realText(value) : String(value);
}

/** Formats a value for display on one line, with control characters escaped. */
export function plainText(value: Value, nullText: string): string {
  return printable(exactText(value, nullText));
}

/** Matches cells that need quotes, by output mode. In 'csv', quotes distinguish an empty text from NULL. */
const QUOTED_CELL = { csv: /[",\r\n]|^\s|\s$|^$/, tabs: /[\t\r\n]|^"/ } as const;

/** Prints values with a separator between them. */
export function formatSeparated(table: Table): string {
  const { mode, headers = mode === 'csv', rowSeparator = '\n', nullText = '' } = table;
  const isCsv = mode === 'csv';
  const usual = mode === 'tabs' ? '\t' : mode === 'list' ? '|' : ',';
  const separator = isCsv || mode === 'list' ? (table.separator ?? usual) : usual;
  const needsQuotes = (text: string): boolean =>
    isCsv
      ? QUOTED_CELL.csv.test(text) || text.includes(separator)
      : mode === 'tabs' && QUOTED_CELL.tabs.test(text);
  const field = (value: Value): string => {
    if (mode === 'quote') return sqlValue(value);
    if (isCsv && value === null) return nullText;
    const text = exactText(value, nullText);
    const hasRisk = table.isForSpreadsheet === true && typeof value === 'string';
    const safe = hasRisk ? withoutFormulas(text, separator) : text;
    const isQuoted = needsQuotes(safe) || (hasRisk && CELL_BREAK.test(safe));
    return isQuoted ? `"${safe.replaceAll('"', '""')}"` : safe;
  };
  const rows = table.hasLiterals ? table.rows : table.rows.map((row) => row.map(field));
  return [...(headers ? [table.columns.map(field)] : []), ...rows]
    .map((row) => row.join(separator))
    .join(rowSeparator);
}

/** Formats each row of a result as an INSERT statement. */
export function formatInserts({
  columns,
  rows,
  headers = false,
  table = '"table"',
  hasLiterals = false,
}: Table): string {
  const names = headers ? `(${columns.map(plainIdentifier).join(',')})` : '';
  const literals = hasLiterals ? rows : rows.map((row) => row.map(sqlValue));
  return literals.map((row) => `INSERT INTO ${table}${names} VALUES(${row.join(',')});`).join('\n');
}

export function formatJson({ columns, rows }: Table): string {
  const keys = columns.map((name) => JSON.stringify(name));
  const objects = rows.map(
    (row) => `{${keys.map((key, i) => `${key}:${jsonValue(row[i] ?? null)}`).join(',')}}`,
  );
  return `[${objects.join(',\n')}]`;
}

/** Returns a JSON value. Integers keep all digits, and infinities become numbers that overflow, as in SQLite's JSON. */
function jsonValue(value: Value): string {
  if (typeof value === 'bigint') return value.toString();
  if (isBytes(value)) return JSON.stringify(formatBlob(value));
  if (typeof value === 'number') return realText(value).replace('Inf', '9.0e999');
  return JSON.stringify(value);
}
