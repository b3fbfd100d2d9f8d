/* The upgrade steps for scripts that call a command of 0.8.0 which no longer exists. Delete this file in 0.10.0. */

const USE_CHECK = 'use quorate migrate check';

export const USE_HOLD =
  'to hold breaking migrations, use quorate migrate hold breaking, and later release breaking';

export const REMOVED_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['lint', USE_CHECK],
  ['preflight', USE_CHECK],
  ['plan', USE_CHECK],
  ['wait', 'poll quorate migrate status'],
  ['undeclared-policy', 'use quorate migrate policy undeclared'],
  ['ddl-policy', 'use quorate migrate policy ddl'],
  ['finalize-policy', USE_HOLD],
]);
