const NEVER = /(?!)/;
const OFF = /^(?!on$|yes$|true$|0*[1-9])/i;
const MEMORY = 'the limit would also apply to other clients';
const FILES = 'SQL statements have no access to the file system';

/** Pragmas that protect the pages (fsm.md §7.1, M17): a pattern of the accepted values, and why others are refused. */
const FIXED: ReadonlyMap<string, readonly [holds: RegExp, reason: string]> = new Map([
  ['journal_mode', [/^wal$/i, 'the journal mode is always "wal"']],
  ['page_size', [/^4096$/, 'the page size is always 4096']],
  ['locking_mode', [/^normal$/i, 'no connection can have exclusive access to a database']],
  ['trusted_schema', [OFF, 'it is always off']],
  ['writable_schema', [OFF, 'the schema can be changed only with CREATE, ALTER and DROP']],
  [
    'schema_version',
    [NEVER, 'other connections could then use an outdated schema and corrupt the database'],
  ],
  ['hard_heap_limit', [NEVER, MEMORY]],
  ['soft_heap_limit', [NEVER, MEMORY]],
  ['temp_store_directory', [NEVER, FILES]],
  ['data_store_directory', [NEVER, FILES]],
]);

/** Returns why a pragma, in lower case, is refused, or undefined. SQL must reach no file and no raw page (E6). */
export function pragmaRefusal(name: string, argument: string | undefined): string | undefined {
  const fixed = FIXED.get(name);
  if (argument === undefined || fixed === undefined || fixed[0].test(argument)) return undefined;
  return `PRAGMA ${name} cannot be set: ${fixed[1]}`;
}
