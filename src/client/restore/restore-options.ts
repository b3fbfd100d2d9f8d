import {
  A_FUNCTION,
  ANYTHING,
  BOOLEAN,
  CLAIMS_DATABASE,
  checkOption,
  FILES_DATABASE,
  isDate,
  isNewNameAllowed,
  type OptionRule,
  type OptionRules,
  QuorateError,
  refuseUnknownOptions,
  TOKENS_DATABASE,
} from '../../common/base/index.ts';
import { invalidArgument } from '../call-errors.ts';
import { checkOptions } from '../options.ts';
import type { CopyOptions, DatabaseRestoreOptions } from '../types/index.ts';

const STRING: OptionRule = ['a string', isName];

/** Quorate's own databases, each with its purpose. */
const RESERVED: ReadonlyMap<string, string> = new Map([
  [TOKENS_DATABASE, 'HTTP access tokens'],
  [CLAIMS_DATABASE, 'the records of scheduled backups'],
  [FILES_DATABASE, 'the paths of replicated files'],
]);

const COPY: OptionRules<CopyOptions> = {
  replace: BOOLEAN,
  repeatMigrations: BOOLEAN,
  signal: ANYTHING,
  progress: A_FUNCTION,
};
const RESTORE: OptionRules<DatabaseRestoreOptions> = {
  ...COPY,
  at: [
    'a Date, or milliseconds since 1970',
    (value) => Number.isFinite(isDate(value) ? value.getTime() : value),
  ],
  cluster: STRING,
  as: STRING,
  tables: [
    'an array with the name of at least one table',
    (value) => Array.isArray(value) && value.length > 0 && value.every(isName),
  ],
  backupKey: STRING,
  s3: ['an object', (value) => typeof value === 'object' && value !== null],
  allowUnusable: BOOLEAN,
};

function isName(value: unknown): boolean {
  return typeof value === 'string' && value !== '';
}

/** Throws INVALID_ARGUMENT, also for unknown options: a misspelt `as` or `tables` would replace the whole database. */
function check(options: CopyOptions, rules: Readonly<Record<string, OptionRule>>): void {
  checkOptions(options);
  refuseUnknownOptions('a restore or copy', options, Object.keys(rules));
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined) checkOption(name, value, rules[name]);
  }
}

export function checkRestoreArguments(from: string, options: DatabaseRestoreOptions): void {
  if (!isName(from))
    throw invalidArgument(
      'restore() needs a source: the path of a SQLite file, or the directory or S3 URL of scheduled backups',
    );
  check(options, RESTORE);
  if (options.as !== undefined) checkNewName(options.as);
}

export function checkCopyArguments(from: string, to: string, options: CopyOptions): void {
  if (!isName(to)) throw invalidArgument('copyTo() needs the name of the target database');
  if (to === from) throw invalidArgument(`the database ${from} cannot be copied onto itself`);
  check(options, COPY);
  checkNewName(to);
}

/** Throws DATABASE_NAME unless a copy, or a restore under another name, may write the database of this name. */
export function checkNewName(name: string): void {
  if (RESERVED.has(name)) {
    throw new QuorateError(
      'DATABASE_NAME',
      `the database name ${name} is reserved for ${RESERVED.get(name)}: choose another name`,
    );
  }
  if (isNewNameAllowed(name)) return;
  throw new QuorateError(
    'DATABASE_NAME',
    `'${name}' is not a valid database name: use at most 255 letters, digits and . _ -, and do not begin with a dot or end in -wal or -journal`,
  );
}
