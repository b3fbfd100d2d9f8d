/* Adds the notations of files to the conversion in `../values`: NULL, decimal commas, days, JSON's types, and words for booleans. */
import type { Value } from '../../../common/base/index.ts';
import { foldCase } from '../../../common/sql/index.ts';
import {
  affinityOf,
  type Converter,
  type Count,
  converterFor,
  type Format,
  fileSource,
  type Kind,
  type OpenChoice,
} from '../values/index.ts';
import { parseBlobLiteral } from '../values/literals.ts';
import { exactNumber, looksLikeNumber } from '../values/numbers.ts';
import { looksLikeTime } from '../values/times.ts';
import { refuse, unchanged } from '../values/types.ts';
import type { TableColumn } from './columns.ts';
import { withDateFormat } from './date-format.ts';
import type { FileImport } from './options.ts';
import { type Cell, EMPTY_STRING, type FileRows, type JsonValue } from './rows.ts';

/** Throws ValueRefusal. */
export type CellConverter = (cell: Cell) => Value;

const NUMBER_KINDS: readonly Kind[] = ['integer', 'decimal', 'float'];
const NUMBER_WORDS: ReadonlyMap<string, number> = new Map([
  ['true', 1],
  ['false', 0],
  ['t', 1],
  ['f', 0],
  ['inf', Number.POSITIVE_INFINITY],
  ['-inf', Number.NEGATIVE_INFINITY],
  ['infinity', Number.POSITIVE_INFINITY],
  ['-infinity', Number.NEGATIVE_INFINITY],
]);
const BOOLEAN_WORDS: ReadonlyMap<string, number> = new Map([
  ...['yes', 'y', 'on'].map((word) => [word, 1] as const),
  ...['no', 'n', 'off'].map((word) => [word, 0] as const),
]);
/** A number with a decimal comma and optional thousands separators, such as 1.234,5. */
const DECIMAL_COMMA =
  /^\s*[-+]?(?:\d{1,3}(?:[. \u00a0\u202f']\d{3})+|\d+)(?:,\d+)?(?:e[-+]?\d+)?\s*$/i;
/** 1.000 means a thousand in German and other locales. */
const THOUSANDS = /^\s*[-+]?[1-9]\d{0,2}\.\d{3}\s*$/;
/** Most cells of an integer column are like this, and need none of the checks below. */
const SHORT_INTEGER = /^\d{1,15}$/;
const JSON_FLOAT = /^-?(?:\d+[.eE]|Infinity)/;
/** So many digits tell all doubles apart. */
const DOUBLE_DIGITS = 17;

/** Whether the cells of a column are read as times or days. */
export function takesTimes({ type }: TableColumn, store: Format | undefined): boolean {
  return ['instant', 'date'].includes(fileSource(type, store).kind);
}

/** With `hasTypes`, the converter returns each integer as a bigint, so that a number stands for a float. */
export function cellConverter(
  column: TableColumn,
  store: Format | undefined,
  file: FileImport & Pick<FileRows, 'hasTypes'>,
  count: Count,
): CellConverter | OpenChoice {
  const { type, storedTimes } = column;
  const source = { ...fileSource(type, store), storedTimes };
  const convert = converterFor(source, type, store, file, count);
  if (typeof convert !== 'function') return convert;
  const { kind } = source;
  const { nullText, hasTypes } = file;
  const holdsStrings = kind === 'text' || kind === 'any';
  const empty = kind === 'text' && affinityOf(type) === 'text' && nullText !== '' ? '' : null;
  let fromText = textConverter(convert, kind, file.hasDecimalComma);
  const hasTimes = takesTimes(column, store);
  if (hasTimes) fromText = withDateFormat(convert, file.dateFormat);
  // Nothing says that a column without a type holds blobs, so a string such as X'FF' stays one.
  else if (hasTypes && kind === 'any' && affinityOf(type) === 'blob') fromText = unchanged;
  const convertCell: CellConverter = (cell) => {
    if (typeof cell === 'string') {
      if (cell === '') return empty;
      return cell === nullText ? null : fromText(cell);
    }
    if (cell === EMPTY_STRING) return holdsStrings ? '' : null;
    return cell === null ? null : fromJson(cell.json, kind, hasTimes ? fromText : convert);
  };
  if (!hasTypes) return convertCell;
  return (cell) => {
    if (kind === 'any' && isJsonFloat(cell)) return floatOf(cell.json, count);
    const value = convertCell(cell);
    return kind !== 'float' && Number.isSafeInteger(value) ? BigInt(Number(value)) : value;
  };
}

function isJsonFloat(cell: Cell): cell is JsonValue {
  return typeof cell === 'object' && cell !== null && JSON_FLOAT.test(cell.json);
}

/** Takes the nearest double, as SQLite's JSON functions do: `sqlite3 -json` prints 0.1 with 20 digits. */
function floatOf(json: string, count: Count): number {
  if (json.length > DOUBLE_DIGITS && digitsOf(json).length > DOUBLE_DIGITS)
    count('rounded to the nearest double');
  return Number(json);
}

/** Returns the significant digits of a number. */
function digitsOf(json: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(json.replace(/e.*|\./gi, ''))?.[0] ?? '';
}

function textConverter(convert: Converter, kind: Kind, hasDecimalComma: boolean): Converter {
  if (kind === 'boolean') {
    return (text) => BOOLEAN_WORDS.get(foldCase(text.trim())) ?? convert(text.trim());
  }
  if (!NUMBER_KINDS.includes(kind)) return convert;
  return (text) => {
    if (kind === 'integer' && SHORT_INTEGER.test(text)) return Number(text);
    if (hasDecimalComma) {
      if (!DECIMAL_COMMA.test(text)) return notNumber(text, kind, convert, 'like -1.234,5');
      return convert(text.replace(/[^\de,+-]/gi, '').replace(',', '.'));
    }
    if (!looksLikeNumber(text))
      return notNumber(text, kind, convert, 'like -1234.5, or pass --decimal-comma for 1.234,5');
    if (kind === 'integer' && text.includes('.') && THOUSANDS.test(text)) {
      refuse(
        'may have a thousands separator. If so, pass --decimal-comma, and otherwise --store COLUMN=real',
      );
    }
    return convert(text);
  };
}

/** Converts what else a numeric column accepts. A vector's column, such as FLOAT32(3), has a numeric type too. */
function notNumber(
  text: string,
  kind: Kind,
  convert: Converter,
  notation: string,
): NonNullable<Value> {
  const value = NUMBER_WORDS.get(foldCase(text.trim())) ?? parseBlobLiteral(text);
  if (value === 0 || value === 1) return convert(String(value));
  if (value !== undefined) return value;
  // The converter of an integer column refuses a time, with advice of its own.
  if (kind === 'integer' && looksLikeTime(text)) return convert(text);
  return refuse(
    `is not a number. Write numbers ${notation}. To store this value as NULL, name it with --null. To store strings, pass --store COLUMN=text`,
  );
}

/** A JSON value has a type of its own, which a column without a type keeps. */
function fromJson(json: string, kind: Kind, convert: Converter): NonNullable<Value> {
  if (kind === 'text' || kind === 'json') return convert(json);
  const text = json === 'true' || json === 'false' ? String(Number(json === 'true')) : json;
  return kind === 'any' && looksLikeNumber(text) ? exactNumber(text) : convert(text);
}
