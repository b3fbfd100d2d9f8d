import type { Term } from '../../common/base/index.ts';

/**
 * An AppendEntries whose previous index is at least this value is a ping, since no log is that long. Followers of all
 * versions reset their election timeout and refuse the message, echoing the index as `rejected` (M6).
 */
export const NONCE_BASE = 2 ** 48;

/** The `previousIndex` of a keepalive: an AppendEntries that only tests a follower and resets its election timeout. */
export const KEEPALIVE_INDEX = NONCE_BASE + 2 ** 47;

/** How many numbers each run of a node has for its leadership checks (read rounds), so that restarts reuse none. */
const ROUNDS_PER_PROCESS = 2 ** 32;
const PROCESSES = 2 ** 14;

/**
 * Returns the number after which a node that starts in `term` numbers its leadership checks (read rounds). Each run
 * needs new numbers: a C follower answers a delayed old check in its current term, which could confirm a new one.
 */
export function roundsBefore(term: Term): number {
  return (Math.max(0, term - 1) % PROCESSES) * ROUNDS_PER_PROCESS;
}

/**
 * The `rejected` index with which a node that has lost data answers AppendEntries (M15). Leaders of all versions ignore
 * it, because it matches neither a log index nor a leadership check, whose numbers begin at NONCE_BASE + 1.
 */
export const QUARANTINE_INDEX = NONCE_BASE;

/** The `rejected` index with which a follower reports that part of a long message has arrived (`onArriving`). */
export const ARRIVING_INDEX = 1;
