import {
  assert,
  type Entry,
  type LogIndex,
  type NodeId,
  type Random,
  type Term,
} from '../../common/base/index.ts';
import { decodeConfiguration, type RequestVote } from '../../common/cluster/index.ts';
import { ConfigurationHistory } from './configuration-history.ts';
import type {
  Envelope,
  Follower,
  Peer,
  PersistOperation,
  PlainMessage,
  RaftEffect,
  RaftOutput,
  RaftRole,
  RaftStart,
  SnapshotInfo,
  VoteRestriction,
} from './contract.ts';
import { Durability } from './durability.ts';
import type { Leadership } from './leader-state.ts';
import { LogTail } from './log-tail.ts';
import { roundsBefore } from './nonce.ts';

export interface Candidacy {
  readonly phase: 'pre-vote' | 'vote';
  /** True if the leader ordered this election (TimeoutNow). Voters then vote even though they know a leader. */
  readonly disrupt: boolean;
  readonly granted: Set<NodeId>;
  /** Voters that have answered the pre-vote of this candidacy. */
  readonly answeredPreVote: Set<NodeId>;
}

export interface Transfer {
  readonly target: NodeId;
  readonly tag: number;
  readonly term: Term;
  readonly deadline: number;
  timeoutNowSent: boolean;
}

/** A read lease that the leader has granted to this follower. It ends early with its term or configuration (M26). */
export interface FollowerLease {
  readonly until: number;
  readonly term: Term;
  readonly configurationIndex: LogIndex;
  /** The leader's commit index when it granted the lease. These entries did not wait for this node. */
  readonly commit: LogIndex;
}

/** A vote request that is answered at time `at`, when the read leases that this node has granted have ended (R12). */
export interface DeferredVote {
  readonly from: Peer;
  readonly request: RequestVote;
  readonly at: number;
}

const NONE: readonly never[] = [];
export const NOBODY: Peer = { id: 0n, address: '' };
/** Payload of a leader's no-op (barrier) entry when it carries no cluster name: 8 zero bytes, as C nodes write. */
export const PLAIN_BARRIER: Uint8Array = new Uint8Array(8);
/** When the leader seems dead, the election timeout is shortened, but to no less than this many heartbeat intervals. */
const SHORT_TIMEOUT_HEARTBEATS = 2;
/** A shortened election timeout lasts at least this many leader leases, to allow for clocks with different rates. */
const SHORT_TIMEOUT_LEASES = 2;
/** Maximum factor by which election timeouts grow while elections fail. */
const BACKOFF_MAX = 8;
const NO_RESTRICTION: VoteRestriction = {
  term: 0 as Term,
  lastTerm: 0 as Term,
  lastIndex: 0 as LogIndex,
};

/** The Raft state of one node, and the basic operations on it. The protocol's rules are in the neighbouring modules. */
export class RaftState {
  readonly id: NodeId;
  readonly address: string;
  readonly electionTimeoutMs: number;
  readonly heartbeatMs: number;
  readonly leaseMs: number;
  readonly promiseMs: number;
  readonly tailBytes: number;
  readonly #recentBytes: number;
  quarantined: boolean;
  isHeld: boolean;
  restriction: VoteRestriction;
  readonly random: Random;

  now: number;
  role: RaftRole = 'follower';
  term: Term;
  vote: NodeId;
  /** Leader of this term; 0n = unknown. */
  leader: NodeId = 0n;
  leaderAddress = '';
  leaderHeardAt = Number.NEGATIVE_INFINITY;
  /** How long the leader counts as alive after it was last heard. */
  leaderAliveMs: number;

  readonly log: LogTail;
  readonly configurations: ConfigurationHistory;
  readonly durability: Durability;
  snapshot: SnapshotInfo | undefined;
  commit = 0 as LogIndex;

  readonly #startTerm: Term;
  /** Time from which the election timeout is counted. */
  electionTimerStart: number;
  randomizedTimeoutMs: number;
  /** Shorter election timeout for when the leader is probably dead. Longer than any remaining lease (M7). */
  readonly shortTimeoutMs: number;
  /** No vote is granted before this time: another node may hold a lease that this one backed before restarting (M7). */
  readonly noVoteUntil: number;
  /**
   * The followers to which this node has granted read leases, and when its promise to each ends. A promise outlives the
   * leadership, and the holder's restart or removal.
   */
  readonly leaseHolders = new Map<NodeId, number>();
  /** When the last of the promises to replicas ends (R14). */
  replicasPromisedUntil = Number.NEGATIVE_INFINITY;
  followerLease: FollowerLease | undefined;
  deferredVote: DeferredVote | undefined;

