import { type CommandInput, type Options, UsageError } from '../../../settings/index.ts';
import { encodingOf } from '../../loading/encoding.ts';
import {
  type Format,
  parseStores,
  parseTimeZone,
  parseTool,
  type Settings,
} from '../values/settings.ts';
import { type DateFormat, parseDateFormat } from './date-format.ts';

/** The options that `quorate import FILE` and `.import` share, besides `VALUE_OPTIONS` and `--omit`. */
export const FILE_OPTIONS: Options = {
  '--separator CHARACTER':
    'the separator of a CSV file, if its header does not show it; \\t stands for a tab',
  '--csv': 'the separator is a comma',
  '--skip ROWS': 'skip so many rows at the top of a CSV file; 0 says that it has no header',
  '--null TEXT': "store cells with this content as NULL; '' also keeps rows of empty cells",
  '--decimal-comma': 'numbers are written like 1.234,5',
  '--date-format FORMAT':
    'days are written like this, such as M/D/YYYY, DD.MM.YYYY or D-MMM-20YY; a time may follow',
  '--no-quotes': 'quotes are part of the data, and never enclose a cell',
  '--escapes':
    "the file is in the text format of PostgreSQL's COPY or of mysql --batch, with tabs and escape sequences",
  '--no-escapes': 'backslashes are part of the data',
  '--encoding NAME': 'the encoding of the file, if it is not UTF-8, such as windows-1252',
  '--on-conflict ACTION':
    'what to do with a row whose primary or unique key exists already: skip it, or update the stored row',
  '--batch ROWS':
    'commit each time after so many rows, so that other writers can go on, and the import survives a failover',
  '--from-line LINE': 'leave out the rows before this line, to continue an import with --batch',
};

/** The path that stands for standard input. */
export const STANDARD_INPUT = '-';

export type ConflictAction = 'skip' | 'update';

export interface FileImport extends Settings {
  readonly path: string;
  readonly table: string;
  readonly stores: ReadonlyMap<string, Format>;
  readonly omitted: readonly string[];
  readonly onConflict: ConflictAction | undefined;
  readonly dateFormat: DateFormat | undefined;
  readonly separator: string | undefined;
  /** Whether an option says that the file is CSV, even if it begins like JSON. */
  readonly isCsv: boolean;
  readonly skip: number | undefined;
  readonly nullText: string | undefined;
  readonly hasDecimalComma: boolean;
  readonly hasPlainQuotes: boolean;
  /** Whether backslashes begin escape sequences; undefined if the user has not said. */
  readonly hasEscapes: boolean | undefined;
  readonly encoding: string | undefined;
  readonly batchRows: number | undefined;
  readonly fromLine: number;
}

function parseSeparator(text: string): string {
  if (text === '\\t') return '\t';
  if (/^[^"\r\n]$/u.test(text)) return text;
  throw new UsageError(`--separator must be a single character, such as ';', not "${text}"`);
}

function parseConflictAction(text: string): ConflictAction {
  if (text === 'skip' || text === 'update') return text;
  throw new UsageError(`--on-conflict must be skip or update, not "${text}"`);
}

function hasEscapesIn(input: CommandInput): boolean | undefined {
  if (!input.has('escapes')) return input.has('no-escapes') ? false : undefined;
  const other = ['no-escapes', 'csv'].find((name) => input.has(name));
  if (other !== undefined) throw new UsageError(`--escapes cannot be used with --${other}`);
  return true;
}

/** Throws UsageError. */
export function fileImportOf(input: CommandInput, path: string, table: string): FileImport {
  const hasEscapes = hasEscapesIn(input);
  const impliedSeparator = hasEscapes ? '\t' : input.has('csv') ? ',' : undefined;
  const nullText = input.text('null');
  return {
    path,
    table,
    tool: input.parsed('for', parseTool),
    timeZone: input.parsed('time-zone', parseTimeZone),
    stores: parseStores(input.list('store')),
    omitted: input.list('omit') ?? [],
    onConflict: input.parsed('on-conflict', parseConflictAction),
    dateFormat: input.parsed('date-format', parseDateFormat),
    separator: input.parsed('separator', parseSeparator) ?? impliedSeparator,
    isCsv: ['separator', 'csv', 'skip', 'no-quotes', 'escapes'].some((name) => input.has(name)),
    skip: input.number('skip', 0, Number.MAX_SAFE_INTEGER),
    // Cells are compared with it when they are decoded, and a decoded \N is a string.
    nullText: hasEscapes && nullText === '\\N' ? undefined : nullText,
    hasDecimalComma: input.has('decimal-comma'),
    hasPlainQuotes: input.has('no-quotes') || hasEscapes === true,
    hasEscapes,
    encoding: input.parsed('encoding', encodingOf),
    batchRows: input.number('batch', 1, Number.MAX_SAFE_INTEGER),
    fromLine: input.number('from-line', 1, Number.MAX_SAFE_INTEGER) ?? 1,
  };
}

/** Returns what messages call the file. */
export function nameOf({ path }: Pick<FileImport, 'path'>): string {
  return path === STANDARD_INPUT ? 'standard input' : path;
}
