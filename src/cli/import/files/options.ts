import { type CommandInput, type Options, UsageError } from '../../../settings/index.ts';
import { encodingOf } from '../../loading/encoding.ts';
import {
  type Format,
  parseStores,
  parseTimeZone,
  parseTool,
  type Settings,
} from '../values/settings.ts';

/** The options that `quorate import FILE` and `.import` share, besides `VALUE_OPTIONS`. */
export const FILE_OPTIONS: Options = {
  '--separator CHARACTER':
    'the separator of a CSV file, if its header does not show it; \\t stands for a tab',
  '--csv': 'the separator is a comma',
  '--skip ROWS': 'skip so many rows at the top of a CSV file; 0 says that it has no header',
  '--null TEXT': "store cells with this content as NULL; '' also keeps rows of empty cells",
  '--decimal-comma': 'numbers are written like 1.234,5',
  '--no-quotes': 'quotes are part of the data, and never enclose a cell',
  '--encoding NAME': 'the encoding of the file, if it is not UTF-8, such as windows-1252',
  '--batch ROWS': 'commit each time after so many rows, so that other writers can go on',
  '--from-line LINE': 'leave out the rows before this line, to continue an import with --batch',
};

/** The path that stands for standard input. */
export const STANDARD_INPUT = '-';

export interface FileImport extends Settings {
  readonly path: string;
  readonly table: string;
  readonly stores: ReadonlyMap<string, Format>;
  readonly separator: string | undefined;
  /** Whether an option says that the file is CSV, even if it begins like JSON. */
  readonly isCsv: boolean;
  readonly skip: number | undefined;
  readonly nullText: string | undefined;
  readonly hasDecimalComma: boolean;
  readonly hasPlainQuotes: boolean;
  readonly encoding: string | undefined;
  readonly batchRows: number | undefined;
  readonly fromLine: number;
}

function parseSeparator(text: string): string {
  if (text === '\\t') return '\t';
  if (/^[^"\r\n]$/u.test(text)) return text;
  throw new UsageError(`--separator must be a single character, such as ';', not "${text}"`);
}

/** Throws UsageError. */
export function fileImportOf(input: CommandInput, path: string, table: string): FileImport {
  return {
    path,
    table,
    tool: input.parsed('for', parseTool),
    timeZone: input.parsed('time-zone', parseTimeZone),
    stores: parseStores(input.list('store')),
    separator: input.parsed('separator', parseSeparator) ?? (input.has('csv') ? ',' : undefined),
    isCsv: ['separator', 'csv', 'skip', 'no-quotes'].some((name) => input.has(name)),
    skip: input.number('skip', 0, Number.MAX_SAFE_INTEGER),
    nullText: input.text('null'),
    hasDecimalComma: input.has('decimal-comma'),
    hasPlainQuotes: input.has('no-quotes'),
    encoding: input.parsed('encoding', encodingOf),
    batchRows: input.number('batch', 1, Number.MAX_SAFE_INTEGER),
    fromLine: input.number('from-line', 1, Number.MAX_SAFE_INTEGER) ?? 1,
  };
}

/** Returns what messages call the file. */
export function nameOf({ path }: Pick<FileImport, 'path'>): string {
  return path === STANDARD_INPUT ? 'standard input' : path;
}
