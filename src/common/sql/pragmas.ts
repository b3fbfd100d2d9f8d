import { foldCase } from './names.ts';
/** Result of a pragma that Quorate answers itself: one row, keyed by column name. An empty object means no row. */
export type PragmaResult = Readonly<Record<string, string | number>>;

/** Pragmas that, even with an argument, change no setting of the connection: they read or change the database. */
const STATELESS = new Set(
  (
    'application_id auto_vacuum delete_database foreign_key_check foreign_key_list incremental_vacuum ' +
    'index_info index_list index_xinfo integrity_check optimize quick_check table_info table_list ' +
    'table_xinfo user_version'
  ).split(' '),
);

const DESCRIBING = new Set([
  'table_info',
  'table_xinfo',
  'index_list',
  'index_info',
  'index_xinfo',
]);

/** Whether a pragma only lists the columns or indexes of a table, from the parsed schema. */
export function describesTables(name: string): boolean {
  return DESCRIBING.has(foldCase(name));
}

/** Whether a pragma, in lower case, leaves state in the connection that no other session may see (M11). */
export function pragmaMakesState(name: string, argument: string | undefined): boolean {
  return (
    argument !== undefined && !STATELESS.has(name) && answerPragma(name, argument) === undefined
  );
}

/**
 * Returns the result of a pragma that Quorate only pretends to run, or undefined to let SQLite run it. Applications
 * often send these at startup, but the settings are fixed, or meaningless where writes wait in a queue and are made
 * durable by a replicated log. The name is in lower case.
 */
export function answerPragma(name: string, argument: string | undefined): PragmaResult | undefined {
  switch (name) {
    case 'journal_mode':
      return { journal_mode: 'wal' };
    case 'locking_mode':
      return { locking_mode: 'normal' };
    case 'busy_timeout':
      // An answer from here would be text in the table `pragma_busy_timeout`. SQLite's own is always 0.
      return argument === undefined ? undefined : { timeout: wholeNumber(argument) };
    case 'wal_autocheckpoint':
      return { wal_autocheckpoint: wholeNumber(argument ?? '1000') };
    case 'wal_checkpoint':
      return { busy: 0, log: 0, checkpointed: 0 };
    case 'encoding':
      // This build of SQLite supports only UTF-8 and has no `encoding` pragma, so it is answered here.
      return argument === undefined ? { encoding: 'UTF-8' } : {};
    case 'page_size':
    case 'read_uncommitted':
    case 'synchronous':
    case 'temp_store':
    case 'trusted_schema':
    case 'writable_schema':
      return argument === undefined ? undefined : {};
    default:
      return undefined;
  }
}

/** Reads a number in the way SQLite reads a setting that cannot be negative. */
function wholeNumber(text: string): number {
  const number = Number.parseInt(text, 10);
  return number > 0 && number < 2 ** 31 ? number : 0;
}

/** Pragmas that change how later statements on the same connection behave, with their defaults in C dqlite. */
export const CONNECTION_SETTINGS: ReadonlyMap<string, boolean> = new Map([
  ['foreign_keys', true],
  ['recursive_triggers', false],
  ['ignore_check_constraints', false],
  ['case_sensitive_like', false],
  ['defer_foreign_keys', false],
  ['query_only', false],
  ['legacy_alter_table', false],
  ['reverse_unordered_selects', false],
]);
