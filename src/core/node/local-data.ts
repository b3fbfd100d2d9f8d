import { type Entry, type LogIndex, logIndex, type Role } from '../../common/base/index.ts';
import { ChangedDatabases } from '../../common/cluster/index.ts';
import type { Work } from '../../common/metrics/index.ts';
import type { SnapshotInfo } from '../raft/index.ts';
import { type ApplyingNode, ApplyQueue } from './apply-queue.ts';
import type { DataState } from './data-state.ts';
import { OutcomeTracker } from './outcomes.ts';

/** A node this many entries behind counts as catching up. Under load, a follower is a few dozen behind. */
const BEHIND = 100;

interface Waiter {
  readonly index: LogIndex;
  /** The callback; undefined once the wait is cancelled. */
  run: (() => void) | undefined;
  readonly giveUp: (() => void) | undefined;
  /** The applied index at the last sweep during this wait. */
  sweptAt: LogIndex | undefined;
}

/** Callbacks that wait until the node has applied the log up to a given index (AGE). */
export class IndexWaiters {
  /** Waiters sorted by index; those with the same index are in order of arrival. */
  #waiters: Waiter[] = [];
  index: LogIndex;
  /** The applied index at which a wait was last given up. The node counts as stuck for as long as it stays there. */
  #stuckAt: LogIndex | undefined;
  readonly #onWait: () => void;

  /** `onWait` is called when a callback begins to wait. */
  constructor(index: LogIndex, onWait: () => void = () => undefined) {
    this.index = index;
    this.#onWait = onWait;
  }

  get isEmpty(): boolean {
    return this.#waiters.length === 0;
  }

