import { vectorDimensions } from '../../../common/sql/index.ts';
import { type Affinity, affinityOf, makesNumbers, stringConverter } from './affinity.ts';
import { arrayAsJson, ELEMENT_WRITERS, withCommas } from './arrays.ts';
import {
  checkedJson,
  compactJson,
  parseBlobLiteral,
  parseBoolean,
  parseBytes,
} from './literals.ts';
import {
  exactNumber,
  exactReal,
  hasFraction,
  looksLikeNumber,
  nearestReal,
  scaledInteger,
} from './numbers.ts';
import {
  type Format,
  type Habits,
  isTimeFormat,
  placesOf,
  type Settings,
  TOOL_HABITS,
} from './settings.ts';
import { checkedDay, looksLikeTime, timeConverter } from './times.ts';
import {
  ask,
  type Converter,
  type Count,
  type Kind,
  type OpenChoice,
  refuse,
  type Source,
  unchanged,
} from './types.ts';
import { vectorConverter } from './vectors.ts';
import { checkedEpochNumber, timeAsWritten } from './written-times.ts';

/** All that decides how the values of a column are converted. */
interface Column extends Source, Settings, Habits {
  readonly declaredType: string;
  readonly affinity: Affinity;
  readonly store: Format | undefined;
  readonly count: Count;
}

const NUMBER_FORMATS = ['x100', 'real', 'rounded'];
const TIME_FORMATS = ['ms', 'seconds', 'iso'];
/** The formats that each kind can be stored in, besides `text`. */
const FORMATS_OF: Partial<Record<Kind, readonly string[]>> = {
  integer: NUMBER_FORMATS,
  decimal: NUMBER_FORMATS,
  float: NUMBER_FORMATS,
  instant: TIME_FORMATS,
  local: TIME_FORMATS,
  date: TIME_FORMATS,
  time: TIME_FORMATS,
  json: ['json', 'commas'],
  array: ['json', 'commas'],
};

const NO_SUCH_TYPE = ask(
  "SQLite has no such type. Leave the column out with --omit, or keep PostgreSQL's notation",
  'text',
);
const NO_ZONE: OpenChoice = {
  choice:
    'the values have no time zone, and the driver read them in that of the application. Name that zone with --time-zone',
};

/**
 * Returns the function that converts the values of a column to what the application's tool would have stored in a column
 * of `declaredType`. If the types leave a choice, returns that instead. `store` is the user's choice for this column.
 * The column's affinity changes no value that the function returns.
 */
export function converterFor(
  source: Source,
  declaredType: string,
  store: Format | undefined,
  settings: Settings,
  count: Count,
): Converter | OpenChoice {
  // The rows of a file go through a node, which checks vectors itself.
  const dimensions = source.isFile ? undefined : vectorDimensions(declaredType);
  if (dimensions !== undefined) return vectorConverter(source.kind, dimensions);
  if (store === 'text') return stringConverter(declaredType);
  const formats = FORMATS_OF[source.kind] ?? [];
  if (store !== undefined && !formats.includes(placesOf(store) === undefined ? store : 'x100'))
    return ask(`the values cannot be stored as ${store}`, [...formats, 'text'].join('|'));

  const habits = settings.tool === undefined ? {} : TOOL_HABITS[settings.tool];
  const affinity = affinityOf(declaredType);
  const column = { ...source, ...settings, ...habits, declaredType, affinity, store, count };
  switch (source.kind) {
    case 'text':
      return stringConverter(declaredType);
    case 'any': {
      const asString = stringConverter(declaredType);
      return (text) => parseBlobLiteral(text) ?? asString(text);
    }
    case 'boolean':
      return forBooleans(column);
    case 'bytes':
      return parseBytes;
    case 'integer':
    case 'decimal':
    case 'float':
      return forNumbers(column);
    case 'json':
      return forJson(
        column,
        source.isFile ? (text) => compactJson(checkedJson(text)) : compactJson,
      );
    case 'array':
      return forArrays(column);
    case 'instant':
    case 'local':
      return forTimes(column);
    case 'date':
      return forDays(column);
    case 'time':
      return forTimesOfDay(column);
    case 'other':
      return NO_SUCH_TYPE;
  }
}

function forBooleans({ affinity }: Column): Converter {
  const convert = (text: string): number =>
    parseBoolean(text) ??
    refuse(
      `is not true, false, t, f, 1 or 0. To store it as NULL, name it with --null. To keep it, use --store COLUMN=${looksLikeNumber(text) ? 'real' : 'text'}`,
    );
  return affinity === 'text' ? (text) => String(convert(text)) : convert;
}

