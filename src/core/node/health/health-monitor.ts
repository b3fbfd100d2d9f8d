import {
  codeOf,
  type HealthEvidence,
  type LogIndex,
  type Timer,
} from '../../../common/base/index.ts';
import { conditionOf, conditionText, EVIDENCE_LIMIT_MS } from '../../../common/cluster/index.ts';
import { diskFailure } from '../../log/index.ts';
import type { Follower } from '../../raft/index.ts';
import type { NodeContext } from '../context.ts';
import type { LocalData } from '../local-data.ts';
import type { OtherMembers } from '../peers/other-members.ts';
import type { ReadIndex } from '../read-index.ts';
import { CommitSamples } from './commit-samples.ts';
import type { WatchedDisk } from './watched-disk.ts';

/** Interval at which evidence is collected. */
const CHECK_MS = 1_000;
/** A disk that has been idle for this long is probed, which happens at every second check. */
const DISK_IDLE_MS = 1.5 * CHECK_MS;
/** Every node has this file, and does not change it while it runs. */
const PROBED_FILE = 'info.yaml';
/** Evidence counts for at least this many election timeouts, so that it outlasts an election. */
const LIMIT_ELECTIONS = 3;
/** A timer may fire a little early, and a check must still judge the sample that the previous one has asked for. */
const TIMER_SLACK_MS = 10;

interface MonitoredNode extends NodeContext {
  readonly localData: LocalData;
  readonly reads: ReadIndex;
  readonly otherMembers: OtherMembers;
  readonly epochs: { readonly isActive: boolean };
  readonly fullDisk: { report(): void };
  readonly voterReach: { check(): void };
  readonly subscribers: { check(): void };
  readonly succession: { check(isDiskStalled: boolean): Promise<void> };
}

/** Collects the recent evidence of progress that health needs (M31), of this node and its followers. It writes nothing. */
export class HealthMonitor {
  readonly #node: MonitoredNode;
  readonly #disk: WatchedDisk;
  readonly #samples = new CommitSamples();
  #timer: Timer | undefined;
  #diskProbe: Promise<void> | undefined;
  /** When this node, as a spare, last reached the leader. */
  #spareContactAt: number | undefined;
  /** When a check last found a backlog. */
  #backlogAt: number | undefined;
  #isAsking = false;
  #isDiskStalled = false;

  constructor(node: MonitoredNode, disk: WatchedDisk) {
    this.#node = node;
    this.#disk = disk;
  }

