import type { Term } from '../../common/base/index.ts';

/**
 * An AppendEntries whose previous index is at least this value is a ping, since no log is that long. Followers of all
 * versions reset their election timeout and refuse the message, echoing the index as `rejected` (M6).
 */
export const NONCE_BASE = 2 ** 48;

/** The `previousIndex` of a keepalive: an AppendEntries that only tests a follower and resets its election timeout. */
export const KEEPALIVE_INDEX = NONCE_BASE + 2 ** 47;

/** Size of the range of read-round numbers for one process, so that a restarted node uses different numbers. */
const ROUNDS_PER_PROCESS = 2 ** 32;
const PROCESSES = 2 ** 14;

/**
 * Base for the read-round numbers of a process that starts in `term`. After a restart the node leads in higher terms
 * and uses other numbers: C followers answer delayed messages in their current term, which must not confirm a round.
 */
export function roundsBefore(term: Term): number {
  return (Math.max(0, term - 1) % PROCESSES) * ROUNDS_PER_PROCESS;
}

/**
 * Rejected index in the answers of a quarantined node (M15). Leaders of all versions ignore it: it is neither the index
 * that was asked about nor the number of a read round, which begin at NONCE_BASE + 1.
 */
export const QUARANTINE_INDEX = NONCE_BASE;
