import { type LogIndex, logIndex, type Timer } from '../../../common/base/index.ts';
import { covers, NO_TERM, type Proof, type VersionRead } from '../../../common/paths/index.ts';
import { LATE_MS, type LinkPlatform, type VoterCallback } from '../../../common/voters/index.ts';
import type { ShortRead } from '../../machine/index.ts';
import type { ReadQuestion } from '../contract.ts';
import type { ReadIndexCallback } from '../read-rounds.ts';
import { isAlone } from '../shared-reads/read-quorum.ts';
import type { SharedReadState } from '../shared-reads/shared-read-state.ts';
import { OtherVoter } from './other-voter.ts';
import { TwoVoters } from './two-voters.ts';

/**
 * An only voter confirms no read by itself once its consensus thread has stood still for this long, in ms. That thread
 * renews the claim on the data directory, which another host may take over after a longer silence (M39).
 */
const HUNG_MS = 1_000;

export interface ApplicationReadsOptions extends LinkPlatform {
  readonly shared: SharedReadState;
  /** Returns the index up to which all log entries are visible to readers. */
  applied(): LogIndex;
  /** Passes a question to the consensus thread (`Node.confirm`). */
  ask(question: ReadQuestion, done: ReadIndexCallback): void;
}

/** Reads that wait for another voter's answer. */
interface Waiting {
  readonly askedAt: number;
  /** Has the consensus thread confirm the reads as well. Only the first call has an effect. */
  fallBack(): void;
}

/**
 * Confirms the reads of an application on its own thread: by the node's read lease, or by asking as many voters as it
 * lacks for a majority. The consensus thread does it whenever neither is possible, or a voter is late.
 */
export class ApplicationReads {
  readonly #options: ApplicationReadsOptions;
  readonly #voter: OtherVoter;
  readonly #twoVoters: TwoVoters;
  readonly #waiting = new Set<Waiting>();
  /** One timer serves all waiting reads, since most are answered in less time than it takes to set and cancel one. */
  #timer: Timer | undefined;

  constructor(options: ApplicationReadsOptions) {
    this.#options = options;
    this.#voter = new OtherVoter(options, options.shared);
    this.#twoVoters = new TwoVoters(options);
  }

  leased<T>(database: string, read: () => ShortRead<T> | undefined): LeasedRead<T> {
    return readUnderLease(this.#options.shared, this.#options.applied, database, read);
  }

  /** Calls `done` with a read index that a majority has confirmed (M25, M38), once it is applied here; undefined = none. */
  confirm(level: 'linearizable' | 'lease', done: ReadIndexCallback): void {
    const { shared, clock, ask } = this.#options;
    const leased = level === 'lease' ? this.#leasedIndex() : undefined;
    if (leased !== undefined) {
      done(leased);
      return;
    }
    // A leader's commit index is read now: later entries need not be seen, so the reads need not wait for them.
    const { quorum, index: ownCommit } = shared.read();
    // A read at the level `lease` still asks for a round, which gives the following ones a lease.
    if (quorum && isAlone(quorum) && level === 'linearizable' && shared.hasStepped(HUNG_MS)) {
      this.#whenApplied({ term: quorum.term, index: ownCommit }, done);
      return;
    }
    let isDone = false;
    const finish: ReadIndexCallback = (index) => {
      if (isDone) return;
      isDone = true;
      done(index);
    };
    const waiting: Waiting = {
      askedAt: clock.now(),
      fallBack: () => {
        if (this.#waiting.delete(waiting)) ask(level, finish);
      },
    };
    this.#waiting.add(waiting);
    const answered: VoterCallback = (answer) => {
      if (answer === undefined || quorum === undefined) waiting.fallBack();
      else if (!isDone) {
        this.#waiting.delete(waiting);
        const index = quorum.isLeader ? ownCommit : answer.commit;
        this.#whenApplied({ term: quorum.term, index }, finish);
      }
    };
    const isAsked = quorum?.isReplica
      ? this.#twoVoters.ask(quorum, answered)
      : this.#voter.ask(quorum, false, answered);
    if (isAsked) this.#timer ??= clock.after(LATE_MS, this.#onTimer);
    else waiting.fallBack();
  }

  #whenApplied(proof: Proof, done: ReadIndexCallback): void {
    const { applied, ask } = this.#options;
    const { index } = proof;
    if (covers(proof, replicaAt(applied()))) done(index);
    else
      ask({ ...proof, voters: [] }, (reached) => done(reached === undefined ? undefined : index));
  }

  /** Returns the index that reads under the node's lease must see, if there is a lease and that index is applied (M26). */
  #leasedIndex(): LogIndex | undefined {
    const { shared, applied } = this.#options;
    shared.wantLease();
    const index = shared.leased()?.index;
    return index !== undefined && index <= applied() ? index : undefined;
  }

  close(): void {
    this.#timer?.cancel();
    this.#voter.close();
    this.#twoVoters.close();
  }

  readonly #onTimer = (): void => {
    const { clock } = this.#options;
    this.#timer = undefined;
    for (const { askedAt, fallBack } of this.#waiting) {
      const leftMs = askedAt + LATE_MS - clock.now();
      if (leftMs < 1) fallBack();
      else this.#timer ??= clock.after(leftMs, this.#onTimer);
    }
  };
}

type LeasedRead<T> = Omit<ShortRead<T>, 'version'> | undefined | 'unconfirmed';

/**
 * Runs a query under the node's read lease, without any message (M26). Returns 'unconfirmed' if there is no lease, or
 * if an entry that is not applied yet might change the result.
 */
export function readUnderLease<T>(
  shared: SharedReadState,
  appliedIndex: () => LogIndex,
  database: string,
  read: () => ShortRead<T> | undefined,
): LeasedRead<T> {
  shared.wantLease();
  const lease = shared.leased();
  if (lease === undefined) return 'unconfirmed';
  const applied = appliedIndex();
  const answer = read();
  if (answer === undefined) return undefined;
  const seen = logIndex(Math.max(applied, answer.index));
  if (!covers({ term: NO_TERM, index: lease.index }, replicaAt(seen))) {
    // The query gives the same result after entries that change none of the pages on which it depends.
    const pages = answer.version.pagesRead();
    if (pages === undefined || shared.isChanged(lease, seen, database, pages)) return 'unconfirmed';
  }
  shared.countLeasedRead();
  return { index: seen, taken: answer.taken };
}

/** The application's thread reads the replica, also on the leader, where that may lag behind the commit index. */
function replicaAt(index: LogIndex): VersionRead {
  return { term: NO_TERM, index };
}