  start(): void {
    this.#timer = this.#node.options.clock.after(CHECK_MS, () => {
      this.start();
      this.#reportStall();
      if (!this.#node.stopping) this.#check();
    });
  }

  /** Stops once `closing` has settled. Until then it still reports a stalled disk, for which a shutdown waits. */
  async stopAfter(closing: Promise<void>): Promise<void> {
    await Promise.all([closing, this.#diskProbe]).finally(() => this.#timer?.cancel());
  }

  get isDiskStalled(): boolean {
    return this.#isDiskStalled;
  }

  own(): HealthEvidence {
    const { raft, epochs, localData } = this.#node;
    // A leader has the pages of its own entries, although a long statement may keep the SQL thread from saying so.
    const applied = epochs.isActive ? raft.commit : localData.applied.index;
    const index = Math.min(raft.durability.stored, applied);
    const roundTripAt = later(this.#spareContactAt, this.#samples.newestAt);
    const backlogAgeMs = this.#ageOf(this.#backlogAt);
    return { ...this.#evidence(index, roundTripAt, this.#disk.waitMs()), backlogAgeMs };
  }

  /** Returns what a leader sees of a follower of any release: its answers, and how much of the log it has stored. */
  of({ match, heardAt }: Follower): HealthEvidence {
    return this.#evidence(match, heardAt, 0);
  }

  /** Called on a leader when a majority has confirmed that it still led at the time `at`. */
  leadershipProven(commit: LogIndex, at: number): void {
    if (!this.#hasSampleWithin(CHECK_MS)) this.#samples.add(commit, at);
  }

  /** Called when the leader was heard. A node that has just started or was cut off does not wait for the next check. */
  leaderHeard(): void {
    if (!this.#hasSampleWithin(2 * CHECK_MS)) this.#askLeader();
  }

  spareReachedLeader(): void {
    this.#spareContactAt = this.#node.options.clock.now();
  }

  spareLostLeader(): void {
    this.#spareContactAt = undefined;
  }

  #hasSampleWithin(ms: number): boolean {
    const { newestAt } = this.#samples;
    return newestAt !== undefined && this.#node.options.clock.now() - newestAt < ms;
  }

  #ageOf(at: number | undefined): number | undefined {
    const now = this.#node.options.clock.now();
    return at === undefined ? undefined : Math.max(0, Math.round(now - at));
  }

  #evidence(index: number, roundTripAt: number | undefined, diskWaitMs: number): HealthEvidence {
    const { timers } = this.#node;
    return {
      caughtUpAgeMs: this.#ageOf(this.#samples.completeAt(index)),
      roundTripAgeMs: this.#ageOf(roundTripAt),
      diskWaitMs: Math.round(diskWaitMs),
      limitMs: Math.max(EVIDENCE_LIMIT_MS, Math.round(LIMIT_ELECTIONS * timers.electionTimeoutMs)),
    };
  }

  /**
   * Asks the leader for its commit index, as a read does. Heartbeats would not do: they may have queued for long behind
   * entries, and they do not show that the leader hears this node.
   */
  #askLeader(): void {
    const { raft, options, timers, reads, localData, otherMembers } = this.#node;
    const now = options.clock.now();
    // An answer means nothing unless the leader can also reach this node with its log.
    const isFollowing =
      raft.role === 'follower' && now - raft.leaderHeardAt < timers.electionTimeoutMs;
    if (!isFollowing || this.#isAsking) return;
    if (otherMembers.isC(raft.leader)) {
      // C dqlite has no such request, so its heartbeats have to count.
      const { applied, lag } = localData.staleness();
      this.#samples.add(applied + lag, raft.leaderHeardAt);
    } else if (otherMembers.isKnown(raft.leader)) {
      this.#isAsking = true;
      reads.ask((proof) => {
        this.#isAsking = false;
        if (proof !== undefined) this.#samples.add(proof.index, now);
      });
    }
  }

  #check(): void {
    const { options, succession, voterReach, subscribers, localData, fullDisk } = this.#node;
    this.#checkBacklog();
    this.#askLeader();
    fullDisk.report();
    if (options.clock.now() - this.#disk.syncedAt >= DISK_IDLE_MS) this.#probeDisk();
    succession.check(this.#isDiskStalled).catch((error: unknown) => this.#node.fatal(error));
    if (options.replicaOf === undefined) voterReach.check();
    subscribers.check();
    localData.applied.sweep();
  }

  /**
   * If another voter stops, writes wait until this node has stored its backlog. The age of the data does not show how long
   * that takes, since a burst of one second may need a minute on a slow link. So only a lag that is no longer than an
   * election, or the time between two checks, counts as none. Entries that wait to be applied delay no commit.
   */
  #checkBacklog(): void {
    const { options, timers, raft } = this.#node;
    const now = options.clock.now();
    const allowedMs = Math.max(CHECK_MS, timers.electionTimeoutMs) - TIMER_SLACK_MS;
    if (raft.durability.stored < this.#samples.commitAt(now - allowedMs)) this.#backlogAt = now;
  }

  #reportStall(): void {
    const { options } = this.#node;
    const facts = { health: this.own() };
    const isStalled = conditionOf(facts) === 'disk-stalled';
    if (isStalled && !this.#isDiskStalled) {
      const text = `this node ${conditionText(facts)}: check the device and its connection`;
      options.logger('warn', text, { directory: this.#disk.path });
    } else if (!isStalled && this.#isDiskStalled) options.logger('info', 'the disk works again');
    this.#isDiskStalled = isStalled;
  }

  /** Asks the device for a flush, which hangs if the disk does. */
  #probeDisk(): void {
    const finished = (): void => {
      this.#diskProbe = undefined;
    };
    const failed = (error: unknown): void => {
      // Other errors, such as a lack of file descriptors, say nothing about the disk.
      if (codeOf(error) === 'EIO') this.#node.fatal(diskFailure(error, 'it was probed'));
    };
    this.#diskProbe ??= this.#disk.probe(PROBED_FILE).catch(failed).then(finished);
  }
}

function later(one: number | undefined, other: number | undefined): number | undefined {
  return one === undefined ? other : Math.max(one, other ?? one);
}
