import {
  logIndex,
  type NodeId,
  pause,
  type Term,
  type Timer,
  term,
} from '../../../common/base/index.ts';
import type { Proof } from '../../../common/paths/index.ts';
import type { ConfirmRequest, ConfirmResponse, Voter } from '../../../common/wire/index.ts';
import { isAlone } from '../shared-reads/read-quorum.ts';
import { SharedReadState } from '../shared-reads/shared-read-state.ts';
import { OtherVoter } from './other-voter.ts';
import { type ReadStateNode, ReadStateWriter } from './read-state-writer.ts';

/** Length of the promise on which a read lease rests, in ms. A holder that stops answering delays writes this long. */
export const PROMISE_MS = 300;
/** The holder uses this share of the promise, so that the two clocks may each run wrong by a fifth. */
const USED_SHARE = 2 / 3;
/** A lease is renewed when this share of it is over. */
const RENEW_SHARE = 1 / 2;
/** Minimum time between two requests for a lease, in ms. */
const RETRY_MS = 20;
/** A lease is renewed for this long after the last read that asked for it, in ms. */
const KEEP_MS = 1_000;
/** A lease counts as denied once it has been wanted for this long without a grant, in ms. */
const DENIED_MS = 500;

const REFUSAL: ConfirmResponse = { term: term(0), commit: logIndex(0), promiseMs: 0 };

/**
 * The consensus thread's part in reads that one other voter confirms: it answers such questions of other nodes (M25),
 * and keeps this node's read lease for as long as there are reads at the level `lease` (M26).
 */
export class ReadLease {
  readonly #node: ReadStateNode;
  readonly #shared: SharedReadState;
  readonly #writer: ReadStateWriter;
  readonly #voter: OtherVoter;
  #readAt = Number.NEGATIVE_INFINITY;
  /** The time of the next renewal. Set for as long as the lease is wanted. */
  #timer: Timer | undefined;
  /** Until this time, the leader may hold back commits for this node. */
  #awaitedUntil = Number.NEGATIVE_INFINITY;
  #isReleased = false;
  /** The time of the last grant, or since which the lease is wanted if that is later. */
  #waitingSince = 0;
  /** When a lease last counted as denied; undefined = not since the last grant. Only this class changes it. */
  deniedAt: number | undefined;

  constructor(node: ReadStateNode) {
    const { options } = node;
    this.#node = node;
    this.#shared = options.sharedReads ?? new SharedReadState(options.clock);
    this.#writer = new ReadStateWriter(node, this.#shared);
    this.#voter = new OtherVoter(options, this.#shared);
  }

  /** Called after each Raft step, before anything is sent or answered. */
  stepped(): void {
    // No message tells that the application reads. The next step notices it, after a heartbeat interval at the latest.
    if (this.#timer === undefined && this.#shared.takeWanted()) this.#begin();
    this.#writer.update(this.#timer !== undefined);
  }

  /** Called when the software of another member has become known, or this node stops. */
  reset(): void {
    this.#writer.reset();
    this.#writer.update(this.#timer !== undefined);
  }

  /** Returns a proof if this node holds the lease, which it otherwise tries to get. */
  proof(): Proof | undefined {
    this.#shared.wantLease();
    if (this.#timer === undefined) this.stepped();
    const { raft, counters } = this.#node;
    const index = this.#shared.leased()?.index;
    // Asking the leader is quicker than waiting for its notice that the entries are committed, which may never come.
    if (index === undefined || index > raft.commit) return undefined;
    counters.leasedReads++;
    return { term: raft.term, index };
  }

  /** Adds the reads that the application's thread has run under the lease to the node's counters. */
  count(): void {
    this.#node.counters.leasedReads += this.#shared.takeLeasedReads();
  }

  /** Returns the voters of which any one makes a majority with this node, if it leads in this term (M25). */
  followersIn(term: Term): readonly Voter[] {
    const { quorum } = this.#shared.read();
    return quorum?.isLeader && quorum.term === term ? quorum.partners : [];
  }

  /** Answers at once: another voter, somebody who asks in its name (M38), or a replica that wants a lease. */
  answer({ asker, voter, cluster, wantsLease }: ConfirmRequest): ConfirmResponse {
    const { raft, consensus, options } = this.#node;
    if (voter !== raft.id || this.#node.cluster.differs(cluster)) return REFUSAL;
    if (!this.#mayAnswer(asker, wantsLease)) return REFUSAL;
    if (!wantsLease) return { term: raft.term, commit: raft.commit, promiseMs: 0 };
    consensus.step({ kind: 'lease-requested', peer: asker });
    const promiseMs = Math.max(0, Math.floor(raft.promisedUntil(asker) - options.clock.now()));
    return { term: raft.term, commit: raft.commit, promiseMs };
  }

  #mayAnswer(asker: NodeId, wantsLease: boolean): boolean {
    const { quorum } = this.#shared.read();
    if (quorum === undefined || quorum.isReplica) return false;
    if (quorum.partners.some(({ id }) => id === asker)) return true;
    // The word of a leader alone confirms no read, since it may have been deposed (M37).
    if (!wantsLease || this.#node.raft.subscriber(asker) === undefined) return false;
    // A replica's lease rests on this leader's own. Unlike Raft, the shared state notices if the host was suspended.
    this.#shared.wantLease();
    if (this.#timer === undefined) this.stepped();
    return this.#shared.leased() !== undefined;
  }

  /** Gives up the lease for good. Resolves when the leader's promise has ended, so that no write waits for this node. */
  async release(): Promise<void> {
    const { clock } = this.#node.options;
    this.#isReleased = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#writer.update(false);
    const leftMs = this.#awaitedUntil - clock.now();
    if (leftMs > 0) await pause(clock, leftMs);
  }

  stop(): void {
    this.#timer?.cancel();
    this.reset();
    this.#voter.close();
  }

  #begin(): void {
    if (this.#node.stopping || this.#isReleased) return;
    this.#readAt = this.#node.options.clock.now();
    this.#waitingSince = this.#readAt;
    this.#renewAfter(0);
  }

  #renewAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#node.options.clock.after(delayMs, () => this.#renew());
  }

  #renew(): void {
    const { options, consensus } = this.#node;
    const { clock } = options;
    const askedAt = clock.now();
    const askedAtWallMs = clock.wallMs();
    this.count();
    if (this.#shared.takeWanted()) this.#readAt = askedAt;
    if (askedAt - this.#readAt > KEEP_MS) {
      this.#timer = undefined;
      return;
    }
    if (askedAt - this.#waitingSince >= DENIED_MS) this.deniedAt = askedAt;
    const { quorum } = this.#shared.read();
    this.#renewAfter(quorum === undefined || isAlone(quorum) ? KEEP_MS / 4 : RETRY_MS);
    if (quorum?.isLeader === false) this.#awaitedUntil = askedAt + PROMISE_MS;
    this.#voter.ask(quorum, true, (answer) => {
      if (answer === undefined || answer.promiseMs === 0 || this.#timer === undefined) return;
      // The lease counts from the request, since the answer may have been delayed for any time.
      const now = clock.now();
      const overMs = Math.max(now - askedAt, clock.wallMs() - askedAtWallMs);
      const leaseMs = answer.promiseMs * USED_SHARE;
      this.#waitingSince = now;
      this.deniedAt = undefined;
      consensus.step({
        kind: 'lease-granted',
        until: now + leaseMs - overMs,
        commit: answer.commit,
      });
      this.#renewAfter(Math.max(RETRY_MS, leaseMs * RENEW_SHARE - overMs));
    });
  }
}
