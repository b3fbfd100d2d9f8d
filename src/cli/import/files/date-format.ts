/* Days as spreadsheets write them, such as 6/28/2019. Nothing in a file says whether 7/1/2026 is in July, so the user does. */
import { shellCommand } from '../../../common/base/index.ts';
import { foldCase } from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { looksLikeNumber } from '../values/numbers.ts';
import { looksLikeTime } from '../values/times.ts';
import { type Converter, refuse, ValueRefusal } from '../values/types.ts';

export interface DateFormat {
  /** As the user has written it. */
  readonly text: string;
  /** Has the groups `year`, `month` and `day`, and those of `CLOCK`. */
  readonly pattern: RegExp;
  /** The digits before a year of two; otherwise empty. */
  readonly century: string;
  /** Whether its days look like numbers, as 20190628 does. */
  readonly isNumeric: boolean;
}

const MONTHS =
  'january february march april may june july august september october november december'.split(
    ' ',
  );
const YEAR = '(?:yyyy|19yy|20yy)';
const PART = `(${YEAR}|m{1,4}|dd?)`;
const FORMAT = new RegExp(`^${PART}([^a-z\\d]*)${PART}([^a-z\\d]*)${PART}([^a-z\\d]*)$`, 'i');
const CLOCK = String.raw`(?:(?:T|,?\s+)(?<hour>\d\d?)(?<minutes>:[0-5]\d)(?<seconds>:[0-5]\d(?:\.\d+)?)?\s?(?<half>[ap]m)?\s?(?<zone>Z|UTC|[-+]\d\d(?::?\d\d)?)?)?`;
/** Three numbers or words at the beginning of a cell, and what is between them. */
const WRITTEN_DAY = /^\s*(\d{1,4}|[a-z]+)([-/., ]+)(\d\d?|[a-z]+)([-/., ]+)(\d{1,4})\b/i;

/** Throws UsageError. */
export function parseDateFormat(text: string): DateFormat {
  const [, ...pieces] = FORMAT.exec(foldCase(text)) ?? [];
  const parts = pieces.filter((_piece, i) => i % 2 === 0);
  if (new Set(parts.map((part) => part.at(-1))).size !== 3) {
    throw new UsageError(
      `--date-format must have D, M and YYYY once each, as in M/D/YYYY or DD.MM.YYYY, not "${text}". MMM is the English name of a month. For a year of two digits, name its century: 19YY or 20YY. A time after the day needs no format`,
    );
  }
  // Without punctuation, 2019111 could be either of two days.
  const digits = pieces[1] === '' || pieces[3] === '' ? '\\d\\d' : '\\d\\d?';
  const source = pieces.map((piece, i) => {
    if (i % 2 === 1) return RegExp.escape(piece);
    if (piece.endsWith('y')) return `(?<year>\\d{${piece === 'yyyy' ? 4 : 2}})`;
    if (piece.startsWith('d')) return `(?<day>${digits})`;
    return `(?<month>${piece.length > 2 ? '[a-z]{3,}' : digits})`;
  });
  const century = /19|20/.exec(text)?.[0] ?? '';
  const pattern = new RegExp(`^\\s*${source.join('')}${CLOCK}\\s*$`, 'i');
  return { text, pattern, century, isNumeric: /^\w+$/.test(text) && !/mmm/i.test(text) };
}

/** Returns a day or time like 2019-06-28 14:30:00; undefined if the text is none in this format. */
function isoOf(text: string, { pattern, century }: DateFormat): string | undefined {
  const groups = pattern.exec(text)?.groups;
  if (groups === undefined) return undefined;
  const { year, month, day, hour, minutes, seconds = ':00', half, zone = '' } = groups;
  const monthNumber =
    Number(month) || MONTHS.findIndex((name) => name.startsWith(foldCase(month))) + 1;
  const date = `${century}${year}-${twoDigits(monthNumber)}-${twoDigits(day)}`;
  // Date takes the 30th of February for a day in March.
  if (!new Date(date).toJSON()?.startsWith(date)) return undefined;
  if (hour === undefined) return date;
  if (Number(hour) > (half === undefined ? 23 : 12)) return undefined;
  const hours = half === undefined ? hour : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  return `${date} ${twoDigits(hours)}${minutes}${seconds}${zone.toUpperCase()}`;
}

function twoDigits(number: number | string): string {
  return String(number).padStart(2, '0');
}

/** Returns the formats in which a text is a day. */
function formatsOf(text: string): string[] {
  const [, first, gap, second, otherGap, third] = WRITTEN_DAY.exec(text) ?? [];
  if (first === undefined) return [];
  const partFor = (letter: string, written: string): string => {
    if (letter === 'Y') return written.length === 2 ? '20YY' : 'YYYY';
    return letter === 'M' && !looksLikeNumber(written) ? 'MMM' : letter;
  };
  return ['MDY', 'DMY', 'YMD']
    .map(([a, b, c]) => partFor(a, first) + gap + partFor(b, second) + otherGap + partFor(c, third))
    .filter((format) => isoOf(text, parseDateFormat(format)) !== undefined);
}

/** Extends the converter of a column of times. Without a format, its refusal of such a day names the formats that fit. */
export function withDateFormat(convert: Converter, format: DateFormat | undefined): Converter {
  if (format !== undefined) {
    return (text) => {
      const iso = isoOf(text, format);
      if (iso !== undefined) return convert(iso);
      // Another column of the file may have times that need no format.
      const isOther = looksLikeNumber(text) ? !format.isNumeric : looksLikeTime(text);
      if (isOther && !format.pattern.test(text)) return convert(text);
      return refuse(`is not a day or time in the format ${format.text}`);
    };
  }
  return (text) => {
    try {
      return convert(text);
    } catch (error) {
      const formats = error instanceof ValueRefusal && !looksLikeTime(text) ? formatsOf(text) : [];
      if (formats.length === 0) throw error;
      const options = formats.map((each) => shellCommand`--date-format ${each}`).join(' or ');
      return refuse(
        `is not written like 2026-07-01. Name its format with ${options}. To store such values as they are written, pass --store COLUMN=text`,
      );
    }
  };
}
