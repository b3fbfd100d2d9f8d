import { foldCase } from '../../../common/sql/index.ts';
import { type Options, UsageError } from '../../../settings/index.ts';

export const TOOLS = [
  'prisma',
  'typeorm',
  'sequelize',
  'drizzle',
  'knex',
  'kysely',
  'sql',
] as const;
export type Tool = (typeof TOOLS)[number];

/** What the help lists. `x100` stands for every power of ten. */
export const FORMATS = [
  'ms',
  'seconds',
  'iso',
  'x100',
  'real',
  'rounded',
  'text',
  'json',
  'commas',
] as const;
export type Format = (typeof FORMATS)[number] | `x1${string}`;

export type TimeFormat = 'ms' | 'seconds' | 'iso' | 'prisma' | 'typeorm' | 'sequelize';

export interface Habits {
  /** How the tool stores a time in SQLite. Unset if that depends on the application. */
  readonly times?: TimeFormat;
  /** Whether it takes a time without a zone for UTC. The others read it in the zone of the application. */
  readonly isUtc?: boolean;
  /** Whether it hands the application a `date` as `pg` reads it: a Date at local midnight. */
  readonly hasRawDates?: boolean;
}

export const TOOL_HABITS: Readonly<Record<Tool, Habits>> = {
  prisma: { times: 'prisma', isUtc: true },
  typeorm: { times: 'typeorm' },
  sequelize: { times: 'sequelize' },
  drizzle: { isUtc: true },
  knex: { times: 'ms', hasRawDates: true },
  kysely: { times: 'iso', hasRawDates: true },
  sql: { times: 'iso', hasRawDates: true },
};

export interface Settings {
  readonly tool?: Tool | undefined;
  /** The zone of times that have none. */
  readonly timeZone?: string | undefined;
}

export const VALUE_OPTIONS: Options = {
  '--for TOOL': `store values as this tool does: ${TOOLS.join(', ')}`,
  '--time-zone ZONE': 'the zone of times that have none, such as UTC or Europe/Berlin',
  '--store WHAT=FORMAT …': `how to store a table.column, or all columns of a type: ${FORMATS.join(', ')}`,
};

const POWER_OF_TEN = /^x10{0,18}$/;

function isFormat(text: string): text is Format {
  return FORMATS.some((format) => format === text) || POWER_OF_TEN.test(text);
}

export function isTimeFormat(format: Format | undefined): format is 'ms' | 'seconds' | 'iso' {
  return format === 'ms' || format === 'seconds' || format === 'iso';
}

/** Returns 2 for `x100`, and undefined for a format that is not a power of ten. */
export function placesOf(format: Format | undefined): number | undefined {
  return format !== undefined && POWER_OF_TEN.test(format) ? format.length - 2 : undefined;
}

export function parseTool(text: string): Tool {
  const tool = TOOLS.find((each) => each === foldCase(text));
  if (tool === undefined) throw new UsageError(`--for must be one of ${TOOLS.join(', ')}`);
  return tool;
}

export function parseTimeZone(text: string): string {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone: text }).resolvedOptions().timeZone;
  } catch {
    throw new UsageError(`--time-zone must be a zone such as UTC or Europe/Berlin, not ${text}`);
  }
}

/** Parses the values of --store into a map from WHAT, as it was typed, to the format. */
export function parseStores(texts: readonly string[] = []): Map<string, Format> {
  const stores = new Map<string, Format>();
  for (const text of texts) {
    const at = text.lastIndexOf('=');
    const format = text.slice(at + 1);
    if (at < 1 || !isFormat(format)) {
      throw new UsageError(
        `--store needs WHAT=FORMAT, such as orders.total=x100, not ${text}. The formats are ${FORMATS.join(', ')}`,
      );
    }
    stores.set(text.slice(0, at), format);
  }
  return stores;
}
