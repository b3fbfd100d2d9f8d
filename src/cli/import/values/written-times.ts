/*
 * Times of a file for which the user has chosen no format. SQLite compares times as they are stored, so one in another
 * format than the application's is missed by queries. The schema does not show that format: Prisma, TypeORM and Knex all
 * declare DATETIME with SQLite's clock as its default, and each writes something else. Only stored values show it.
 */
import { exactNumber, looksLikeNumber } from './numbers.ts';
import { looksLikeTime } from './times.ts';
import { type Converter, refuse, type Source } from './types.ts';

const OFFSET = /:\d\d(?:\.\d+)? ?([-+][\d:]+)$/;
/** Every tool that stores a day as a string writes it like this. */
const DAY_FORM = '0000-00-00';
/** A spreadsheet's number for a time in the years 1927 to 2173: the days since 1900. */
const SERIAL_NUMBER = /^\s*\d{5}(?:[.,]\d+)?\s*$/;
const EXPORT_AGAIN = 'Export the column in the format yyyy-mm-dd hh:mm:ss';

/** Returns what times of one format have in common: all but the digits of the day and the clock. */
function formOf(text: string): string {
  return text.replace(/\d/g, '0') + (OFFSET.exec(text)?.[1] ?? '');
}

/** Returns the converter that keeps a time which has the format of all stored ones, and refuses every other. */
export function timeAsWritten({ kind, storedTimes = [] }: Source, declaredType: string): Converter {
  const forms = new Set(storedTimes.map(formOf));
  if (forms.size === 0 && kind === 'date') forms.add(DAY_FORM);
  return (text) => {
    if (forms.size === 1 && forms.has(formOf(text)))
      return looksLikeNumber(text) ? exactNumber(text) : text;
    const keep = `To store such values as they are written, pass ${storeOption(declaredType, 'text')}`;
    if (SERIAL_NUMBER.test(text)) refuseSerialNumber(keep);
    return refuse(
      `${problemWith(kind, storedTimes)}. ${remedyFor(text, kind, declaredType)}. ${keep}`,
    );
  };
}

/** As milliseconds or seconds, a spreadsheet's number would be a time in the first two days of 1970. */
export function checkedEpochNumber(text: string): string {
  if (SERIAL_NUMBER.test(text)) refuseSerialNumber('To keep the number, pass --store COLUMN=real');
  return text;
}

function refuseSerialNumber(keep: string): never {
  return refuse(`may be a spreadsheet's number for a date. ${EXPORT_AGAIN}. ${keep}`);
}

function problemWith(kind: Source['kind'], storedTimes: readonly string[]): string {
  const risk = 'a query by date misses values in another format than that of the application';
  if (storedTimes.length > 0)
    return `differs in format from values that the column has, and ${risk}`;
  return kind === 'date' ? 'is not a day such as 2026-07-01' : `needs a format, because ${risk}`;
}

function remedyFor(text: string, kind: Source['kind'], declaredType: string): string {
  if (looksLikeNumber(text))
    return `If it counts from 1970, name its unit with ${storeOption(declaredType, 'ms|seconds')}`;
  if (!looksLikeTime(text)) return EXPORT_AGAIN;
  const choose = `with ${storeOption(declaredType, 'iso|ms|seconds')}, and name the zone of times that have none with --time-zone`;
  return kind === 'date'
    ? `Choose a format ${choose}`
    : `Name your tool with --for, or choose a format ${choose}`;
}

/** Names the type, so that one option settles all columns like this one. `.import` reads quotes only around a whole word. */
function storeOption(declaredType: string, formats: string): string {
  const choice = `${declaredType}=${formats}`;
  return /^\w+$/.test(declaredType) ? `--store ${choice}` : `--store '${choice}'`;
}
