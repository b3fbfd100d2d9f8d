import { assert, LIMITS, type LogIndex, type NodeId } from '../../common/base/index.ts';
import type { Follower } from './contract.ts';

/** Limit on unacknowledged AppendEntries per follower. Beyond it, entries wait and go out in larger batches. */
const MESSAGES_IN_FLIGHT_MAX = 256;

/**
 * Replication state of one other member, on the leader.
 *
 * - `probe`: the leader does not know yet where the logs part, and sends one message at a time.
 * - `pipeline`: it sends entries without waiting for answers, within the window.
 * - `snapshot`: the follower is too far behind for the log and receives a snapshot.
 *
 * Invariant: 0 ≤ match < next.
 */
export class Progress implements Follower {
  readonly id: NodeId;
  readonly address: string;
  match = 0 as LogIndex;
  next: LogIndex;
  state: Follower['state'] = 'probe';
  /** Time of the member's last answer to this leader; undefined = it has not answered yet. */
  heardAt: number | undefined;
  /** When the member last reported that part of a long message has arrived. */
  receivingAt = Number.NEGATIVE_INFINITY;
  /** When a message was last sent to the member. */
  sentAt = Number.NEGATIVE_INFINITY;
  /** When the member was last sent an AppendEntries that checks its log against the leader's, unlike a mere ping. */
  comparedAt = Number.NEGATIVE_INFINITY;
  waiting = false;
  /** Log index at which the newest probe ends. A probe is an AppendEntries that looks for where the logs diverge. */
  probeEnd = 0 as LogIndex;
  /** When the newest probe was sent; −∞ = it may be repeated at once. */
  probeSentAt = Number.NEGATIVE_INFINITY;
  /** True once the follower has accepted entries up to the first of this term, which removes any conflicting ones. */
  isConflictFree = false;
  /**
   * Last log index of each unanswered probe, ascending, while the follower may have conflicting entries. Dropping one
   * would credit its answer to a later probe. The list grows by one per election timeout or reconnection.
   */
  readonly #probes: number[] = [];
  /** Number of the newest leadership check (read round) that the member has answered. */
  round = 0;
  /** The newest leadership check (read round) sent to the member, and its match index when that was first sent. */
  #asked = { round: 0, match: 0 };
  /** Commit index in the newest message to the member. */
  commitSent = 0 as LogIndex;
  /** Index of the first log entry that is being read from disk for this member; undefined = no read is running. */
  fetching: LogIndex | undefined;
  /** Index of the snapshot that is being sent. The transfer is complete once the member acknowledges this index. */
  snapshotIndex = 0 as LogIndex;
  /** When the snapshot was sent completely; undefined while it is being sent. */
  snapshotSentAt: number | undefined;
  /** After sending a snapshot to this member has failed, the earliest time for the next attempt. */
  snapshotRetryAt = Number.NEGATIVE_INFINITY;
  /** Last log index, size and send time of each pipelined AppendEntries that the member has not acknowledged yet. */
  #inFlight: { readonly last: LogIndex; readonly bytes: number; readonly at: number }[] = [];
  #bytesInFlight = 0;

  constructor(id: NodeId, address: string, next: LogIndex) {
    assert(next >= 1, "a follower's next index must be at least 1");
    this.id = id;
    this.address = address;
    this.next = next;
  }

  get windowFull(): boolean {
    return (
      this.#bytesInFlight >= LIMITS.replicationWindowBytes ||
      this.#inFlight.length >= MESSAGES_IN_FLIGHT_MAX
    );
  }

  get idle(): boolean {
    return this.#inFlight.length === 0;
  }

  /**
   * Returns when the oldest entry that the member has not acknowledged was sent, or `now` if it has the whole log.
   * Undefined = it is catching up, so that some of the entries that it lacks are not on their way.
   */
  lacksEntriesSince(lastIndex: LogIndex, now: number): number | undefined {
    if (this.state !== 'pipeline' || this.next <= lastIndex) return undefined;
    return this.match === lastIndex ? now : this.#inFlight[0]?.at;
  }

