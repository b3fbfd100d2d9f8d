import { ACTION, type Keeps } from '../authorizer.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';
import { isIntegrityCheck } from './integrity-check.ts';
import { isOptimization } from './statistics.ts';

/** First letter of the table-valued pragmas, and the bit that makes a letter lower case. */
const LETTER_P = 0x70;
const LOWER_CASE = 0x20;

/** What the authorizer finds out while a statement is compiled, before it has seen any action. */
export const NO_TRAITS = {
  makesSessionState: false,
  keeps: 'nothing' as Keeps,
  changesObjects: false,
  definesSchema: false,
  usesCounters: false,
  changesLoggedRows: false,
  droppedTable: undefined as string | undefined,
  /** True if the statement does anything but read and call functions. */
  hasEffects: false,
  checksIntegrity: false,
  optimizes: false,
  /** The table or view of the first INSERT, which is the statement's own if it has one. */
  insertedTable: undefined as string | undefined,
  usesSequences: false,
  mayWriteSeveralRows: false,
};

export type Traits = typeof NO_TRAITS;

/** Notes the traits that depend on the most frequent actions. Their arguments are too many to decode them all. */
export function noteTraits(
  traits: Traits,
  action: number,
  first: Pointer,
  library: SqliteLibrary,
): void {
  if (action === ACTION.INSERT) {
    traits.mayWriteSeveralRows ||= traits.insertedTable !== undefined;
    traits.insertedTable ??= library.text(first);
  } else if (action === ACTION.SELECT || action === ACTION.UPDATE || action === ACTION.DELETE) {
    traits.mayWriteSeveralRows = true;
  } else if (
    action === ACTION.PRAGMA ||
    (action === ACTION.READ && (library.bytes[first] | LOWER_CASE) === LETTER_P)
  ) {
    const name = library.text(first);
    traits.checksIntegrity ||= isIntegrityCheck(name);
    traits.optimizes ||= isOptimization(name);
  }
}

/** Notes whether a statement may use `sqlite_sequence`. The authorizer is not told when an INSERT does so. */
export function noteSequences(
  traits: Traits,
  action: number,
  first: Pointer,
  library: SqliteLibrary,
): void {
  const isAccess = action === ACTION.READ || action === ACTION.UPDATE || action === ACTION.DELETE;
  traits.usesSequences ||=
    action === ACTION.INSERT || (isAccess && library.text(first) === 'sqlite_sequence');
}
