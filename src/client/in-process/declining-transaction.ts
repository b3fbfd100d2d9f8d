import type { Grant, TransactionChanges } from '../../common/wire/index.ts';
import type { LocalTransaction } from './node.ts';

const NOTHING = (): undefined => undefined;

/**
 * Stands in for a transaction whose version this process does not have. It declines every statement, so the first one
 * takes the write lock back to the leader. A request for that alone would hold the lock for one more round trip.
 */
export function decliningTransaction(grant: Grant): LocalTransaction {
  return {
    run: NOTHING,
    leave: () => ({ changes: noChanges(grant), isSmall: true }),
    beginNext: NOTHING,
    renew: NOTHING,
    end: NOTHING,
    keepWriteLock: () => false,
  };
}

/** Returns the changes of a transaction that has done nothing since the write lock was granted. */
export function noChanges({ loanNumber, epoch, sequence, counters }: Grant): TransactionChanges {
  return { loanNumber, epoch, sequence, command: undefined, counters };
}