function forNumbers(column: Column): Converter | OpenChoice {
  const { kind, scale, store, affinity, tool } = column;
  const places = placesOf(store);
  if (affinity === 'text') {
    if (store === undefined) return unchanged;
    return ask(`numbers as ${store} do not suit the type ${column.declaredType}`, 'text');
  }
  if (places !== undefined) {
    const convert = (text: string): number | bigint => scaledInteger(text, places);
    return affinity === 'real' ? (text) => exactReal(String(convert(text))) : convert;
  }
  if (kind === 'float' || store === 'rounded') return nearestReal;
  if (affinity === 'real') return exactReal;
  if (store === 'real') return exactNumber;
  const isWhole = kind === 'integer' || scale === 0;
  // This is how Drizzle stores blob({ mode: 'bigint' }).
  if (isWhole && affinity === 'blob' && tool === 'drizzle') return (text) => Buffer.from(text);
  if (kind === 'integer' && column.isFile) return integerOfFile;
  if (affinity !== 'integer') return exactNumber;
  if (isWhole) return (text) => scaledInteger(text, 0);
  return ask('decimals go into an integer column, for example as cents', 'x100');
}

/** STRICT tables and Drizzle declare booleans and times as INTEGER too. */
function integerOfFile(text: string): number | bigint {
  if (looksLikeNumber(text)) {
    if (hasFraction(text)) {
      refuse(
        'is not a whole number. To keep it, use --store COLUMN=real. To store cents, use --store COLUMN=x100',
      );
    }
    return scaledInteger(text, 0);
  }
  if (looksLikeTime(text))
    refuse('is a time, but the column holds integers. Choose with --store COLUMN=ms|seconds');
  return parseBoolean(text) ?? refuse('is not a number');
}

function forJson(column: Column, asJson: (text: string) => string): Converter {
  if (column.store === 'commas') {
    const asString = stringConverter(column.declaredType);
    return (text) => asString(withCommas(asJson(text)));
  }
  if (column.affinity === 'blob' && column.tool === 'drizzle')
    return (text) => Buffer.from(asJson(text));
  if (!makesNumbers(column.affinity)) return asJson;
  const asNumber = column.affinity === 'real' ? exactReal : exactNumber;
  return (text) => {
    const json = asJson(text);
    return looksLikeNumber(json) ? asNumber(json) : json;
  };
}

function forArrays(column: Column): Converter | OpenChoice {
  const { element = 'text', store, tool, affinity } = column;
  let write = ELEMENT_WRITERS[element];
  if (element === 'instant' || element === 'local') {
    const zone = zoneOf(column);
    if (element === 'local' && zone === undefined) return NO_ZONE;
    const convert = timeConverter('iso', zone, column.count);
    write = (text) => `"${convert(text)}"`;
  }
  if (write === undefined) return NO_SUCH_TYPE;
  if (tool === 'typeorm' && affinity === 'text' && store === undefined)
    return ask('TypeORM declares simple-json and simple-array alike', 'json|commas');
  return forJson(column, (text) => arrayAsJson(text, write));
}

/** Returns the zone of times that have none. A tool that takes them for UTC has written them in UTC, wherever it ran. */
function zoneOf({ isUtc, isFile, timeZone }: Column): string | undefined {
  if (isFile && timeZone !== undefined) return timeZone;
  return isUtc ? 'UTC' : timeZone;
}

function forTimes(column: Column): Converter | OpenChoice {
  const { kind, store, tool, affinity, declaredType } = column;
  const format = isTimeFormat(store) ? store : column.times;
  if (format === undefined) {
    if (tool === 'drizzle') return ask("Drizzle's mode is not in the SQL", 'ms|seconds|iso');
    if (column.isFile && column.timeZone === undefined) return timeAsWritten(column, declaredType);
    return ask('each tool stores times in its own way, and --for names none', 'ms|seconds|iso');
  }
  const isNumber = format === 'ms' || format === 'seconds';
  if (affinity === (isNumber ? 'text' : 'integer')) {
    const reason = `times as ${isNumber ? 'numbers' : 'strings'} do not suit the type ${declaredType}`;
    return ask(reason, isNumber ? 'iso' : 'ms|seconds');
  }
  const zone = zoneOf(column);
  if (kind !== 'instant' && zone === undefined) return NO_ZONE;
  const convert = timeConverter(format, zone, column.count);
  if (!(isNumber && column.isFile)) return convert;
  return (text) =>
    looksLikeNumber(text) ? scaledInteger(checkedEpochNumber(text), 0) : convert(text);
}

function forDays(column: Column): Converter | OpenChoice {
  if (column.store !== undefined || column.tool === 'prisma') return forTimes(column);
  if (column.isFile) return timeAsWritten(column, column.declaredType);
  if (column.hasRawDates) {
    return ask(
      'pg reads a date as a Date at local midnight, which never equals a stored day. Keep days as text only if you compare them with strings',
      `text|${column.times}`,
    );
  }
  return column.affinity === 'integer' ? forTimes(column) : checkedDay;
}

/** Prisma has no type for a time of day, and puts it on 1970-01-01. */
function forTimesOfDay(column: Column): Converter | OpenChoice {
  if (column.store === undefined && column.tool !== 'prisma') return unchanged;
  const convert = forTimes({ ...column, isUtc: true });
  return typeof convert === 'function' ? (text) => convert(`1970-01-01 ${text}`) : convert;
}