  /**
   * Calls `run` when `index` is reached, or at once if it already is. If the node is or gets stuck, `giveUp` is
   * called instead; without it the wait goes on. Returns a function that cancels the wait.
   */
  when(index: LogIndex, run: () => void, giveUp?: () => void): () => void {
    if (index <= this.index) {
      run();
      return () => undefined;
    }
    if (giveUp !== undefined && this.#stuckAt === this.index) {
      giveUp();
      return () => undefined;
    }
    const waiter: Waiter = { index, run, giveUp, sweptAt: undefined };
    let at = this.#waiters.length;
    while (at > 0 && this.#waiters[at - 1].index > index) at--;
    this.#waiters.splice(at, 0, waiter);
    this.#onWait();
    return () => {
      waiter.run = undefined;
    };
  }

  advance(index: LogIndex): void {
    if (index > this.index) this.index = index;
    while (this.#waiters.length > 0 && this.#waiters[0].index <= this.index) {
      this.#waiters.shift()?.run?.();
    }
  }

  /**
   * Gives up the waits during which nothing was applied since the last sweep, and forgets cancelled ones. Call this
   * about once a second, which costs less than a timer for each read.
   */
  sweep(): void {
    for (const waiter of [...this.#waiters]) {
      const { run, giveUp, sweptAt } = waiter;
      waiter.sweptAt = this.index;
      if (run === undefined || giveUp === undefined || sweptAt !== this.index) continue;
      waiter.run = undefined;
      this.#stuckAt = this.index;
      giveUp();
    }
    this.#waiters = this.#waiters.filter(({ run }) => run !== undefined);
  }
}

/** Tracks how old a node's data is, from the commit indexes in the leader's messages and their times. */
class Freshness {
  #freshAt = Number.NEGATIVE_INFINITY;
  /** The oldest commit index from the leader that this node had not applied when last checked, and its time. */
  #pending: { readonly commit: LogIndex; readonly at: number } | undefined;

  /** Records that everything committed by the time `at` is at or below the index `commit`. */
  heard(commit: LogIndex, applied: LogIndex, at: number): void {
    const freshAt = this.at(applied);
    if (applied >= commit) {
      this.#freshAt = Math.max(freshAt, at);
      this.#pending = undefined;
    } else this.#pending ??= { commit, at };
  }

  /** Returns the latest local time at which nothing was committed beyond `applied`; −Infinity = none known. */
  at(applied: LogIndex): number {
    if (this.#pending !== undefined && applied >= this.#pending.commit) {
      this.#freshAt = Math.max(this.#freshAt, this.#pending.at);
      this.#pending = undefined;
    }
    return this.#freshAt;
  }
}

export interface Staleness {
  readonly applied: LogIndex;
  readonly ageMs: number;
  readonly lag: number;
  readonly state: DataState;
}

interface CopyingNode extends ApplyingNode {
  /** See `Subscription`; undefined on a member. */
  readonly subscription?: { readonly dataState: DataState } | undefined;
}

export class LocalData {
  readonly outcomes = new OutcomeTracker();
  readonly applyQueue: ApplyQueue;
  readonly applied: IndexWaiters;
  /** Must be updated before `applied` advances, which answers the clients that wait for changes (TOLD). */
  readonly changedDatabases = new ChangedDatabases();
  /** The names of the databases. Only this class changes it. */
  readonly databases = new Set<string>();
  /** Called when the staleness changes. Separate from the node's events, because that happens on every commit. */
  readonly freshnessListeners = new Set<(freshness: Staleness) => void>();
  /** Estimate of the data's age from all the leader's messages, including heartbeats, which may have been delayed. */
  readonly #freshness = new Freshness();
  /** Proven age of the data, from the leader's read-index replies or this node's own confirmations of leadership. */
  readonly #proof = new Freshness();
  readonly #node: CopyingNode;
  /** Highest commit index that a leader has sent. */
  #leaderCommit = 0;
  /** The log index at which a leader has last listed this node as a spare. */
  #spareAt = 0;
  /** True if that leader had no role to give to this node. */
  #staysSpare = false;
  /** Progress of a node that is far behind its cluster, after a start or an absence. */
  #catchUp: Work | undefined;

  /** `state` is the snapshot from which the state machine starts, if any. */
  constructor(node: CopyingNode, state: SnapshotInfo | undefined) {
    const index = state?.index ?? logIndex(0);
    this.applyQueue = new ApplyQueue(node, index);
    this.applied = new IndexWaiters(index, () => this.applyQueue.flush());
    this.changedDatabases.recordUnknown(index);
    this.#node = node;
  }

  /** Handles a committed entry. `published` = this leader made the entry, so the database already has its pages. */
  commit(index: LogIndex, entry: Entry, published: boolean): void {
    this.outcomes.commit(index, entry.term, this.#node.raft.term);
    this.applyQueue.push(index, entry, published);
  }

  /** Called when the leader has sent its commit index. `isCurrent` = no higher index was committed at that time. */
  heard(commit: LogIndex, isCurrent: boolean): void {
    if (commit > this.#leaderCommit) this.#leaderCommit = commit;
    if (isCurrent)
      this.#freshness.heard(commit, this.applied.index, this.#node.options.clock.now());
  }

  /** Records that the leader (perhaps this node), asked at time `at`, confirmed `index` as covering all commits. */
  proven(index: LogIndex, at: number): void {
    if (index > this.#leaderCommit) this.#leaderCommit = index;
    this.#freshness.heard(index, this.applied.index, at);
    this.#proof.heard(index, this.applied.index, at);
  }

  /** Records that this node was a spare when the cluster had committed `index`. */
  wasSpareAt(index: number, isPromotionDue: boolean): void {
    this.#staysSpare = !isPromotionDue;
    this.#spareAt = index;
    this.reportFreshness();
  }

  /** Whether requests must read from another node, because the data of this one is missing, frozen or far behind. */
  isDetached(): boolean {
    return this.#state() !== 'attached';
  }

  /** A demoted member never gets the entry that demotes it, so its own log counts only once it is as new as the leader's word. */
  #state(): DataState {
    const { raft, subscription } = this.#node;
    if (subscription !== undefined) return subscription.dataState;
    if (raft.role === 'leader') return 'attached';
    const role = this.#ownRole();
    if (role === undefined) return 'unusable';
    if (role !== 'spare' && this.applied.index >= this.#spareAt) return 'attached';
    return this.#staysSpare ? 'unusable' : 'behind';
  }

  #ownRole(): Role | undefined {
    const { id, configurations } = this.#node.raft;
    return configurations.current.members.find((member) => member.id === id)?.role;
  }

  advance(index: LogIndex): void {
    const before = this.applied.index;
    this.applyQueue.applied(index);
    this.applied.advance(index);
    if (this.#catchUp?.advance(this.applied.index - before)) {
      this.#catchUp.end();
      this.#catchUp = undefined;
    }
    const committed = Math.max(this.#node.raft.commit, this.#leaderCommit);
    if (committed - index < BEHIND) return;
    const { work } = this.#node.options.recorder;
    // Report progress towards the current commit index. A target that grew with later commits would never be reached.
    this.#catchUp ??= work.begin('applying the log', 'entries', committed - index);
  }

  /** Called when the SQL thread has created or deleted databases. */
  databasesChanged(changes: Iterable<readonly [name: string, exists: boolean]>): void {
    for (const [name, exists] of changes) {
      if (exists) this.databases.add(name);
      else this.databases.delete(name);
    }
  }

  /** Called when a snapshot from the leader is both on disk and loaded into the state machine. */
  installed(info: SnapshotInfo, isRepair: boolean): void {
    if (!isRepair) this.outcomes.snapshot(info.index, info.term);
    this.applyQueue.resume(info.index);
    this.changedDatabases.recordUnknown(info.index);
    this.advance(info.index);
  }

  /**
   * Returns how far this node is behind. `ageMs` is Infinity before the first contact with a leader. A leader's own
   * data counts as fresh only when a majority confirms its leadership, so it ages during a partition.
   */
  staleness(): Staleness {
    const applied = this.applied.index;
    const committed = Math.max(this.#node.raft.commit, this.#leaderCommit);
    const ageMs = this.#node.options.clock.now() - this.#freshness.at(applied);
    return { applied, ageMs, lag: Math.max(0, committed - applied), state: this.#state() };
  }

  reportFreshness(): void {
    for (const listener of this.freshnessListeners) listener(this.staleness());
  }

  /** Maximum age of the data in ms, judged by read-index replies only, as heartbeats may have been long delayed. */
  provenAgeMs(): number {
    return this.#node.options.clock.now() - this.#proof.at(this.applied.index);
  }
}