  /**
   * Records that a leadership check is sent to the member, so that its answer can reveal lost entries
   * (`hasLostEntries`).
   */
  recordReadRound(round: number): void {
    if (round > this.#asked.round) this.#asked = { round, match: this.match };
  }

  /** Whether the member lost entries: it answers a leadership check with a `lastIndex` below what it acknowledged. */
  hasLostEntries(lastIndex: LogIndex, round: number): boolean {
    const { round: asked, match } = this.#asked;
    return round === asked && lastIndex < match && this.state !== 'snapshot';
  }

  /** Returns for how long a message that left at `sentAt` has been unanswered, without the time that it was arriving. */
  unansweredMs(sentAt: number, now: number): number {
    const isLost = sentAt === Number.NEGATIVE_INFINITY;
    return now - (isLost ? sentAt : Math.max(sentAt, this.receivingAt));
  }

  /** Records a probe, which finds out where the logs diverge. It has entries up to `last`, possibly none. */
  probed(last: LogIndex, now: number): void {
    this.probeEnd = last;
    this.probeSentAt = now;
    if (this.isConflictFree) return;
    this.#probes.push(last);
    this.#probes.sort((a, b) => a - b);
  }

  /**
   * Handles a successful answer from a follower that may still have conflicting entries. Returns the index up to which
   * its log was certainly compared with the leader's; 0 = none. An answer does not identify its message, and a message
   * may be answered twice, so each answer counts for the unanswered probe that ends lowest.
   */
  answered(reported: LogIndex): LogIndex {
    if (this.state === 'snapshot') return this.snapshotIndex;
    const [lowest = 0] = this.#probes;
    // Keep the probe if the answer ends before it: the follower answers again once the entries are durable.
    if (reported >= lowest) this.#probes.shift();
    return lowest as LogIndex;
  }

  /** A message with entries up to `last` was sent in the pipeline. */
  sent(last: LogIndex, bytes: number): void {
    assert(
      this.state === 'pipeline' && last >= this.next,
      'entries were pipelined out of order, or to a follower that is not in the pipeline state',
    );
    this.#inFlight.push({ last, bytes, at: this.sentAt });
    this.#bytesInFlight += bytes;
    this.next = (last + 1) as LogIndex;
  }

  /** Records that the follower's log matches up to `index`. Returns whether the match index grew. */
  matched(index: LogIndex): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = (index + 1) as LogIndex;
    while (this.#inFlight.length > 0 && this.#inFlight[0].last <= index) {
      this.#bytesInFlight -= this.#inFlight.shift()?.bytes ?? 0;
    }
    return true;
  }

  /** Switches to probing from `next`: one message at a time, each after an answer. `next` must exceed `match` (R9). */
  toProbe(next: LogIndex = (this.match + 1) as LogIndex): void {
    assert(
      next > this.match,
      () => `a follower's next index ${next} must be above its match index ${this.match}`,
    );
    this.state = 'probe';
    this.next = next;
    this.waiting = false;
    this.probeEnd = 0 as LogIndex;
    this.probeSentAt = Number.NEGATIVE_INFINITY;
    this.fetching = undefined;
    this.#clearWindow();
  }

  toPipeline(): void {
    assert(this.next > this.match, "a follower's next index must be above its match index");
    this.state = 'pipeline';
    this.waiting = false;
    this.isConflictFree = true;
    this.#probes.length = 0;
    this.#clearWindow();
  }

  toSnapshot(index: LogIndex): void {
    assert(
      index >= this.match,
      "a snapshot for a follower is older than the follower's match index",
    );
    this.state = 'snapshot';
    this.snapshotIndex = index;
    this.snapshotSentAt = undefined;
    this.fetching = undefined;
    this.next = (Math.max(this.match, index) + 1) as LogIndex;
    this.#clearWindow();
  }

  #clearWindow(): void {
    this.#inFlight = [];
    this.#bytesInFlight = 0;
  }
}