  /** Payload of the no-op entry with which this node begins a term as leader. Set by the `barrier` event. */
  barrier: Uint8Array = PLAIN_BARRIER;
  candidacy: Candidacy | undefined;
  leadership: Leadership | undefined;
  transfer: Transfer | undefined;
  /** The snapshot that is being received, and the leader that sends it. A repair replaces only the databases. */
  installation:
    | { readonly from: Peer; readonly snapshot: SnapshotInfo; readonly isRepair: boolean }
    | undefined;
  /** The committed entry that the state machine cannot apply, until a snapshot has taken it past that entry (M33). */
  divergedAt: LogIndex | undefined;

  /** On a follower: up to this index the log is known to equal the leader's. */
  verified = 0 as LogIndex;
  /** On a follower: highest commit index received from the leader of this term. */
  leaderCommit = 0 as LogIndex;
  /** Number of the newest leadership check. Never reset, so an answer from an old term cannot match a new check. */
  roundsSent: number;
  /** After a failed disk write, the earliest time at which the next write is attempted. */
  persistRetryAt = Number.NEGATIVE_INFINITY;
  /** When this node last gave leadership away because it could not write. */
  abdicatedAt = Number.NEGATIVE_INFINITY;
  failure: string | undefined;

  #send: Envelope[] = [];
  #sendAfter: Envelope[] = [];
  #effects: RaftEffect[] = [];

  constructor(start: RaftStart) {
    assert(start.id !== 0n, 'a node id must not be 0');
    assert(
      start.electionTimeoutMs > start.heartbeatMs && start.heartbeatMs > 0,
      'the heartbeat interval must be positive and shorter than the election timeout',
    );
    assert(
      start.electionTimeoutMs > start.leaseMs,
      'the leader lease must be shorter than the election timeout',
    );
    this.id = start.id;
    this.address = start.address;
    this.electionTimeoutMs = start.electionTimeoutMs;
    this.heartbeatMs = start.heartbeatMs;
    this.leaseMs = start.leaseMs;
    this.promiseMs = start.promiseMs ?? 0;
    this.tailBytes = start.tailBytes;
    this.#recentBytes = start.tailBytes / 256;
    this.quarantined = start.quarantined;
    this.isHeld = start.isHeld ?? false;
    this.random = start.random;
    this.now = start.now;
    this.term = start.term;
    this.#startTerm = start.term;
    this.roundsSent = roundsBefore(start.term);
    this.vote = start.vote;
    this.snapshot = start.snapshot;
    const snapshotIndex = start.snapshot?.index ?? (0 as LogIndex);
    const snapshotTerm = start.snapshot?.term ?? (0 as Term);
    const { firstIndex, entries, readFrom = firstIndex } = start;
    this.log = new LogTail(firstIndex, entries, snapshotIndex, snapshotTerm, readFrom);
    assert(
      this.log.lastTerm <= this.term,
      "the log has an entry with a term above the node's current term",
    );
    const state = start.state ?? start.snapshot;
    this.commit = state?.index ?? (0 as LogIndex);
    this.durability = new Durability(this.log.lastIndex);
    this.configurations = this.#loadConfigurations(state);
    this.leaderAliveMs = start.electionTimeoutMs;
    this.shortTimeoutMs = Math.min(
      start.electionTimeoutMs,
      Math.max(SHORT_TIMEOUT_HEARTBEATS * start.heartbeatMs, SHORT_TIMEOUT_LEASES * start.leaseMs),
    );
    const mayHaveAnswered = this.log.lastIndex > 0 && !this.isOnlyVoter;
    // The last process may have run with other timers, so wait for the longest promise that it can have made.
    const noVoteMs = mayHaveAnswered ? Math.max(this.shortTimeoutMs, this.promiseMs) : 0;
    this.noVoteUntil = start.now + noVoteMs;
    // The first timeout is short, since all members may have started at once. If a leader is alive, it reaches this
    // node before the timeout, or the other nodes refuse the vote.
    this.electionTimerStart = start.now;
    this.randomizedTimeoutMs =
      Math.max(this.shortTimeoutMs, noVoteMs) + this.shortTimeoutMs * this.random.float();
    this.restriction = start.restriction ?? NO_RESTRICTION;
    this.forfeitVote(this.restriction.term);
  }

