import {
  assert,
  type LogIndex,
  logIndex,
  must,
  QuorateError,
  type Term,
} from '../../../common/base/index.ts';
import {
  type BorrowEvent,
  type BorrowState,
  type CollectedChanges,
  endEvent,
  nextStep,
  plainEnd,
  takesWriteLock,
} from '../../../common/paths/index.ts';
import { classify } from '../../../common/sql/index.ts';
import type { CommitEnd, LentVersion, TransactionChanges } from '../../../common/wire/index.ts';
import {
  type Fork,
  type Forks,
  type MovedTransaction,
  movedChanges,
  type Observed,
  type RequestEnd,
  type SessionState,
  type ShortWork,
  type Work,
} from '../../machine/index.ts';
import type { NodeRequest } from '../contract.ts';
import type { SealTracker } from './seal-tracker.ts';
import type { ShortReads } from './short-reads.ts';

const READING: SessionState = { transaction: 'read', aborted: false, ownConnection: false };
const WRITING: SessionState = { ...READING, transaction: 'write' };

/** The answer of a statement that ran on this thread. */
export interface ConsensusAnswer {
  readonly rows: readonly Uint8Array[];
  readonly end: RequestEnd;
}

/** The parts of the node that a transaction uses. */
export interface TransactionHost {
  readonly forks: Pick<Forks, 'read' | 'write'>;
  readonly shortReads: ShortReads;
  readonly seals: Pick<SealTracker, 'appendedSince'>;
}

/** A request of the transaction, with the means to carry out the protocol's actions on the consensus thread. */
export interface TransactionRequest {
  readonly request: NodeRequest;
  /** Fails the request and returns true if the disk is full. The transaction then stays as it is. */
  refusesForFullDisk(): boolean;
  /** Passes an answer to the output gate. */
  answerHere(transaction: ConsensusTransaction, answer: ConsensusAnswer, observed: Observed): void;
  /** Completes a BEGIN, COMMIT or ROLLBACK. `transaction` is undefined if it has ended. */
  controlStatementDone(transaction: ConsensusTransaction | undefined): void;
  /** Sends the request to the SQL thread, with the transaction's state so far, and optionally other `work`. */
  handOver(
    transaction: ConsensusTransaction,
    begun: MovedTransaction | undefined,
    work?: Work,
  ): void;
  /** Proposes the transaction's pages. Returns false if its write lock has been revoked. */
  propose(changes: TransactionChanges, end: CommitEnd): boolean;
  /** Fails the request, and ends the session's transaction. */
  abort(): void;
}

/**
 * A session's open transaction that runs on the consensus thread, since a hop to the SQL thread costs more than most
 * statements. It follows the protocol of `common/paths/borrowed-transaction.ts`. Its first statement fixes the database
 * version that it sees.
 */
export class ConsensusTransaction {
  readonly #host: TransactionHost;
  readonly #epoch: number;
  readonly term: Term;
  #state: BorrowState = 'reading';
  #fork: Fork | undefined;
  /** The database version that the transaction's answers have seen. */
  #observed: Observed | undefined;

  /** `epoch` and `term` are those of the leadership in which the transaction begins. */
  constructor(host: TransactionHost, epoch: number, term: Term) {
    this.#host = host;
    this.#epoch = epoch;
    this.term = term;
  }

  get sessionState(): SessionState {
    return this.#state === 'writing' ? WRITING : READING;
  }

  /** Handles the BEGIN of the transaction. */
  begin(pending: TransactionRequest, sql: string): void {
    if (takesWriteLock(classify(sql))) this.#step(pending, 'needs-lock');
    else pending.controlStatementDone(this);
  }

