/*
 * dqlite's protocol has no message for a ping. But every follower, also one of C dqlite, refuses an AppendEntries whose
 * `previousIndex` lies beyond its log, and echoes that index as `rejected`. On the way it resets its election timeout. So
 * an index that no log can reach is a nonce: a number that the leader recognizes in the answer (M6).
 *
 * | `rejected`              | meaning                                                                    |
 * |-------------------------|----------------------------------------------------------------------------|
 * | 0                       | the entries were accepted                                                  |
 * | 1                       | ARRIVING_INDEX, or a real refusal of the entries after index 1             |
 * | 2 to 2^48 - 1           | a real refusal: the follower lacks that entry, or has it from another term |
 * | 2^48                    | QUARANTINE_INDEX                                                           |
 * | 2^48 + 1 to 2^48 + 2^46 | the answer to a read round, whose number is `rejected - NONCE_BASE`        |
 * | 2^48 + 2^47             | the answer to a keepalive                                                  |
 */
import type { Term } from '../../common/base/index.ts';

/** An AppendEntries whose `previousIndex` is at least this is a ping, since no log is that long. */
export const NONCE_BASE = 2 ** 48;

/** The `previousIndex` of a keepalive: a ping that only tests a follower and resets its election timeout. */
export const KEEPALIVE_INDEX = NONCE_BASE + 2 ** 47;

/** A node that has lost data answers every AppendEntries with this (M15). It matches no request, so leaders ignore it. */
export const QUARANTINE_INDEX = NONCE_BASE;

/** A follower reports with this that part of a long message has arrived (`onArriving`). */
export const ARRIVING_INDEX = 1;

/** The 2^46 numbers of read rounds (leadership checks) are divided into blocks, one for each run of a node. */
const BLOCKS = 2 ** 14;
const ROUNDS_PER_BLOCK = 2 ** 32;

/**
 * Returns the number after which a node that starts in `term` numbers its read rounds.
 *
 * Each run needs numbers of its own. A C follower answers a delayed ping of an earlier run in its current term, and that
 * answer would confirm a new round with the same number. The term chooses the block, because a node that has led since
 * its last start has raised its term.
 */
export function roundsBefore(term: Term): number {
  return (Math.max(0, term - 1) % BLOCKS) * ROUNDS_PER_BLOCK;
}