  /** Uses up this node's vote in `term` on itself, since it may have voted for another and lost the record of it. */
  forfeitVote(term: Term): void {
    if (term > this.term || (term === this.term && term > 0 && this.vote === 0n)) {
      this.setTerm(term, this.id);
    }
  }

  /** Whether a log with this last entry contains all that this node acknowledged before it lost data (M19). */
  meetsRestriction(lastTerm: Term, lastIndex: LogIndex): boolean {
    const { restriction } = this;
    return lastTerm === restriction.lastTerm
      ? lastIndex >= restriction.lastIndex
      : lastTerm > restriction.lastTerm;
  }

  #loadConfigurations(state: SnapshotInfo | undefined): ConfigurationHistory {
    const history = new ConfigurationHistory(
      state?.configurationIndex ?? (0 as LogIndex),
      state?.configuration ?? { members: [] },
    );
    const from = Math.max(this.log.firstIndex, this.commit + 1);
    const entries = this.log.known(from as LogIndex, this.log.lastIndex);
    for (const [i, { type, data }] of entries.entries()) {
      if (type === 'configuration') {
        history.append((from + i) as LogIndex, decodeConfiguration(data));
      }
    }
    return history;
  }

  isAlive({ heardAt }: Follower): boolean {
    return heardAt !== undefined && this.now - heardAt <= this.electionTimeoutMs;
  }

  get isVoter(): boolean {
    return this.configurations.isVoter(this.id);
  }

  get isOnlyVoter(): boolean {
    return this.configurations.isOnlyVoter(this.id);
  }

  /**
   * The current election timeout, which is also how long a leader may go without a majority. It doubles with each term
   * that commits nothing, so slow nodes can elect a leader. Failed pre-votes start no term, so they do not increase it.
   */
  get backedOffTimeoutMs(): number {
    // Count failed terms from the last term that committed an entry, or from the term at startup if that is later.
    const lastWorkingTerm = Math.max(this.#startTerm, this.log.termOf(this.commit) ?? 0);
    const factor = 2 ** Math.max(0, this.term - lastWorkingTerm - 1);
    return this.electionTimeoutMs * Math.min(BACKOFF_MAX, factor);
  }

  #drawElectionTimeout(): number {
    return this.backedOffTimeoutMs * (1 + this.random.float());
  }

  randomizeElectionTimer(): void {
    this.electionTimerStart = this.now;
    this.randomizedTimeoutMs = this.#drawElectionTimeout();
  }

  /** Restarts the election timeout at full length, because there is a leader or another node may become one. */
  resetElectionTimer(): void {
    this.electionTimerStart = this.now;
    this.leaderAliveMs = this.electionTimeoutMs;
    const { randomizedTimeoutMs, electionTimeoutMs, backedOffTimeoutMs } = this;
    const isFull =
      randomizedTimeoutMs >= electionTimeoutMs && randomizedTimeoutMs <= 2 * backedOffTimeoutMs;
    if (!isFull) this.randomizedTimeoutMs = this.#drawElectionTimeout();
  }

  /** Shortens the election timeout. Hearing from a leader or granting a vote restores its full length. */
  shortenElectionTimeout(): void {
    const from = Math.max(this.now, this.leaderHeardAt + this.leaderAliveMs, this.noVoteUntil);
    const timeout = from - this.electionTimerStart + this.random.float() * this.shortTimeoutMs;
    this.randomizedTimeoutMs = Math.min(this.randomizedTimeoutMs, timeout);
  }

  effect(effect: RaftEffect): void {
    this.#effects.push(effect);
  }

  /** Stops this node for good, because the cluster or this code has broken an invariant. */
  fail(message: string): void {
    if (this.failure !== undefined) return;
    this.failure = message;
    this.effect({ kind: 'fatal', message });
  }

  /** Sends a message that need not wait for any disk write. */
  post({ id: to, address }: Peer, message: PlainMessage): void {
    this.#send.push({ to, address, message });
  }

  /** Sends an answer, which must not leave before the term and the vote are durable. */
  answer({ id: to, address }: Peer, message: PlainMessage): void {
    const queue = this.durability.metadataDurable ? this.#send : this.#sendAfter;
    queue.push({ to, address, message });
  }

  /** Enters a term, or records the one vote in it, so that the term has at most one leader (R1). */
  setTerm(term: Term, vote: NodeId): void {
    assert(term > this.term || (term === this.term && (this.vote === 0n || this.vote === vote)));
    if (term > this.term) {
      this.verified = 0 as LogIndex;
      this.leaderCommit = 0 as LogIndex;
    }
    this.term = term;
    this.vote = vote;
    this.durability.metadataDirty = true;
  }

  setLeader({ id, address }: Peer): void {
    if (this.leader === id && this.leaderAddress === address) return;
    this.leader = id;
    this.leaderAddress = address;
    this.effect({ kind: 'leader', id, address });
  }

  /** Appends an entry in memory. Its disk write is issued at the end of the step. */
  append(entry: Entry): LogIndex {
    const index = this.log.append(entry);
    if (entry.type === 'configuration') {
      this.configurations.append(index, decodeConfiguration(entry.data));
      this.emitConfiguration();
    }
    return index;
  }

  /** Truncates the log in memory from index `from` on, which must be above the commit index (R2). */
  truncate(from: LogIndex): void {
    assert(
      from > this.commit,
      () => `cannot truncate the log from entry ${from}: the commit index is ${this.commit}`,
    );
    assert(this.role !== 'leader', 'a leader must not truncate its log');
    this.log.truncate(from);
    this.durability.truncate(from);
    if (this.configurations.truncate(from)) this.emitConfiguration();
  }

  emitConfiguration(): void {
    const { current: configuration, index, committed } = this.configurations;
    this.effect({ kind: 'configuration', configuration, index, committed });
  }

  /** Marks everything up to `index` as committed. A follower must have stored it (R6). */
  commitTo(index: LogIndex): void {
    assert(
      index >= this.commit && index <= this.log.lastIndex,
      () => `the commit index ${index} is below the previous one or beyond the end of the log`,
    );
    if (index === this.commit) return;
    const first = (this.commit + 1) as LogIndex;
    this.commit = index;
    this.effect({ kind: 'commit', first, entries: this.log.known(first, index) });
    if (!this.configurations.committed && this.configurations.commit(index)) {
      this.emitConfiguration();
    }
  }

  /** Adds this step's disk writes to `operations`. Returns the id (ticket) of that batch, or 0 if it is empty. */
  #issueWrites(operations: PersistOperation[]): number {
    const { durability, log } = this;
    // Append no entries while a snapshot is being installed, because the log on disk is about to be replaced.
    const appends = log.lastIndex > durability.issued && this.installation === undefined;
    // Write term and vote only if they changed, not for each answer that waits for them. Otherwise heartbeats would
    // queue writes faster than a slow disk finishes them, and no answer would ever be sent.
    const metadata = durability.metadataDirty;
    if (metadata) operations.push({ kind: 'metadata', term: this.term, vote: this.vote });
    if (appends) {
      const first = (durability.issued + 1) as LogIndex;
      const from = durability.truncateFrom;
      if (from !== undefined) operations.push({ kind: 'truncate', from });
      operations.push({ kind: 'append', first, entries: log.slice(first, log.lastIndex) });
    }
    if (operations.length === 0) return 0;
    return durability.issue(appends ? log.lastIndex : 0, metadata);
  }

  /**
   * Frees the data of committed entries, which only lagging followers need and which can be reread from disk. If no
   * follower lags, only a small amount is kept, for use after the next election. With more, the buffers of short
   * entries would outlive V8's young generation, and every few megabytes of log would cause a full collection.
   */
  #evictEntries(): void {
    const index = Math.min(this.commit, this.durability.stored);
    let everywhere = index;
    for (const { match } of this.leadership?.followers ?? NONE) {
      everywhere = Math.min(everywhere, match);
    }
    this.log.evict(this.#recentBytes, everywhere);
    this.log.evict(this.tailBytes, index);
  }

  /** Ends a step and returns what the caller must do. Answers wait until their term and vote are durable (R4). */
  takeOutput(nextTick: number): RaftOutput {
    if (this.log.bytes > this.#recentBytes) this.#evictEntries();
    let persist: readonly PersistOperation[] = NONE;
    let ticket = 0;
    if (this.failure !== undefined) {
      this.#send = [];
      this.#sendAfter = [];
    } else if (this.persistRetryAt > this.now) {
      this.#sendAfter = [];
    } else if (this.durability.metadataDirty || this.log.lastIndex > this.durability.issued) {
      const operations: PersistOperation[] = [];
      ticket = this.#issueWrites(operations);
      if (ticket > 0) persist = operations;
    }
    const [send, sendAfter, effects] = [this.#send, this.#sendAfter, this.#effects];
    this.#send = [];
    this.#sendAfter = [];
    this.#effects = [];
    return { send, persist, ticket, sendAfter, effects, nextTick };
  }
}
