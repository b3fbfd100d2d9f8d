import { LIMITS } from '../../../common/base/index.ts';
import type { CollectedChanges } from '../../../common/paths/index.ts';
import {
  encodeDelta,
  encodeFrames,
  type LentVersion,
  type StagedPart,
  type TransactionChanges,
} from '../../../common/wire/index.ts';
import { attempt } from '../statement/failure.ts';
import type { ForkConnection } from './connection-pool.ts';

/** Returns the changes of a transaction that has written nothing, or whose writes are dropped. */
export function withoutPages(
  { loanNumber, epoch, sequence }: LentVersion,
  counters: TransactionChanges['counters'],
): CollectedChanges {
  const changes = { loanNumber, epoch, sequence, command: undefined, counters: { ...counters } };
  return { changes, isSmall: true };
}

/** Encodes the private pages of a fork for the leader. SQLite must have committed its writes to them. */
export function collectChanges(
  pooled: ForkConnection,
  lent: LentVersion,
  counters: TransactionChanges['counters'],
): CollectedChanges {
  const { store } = pooled;
  const { changes } = withoutPages(lent, counters);
  const numbers = store.changedPages();
  // A transaction that outgrows the size limit moves to the SQL thread, which alone refuses it and says why.
  const isSmall = numbers.length <= lent.entryPages && store.head.pages <= lent.databasePages;
  const partPages = lent.entryPages || LIMITS.entryPages;
  const isSplit = lent.mayStage === true && numbers.length > partPages;
  const command = isSplit || numbers.length === 0 ? undefined : encode(pooled, numbers, lent);
  const hasParts = isSplit || store.savepoints.depth > 0;
  const parts = hasParts ? partsOf(pooled, isSplit ? numbers : [], partPages) : undefined;
  return { changes: { ...changes, command }, isSmall, parts };
}

function encode(
  { store, database }: ForkConnection,
  numbers: readonly number[],
  { takesDelta }: LentVersion,
): Uint8Array {
  // This fails if an old page is only on the disk, for which this thread must not wait.
  const delta = takesDelta
    ? attempt(() => encodeDelta(database, numbers, store.memory.copyOld, store.copyChanged))
    : undefined;
  return delta ?? encodeFrames(database, numbers, store.copyChanged);
}

/**
 * Yields the changes up to each open savepoint, and then the pages `latest`. The parts have whole pages, and so do not
 * depend on the lent version, which may be revoked between two of them.
 */
function* partsOf(
  { store, database }: ForkConnection,
  latest: readonly number[],
  partPages: number,
): Generator<StagedPart> {
  const current = { name: undefined, numbers: latest, copy: store.copyChanged };
  for (const { name, numbers, copy } of [...store.changesAtSavepoints(), current]) {
    if (numbers.length === 0 && name !== undefined) yield { command: undefined, savepoint: name };
    for (let at = 0; at < numbers.length; at += partPages) {
      const command = encodeFrames(database, numbers.slice(at, at + partPages), copy);
      yield { command, savepoint: at + partPages < numbers.length ? undefined : name };
    }
  }
}
