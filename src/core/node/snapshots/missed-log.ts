import { count, type LogIndex, listOf, type NodeId, objectOf } from '../../../common/base/index.ts';
import { askStatus, probeTarget } from '../peers/probe.ts';
import { type CuttingNode, reportFailure } from './cut-task.ts';
import { missedLogBytesMax, type StorageFacts } from './policy.ts';

const CHECK_MS = 400;
/** A follower asks its leader for the members' positions at most this often. */
const ASK_MS = 5_000;

// An id is a number, or a string if it is large.
const POSITIONS = objectOf({ followers: listOf(objectOf({ id: String, match: count })) });

/** The last entry that a member has acknowledged to the leader. */
interface MemberPosition {
  readonly id: NodeId | string;
  readonly match: number;
}

export interface KeepingNode extends CuttingNode {
  readonly otherMembers: { isC(id: NodeId): boolean };
}

/**
 * Keeps the log that other members have missed beyond the usual tail, so that they catch up without a snapshot (N11).
 * Followers keep it too, since one of them may lead when the member returns. Nothing but speed depends on it.
 */
export class MissedLog {
  readonly #node: KeepingNode;
  /** An entry that each member is known to have, by its id. It has at least that much, and may have more by now. */
  readonly #positions = new Map<string, number>();
  #checkAt = Number.NEGATIVE_INFINITY;
  #askAt = Number.NEGATIVE_INFINITY;
  /** `DurableLog.appendedBytes` when the leader last answered. */
  #askedWithBytes = 0;
  #isRemoving = false;

  constructor(node: KeepingNode) {
    this.#node = node;
  }

  /** Returns how many entries up to a snapshot at `index` are worth keeping for the other members. */
  entriesBefore(index: LogIndex, facts: StorageFacts): number {
    const { raft, log, members, options } = this.#node;
    const bytesMax = missedLogBytesMax(facts);
    if (bytesMax <= 0 || !this.#node.isMember(options.id)) return 0;
    const affordable = Math.min(
      facts.thresholds.missedEntries,
      index - raft.log.firstIndex + 1,
      log.entriesWithin(index, bytesMax),
      // A member that lacks more log than there is data is better off with a snapshot.
      log.entriesWithin(log.lastIndex, facts.dataBytes) - (log.lastIndex - index),
    );
    const needs = members
      .filter(({ id }) => id !== options.id)
      .map(({ id, role }) => {
        const position = this.#positions.get(String(id));
        // Nobody has heard from the member since this node started. A spare may never have had any data.
        if (position === undefined) return role === 'spare' ? 0 : affordable;
        // The leader also needs the term of the member's last entry.
        const needed = index - position + 1;
        return needed <= affordable ? needed : 0;
      });
    return Math.max(0, ...needs);
  }

  /** Call this regularly. Follows the members' progress, and removes what is no longer needed or no longer fits. */
  check(facts: StorageFacts): void {
    const { options, log } = this.#node;
    const now = options.clock.now();
    if (now < this.#checkAt) return;
    this.#checkAt = now + CHECK_MS;
    if (missedLogBytesMax(facts) > 0) this.#updatePositions(facts);
    if (facts.missedLogBytes > 0 && log.snapshot !== undefined)
      this.#shorten(this.entriesBefore(log.snapshot.index, facts));
  }

  /** Removes the missed log at once. Returns false if there is none. */
  drop(): boolean {
    return this.#node.storage.facts().missedLogBytes > 0 && this.#shorten(0);
  }

  /** Leaves the usual tail before the snapshot, or `entries` if that is more. Returns whether it can remove anything now. */
  #shorten(entries: number): boolean {
    const { log, raft, storage, consensus } = this.#node;
    const { snapshot } = log;
    // Raft and the state machine adopt a leader's snapshot only after it is on the disk.
    if (snapshot === undefined || raft.installation !== undefined || log.applied < snapshot.index)
      return false;
    const usual = log.entriesWithin(snapshot.index, storage.thresholds.trailingBytes);
    const trailing = Math.max(1, usual, entries);
    if (this.#isRemoving || !log.hasSegmentUpTo(snapshot.index - trailing)) return this.#isRemoving;
    this.#isRemoving = true;
    consensus.step({ kind: 'snapshot-taken', snapshot, trailing });
    void log
      .removeSegmentsUpTo(snapshot.index - trailing)
      .catch((error: unknown) => {
        if (!this.#node.stopping)
          reportFailure(this.#node, 'old log segments could not be removed', error);
      })
      .finally(() => {
        this.#isRemoving = false;
      });
    return true;
  }

  #updatePositions({ files, missedLogBytes }: StorageFacts): void {
    const { raft, log, options } = this.#node;
    const hasGrown = log.appendedBytes - this.#askedWithBytes >= files.segmentBytes;
    if (raft.role === 'leader') this.#note(raft.followers);
    else if ((hasGrown || missedLogBytes > 0) && options.clock.now() >= this.#askAt)
      void this.#askLeader();
  }

  async #askLeader(): Promise<void> {
    const { leader, otherMembers, options, log, raft } = this.#node;
    if (leader === undefined) return;
    const { appendedBytes } = log;
    const { commit } = raft;
    this.#askAt = Number.POSITIVE_INFINITY;
    // C dqlite does not tell, so all members count as present.
    const followers = otherMembers.isC(leader.id)
      ? this.#node.members.map(({ id }) => ({ id, match: commit }))
      : (await askStatus(probeTarget(this.#node, leader.address), POSITIONS))?.followers;
    this.#askAt = options.clock.now() + ASK_MS;
    if (followers === undefined) return;
    this.#askedWithBytes = appendedBytes;
    this.#note([...followers, { id: leader.id, match: commit }]);
  }

  #note(followers: readonly MemberPosition[]): void {
    const { raft, members } = this.#node;
    for (const { id, match } of followers) {
      // A new leader has 0 for a member that has not answered it. An uncommitted entry may still be replaced.
      if (match > 0) this.#positions.set(String(id), Math.min(match, raft.commit));
    }
    for (const id of this.#positions.keys())
      if (!members.some((member) => String(member.id) === id)) this.#positions.delete(id);
  }
}