  /** Handles a request that arrives while the transaction is open on this thread. */
  serve(pending: TransactionRequest): void {
    const { work } = pending.request;
    const end = work.action === 'statement' ? plainEnd(work.sql) : undefined;
    if (end === undefined) {
      const staysHere = this.#host.shortReads.takes('consensus-transaction', work, 'borrowed');
      this.#step(pending, staysHere ? 'statement' : 'declined');
    } else if (this.#state === 'reading') this.#step(pending, 'discard');
    else if (!pending.refusesForFullDisk()) {
      const collected = this.#inFork(() => this.#fork?.leave(end === 'rollback'));
      if (collected === 'lost') this.#step(pending, 'lost');
      else this.#step(pending, endEvent(end, collected), collected);
    }
  }

  /**
   * Called when the SQL thread has lent this transaction the write lock, with the database version `observed`. Returns
   * false if this thread can no longer read the database, which was deleted or found damaged meanwhile.
   */
  granted(database: string, lent: LentVersion, observed: Observed): boolean {
    this.#state = nextStep(this.#state, 'granted').state;
    this.#fork?.grant(lent);
    this.#fork ??= this.#host.forks.write(database, lent);
    this.#observed = observed;
    return this.#fork !== undefined;
  }

  #step(pending: TransactionRequest, event: BorrowEvent, collected?: CollectedChanges): void {
    const { action, state } = nextStep(this.#state, event);
    const needsSqlThread = action === 'borrow' || action === 'move' || action === 'release';
    if (needsSqlThread && pending.refusesForFullDisk()) return;
    const begun = needsSqlThread ? this.#begun(collected) : undefined;
    if (begun === 'lost') {
      this.#step(pending, 'lost');
      return;
    }
    this.#state = state;
    const { work } = pending.request;
    switch (action) {
      case 'run':
        this.#run(pending);
        break;
      case 'borrow':
        assert(work.action === 'statement', 'only a statement can ask for the write lock');
        pending.handOver(this, begun, { ...work, borrows: true });
        break;
      // The SQL thread gets the write lock back by running the COMMIT or ROLLBACK itself.
      case 'release':
      case 'move':
        pending.handOver(this, begun);
        break;
      case 'propose':
        this.#propose(pending, must(collected).changes);
        break;
      case 'answer':
        this.end();
        pending.controlStatementDone(undefined);
        break;
      case 'abort':
        pending.abort();
    }
  }

  #run(pending: TransactionRequest): void {
    const { request } = pending;
    const { work } = request;
    assert(
      work.action === 'statement' || work.action === 'describe',
      'this kind of request cannot run on the consensus thread',
    );
    const answer = this.#inFork(() => this.#answer(request, work));
    if (typeof answer === 'string') this.#step(pending, answer);
    else pending.answerHere(this, answer, must(this.#observed));
  }

  #answer(request: NodeRequest, work: ShortWork): ConsensusAnswer | 'declined' | 'needs-lock' {
    if (this.#fork === undefined) {
      if (work.action === 'describe') {
        // Describing only compiles the statement, so the transaction need not pin a database version yet.
        const answer = this.#host.shortReads.answer(request);
        const isFresh = answer !== undefined && this.#reads(request.database, answer.index);
        return isFresh ? { rows: [], end: answer.end } : 'declined';
      }
      if (classify(work.sql).isDml) return 'needs-lock';
      this.#fork = this.#host.forks.read(request.database, this.#epoch, request.declaration);
      if (this.#fork === undefined || !this.#reads(request.database, logIndex(this.#fork.index))) {
        this.end();
        return 'declined';
      }
    }
    const answer = this.#fork.answer(work, request.format);
    if (answer === 'declined') this.#host.shortReads.declined(work);
    return answer;
  }

  /**
   * Adopts the version that the SQL thread has published, if it is the leader's newest (M29). It need not be: this
   * thread appends and commits the pages of other transactions before a busy SQL thread has even received them.
   */
  #reads(database: string, index: LogIndex): boolean {
    if (this.#host.seals.appendedSince(this.#epoch, database, index)) return false;
    this.#observed = { kind: 'published', index };
    return true;
  }

  #propose(pending: TransactionRequest, changes: TransactionChanges): void {
    // Treat the changes as final before Raft commits them: only lost leadership undoes them, and it resets SQLite.
    const isAccepted = pending.propose(changes, 'commit');
    this.#state = nextStep(this.#state, isAccepted ? 'accepted' : 'lost').state;
    this.end(isAccepted);
  }

  /** State from which the SQL thread can continue the transaction; undefined = its write lock has been revoked. */
  #begun(collected: CollectedChanges | undefined): MovedTransaction | 'lost' | undefined {
    if (collected !== undefined) return movedChanges(collected.changes);
    return this.#inFork(() => (this.#fork === undefined ? 0 : this.#fork.begun));
  }

  /** Calls the fork, which throws a QuorateError only if SQLite has rolled the transaction back. */
  #inFork<T>(call: () => T): T | 'lost' {
    try {
      return call();
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      return 'lost';
    }
  }

  /** Frees the transaction's connection. `isAccepted` = its changes have become the next version of the database. */
  end(isAccepted = false): void {
    this.#fork?.end(isAccepted);
    this.#fork = undefined;
  }
}
