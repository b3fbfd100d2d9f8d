const NEVER = /(?!)/;
const OFF = /^(?!on$|yes$|true$|0*[1-9])/i;
const MEMORY = 'it would bind other clients too';
const FILES = 'SQL does not reach the file system';

/** Pragmas with a fixed value: a pattern of the accepted values, and the reason to refuse others (fsm.md §7.1, M17). */
const FIXED: ReadonlyMap<string, readonly [holds: RegExp, reason: string]> = new Map([
  ['journal_mode', [/^wal$/i, 'fixed to "wal"']],
  ['page_size', [/^4096$/, 'fixed to 4096']],
  ['locking_mode', [/^normal$/i, 'no connection has a database for itself']],
  ['trusted_schema', [OFF, 'fixed to off']],
  ['writable_schema', [OFF, 'the schema is changed by statements only']],
  ['schema_version', [NEVER, 'it would corrupt what other connections know of the schema']],
  ['hard_heap_limit', [NEVER, MEMORY]],
  ['soft_heap_limit', [NEVER, MEMORY]],
  ['temp_store_directory', [NEVER, FILES]],
  ['data_store_directory', [NEVER, FILES]],
]);

/** Returns why this pragma is refused, or undefined. The name is in lower case (E6). */
export function pragmaRefusal(name: string, argument: string | undefined): string | undefined {
  const fixed = FIXED.get(name);
  if (argument === undefined || fixed === undefined || fixed[0].test(argument)) return undefined;
  return `PRAGMA ${name} cannot be set: ${fixed[1]}`;
}
