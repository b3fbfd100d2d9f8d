import {
  assert,
  failureOf,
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
import {
  type CommitEnd,
  type LentVersion,
  NO_RESULT,
  type TransactionChanges,
} from '../../../common/wire/index.ts';
import {
  type Fork,
  type LoanWork,
  type MovedTransaction,
  movedChanges,
  type Observed,
  type RequestEnd,
  type SessionState,
  type ShortWork,
} from '../../machine/index.ts';
import type { NodeRequest, RequestFailure } from '../contract.ts';
import * as failures from './failures.ts';
import type { RequestContext } from './request-context.ts';
import { FRESH, READING } from './routing.ts';

const WRITING: SessionState = { ...READING, transaction: 'write' };

/** The answer of a statement that ran on this thread. */
export interface ConsensusAnswer {
  readonly rows: readonly Uint8Array[];
  readonly end: RequestEnd;
}

export type ThreadWork = NodeRequest['work'] | LoanWork;

/** The part of `RequestSession` that a transaction keeps up to date. */
interface TransactionSession {
  readonly isFresh: boolean;
  consensusTransaction: ConsensusTransaction | undefined;
  detachTransaction(): ConsensusTransaction | undefined;
  moved(state: SessionState, isSame: boolean): void;
  giveUp(wasInTransaction: boolean): void;
}

/** A request of a transaction that runs outside the SQL thread, with the means to carry out the protocol's actions. */
export interface TransactionRequest {
  readonly request: NodeRequest;
  /** Fails the request and returns true if the disk is full. The transaction then stays as it is. */
  refusesForFullDisk(): boolean;
  /** Passes an answer to the output gate. */
  answerHere(transaction: ConsensusTransaction, answer: ConsensusAnswer, observed: Observed): void;
  /** Sends `work` to the SQL thread, with the state so far of a transaction that has `begun` elsewhere. */
  handOver(work: ThreadWork, begun?: MovedTransaction, from?: ConsensusTransaction): void;
  /**
   * Proposes the transaction's pages. Returns false if its write lock has been revoked. `lentToClient` is the version
   * on which a client has made the changes; undefined = this thread has made them.
   */
  propose(changes: TransactionChanges, end: CommitEnd, lentToClient?: LentVersion): boolean;
  /** Ends the request without the output gate, so `end` must say nothing about the data. */
  complete(end: RequestEnd): void;
  fail(reason: RequestFailure): void;
}

/** Begins a transaction on the consensus thread if the request is a BEGIN that may run there, or returns false. */
export function beginOnConsensusThread(
  context: RequestContext,
  session: TransactionSession | undefined,
  pending: TransactionRequest,
): boolean {
  const { node, shortReads } = context;
  const { work, database, declaration } = pending.request;
  const { forks } = node.options;
  if (forks === undefined || session?.isFresh !== true) return false;
  if (work.action !== 'statement' || work.borrows === true) return false;
  if (!shortReads.takes('consensus-transaction', work, 'leader')) return false;
  if (!node.isLeader || !node.epochs.isActive || !context.hasHeardMajority()) return false;
  // On the SQL thread it begins after that write, which therefore cannot outdate what it has read.
  if (node.statistics.storing === database) return false;
  if (!forks.mayBegin(database, declaration)) return false;
  new ConsensusTransaction(context, session).begin(pending, work.sql);
  return true;
}

/**
 * A session's open transaction that runs on the consensus thread, since a hop to the SQL thread costs more than most
 * statements. It follows the protocol of `common/paths/borrowed-transaction.ts`. Its first statement fixes the database
 * version that it sees.
 */
export class ConsensusTransaction {
  readonly #context: RequestContext;
  readonly #session: TransactionSession;
  /** The epoch and the term of the leadership in which the transaction has begun. */
  readonly #epoch: number;
  readonly term: Term;
  #state: BorrowState = 'reading';
  #fork: Fork | undefined;
  /** The database version that the transaction's answers have seen. */
  #observed: Observed | undefined;
  /** What the client is told if the transaction is aborted. */
  #abortReason: RequestFailure = failures.TRANSACTION_GIVEN_UP;

  constructor(context: RequestContext, session: TransactionSession) {
    this.#context = context;
    this.#session = session;
    this.#epoch = context.node.epochs.epoch;
    this.term = context.node.epochs.termOf();
  }

  get sessionState(): SessionState {
    return this.#state === 'writing' ? WRITING : READING;
  }

  /** Handles the BEGIN of the transaction. */
  begin(pending: TransactionRequest, sql: string): void {
    if (takesWriteLock(classify(sql))) this.#step(pending, 'needs-lock');
    else this.#answerControl(pending, this);
  }

  /** Handles a request that arrives while the transaction is open on this thread. */
  serve(pending: TransactionRequest): void {
    const { work } = pending.request;
    const end = work.action === 'statement' ? plainEnd(work.sql) : undefined;
    if (end === undefined) {
      const staysHere = this.#context.shortReads.takes('consensus-transaction', work, 'borrowed');
      this.#step(pending, staysHere ? 'statement' : 'declined');
    } else if (this.#state === 'reading') this.#step(pending, 'discard');
    else if (!pending.refusesForFullDisk()) {
      const collected = this.#inFork(() => this.#fork?.leave(end === 'rollback'));
      if (collected === 'lost') this.#step(pending, 'lost');
      else this.#step(pending, endEvent(end, collected), collected);
    }
  }

  /**
   * Called when the SQL thread has lent this transaction the write lock, with the database version `observed`. Aborts
   * and returns false if this thread can no longer read the database, which was deleted or found damaged meanwhile.
   */
  granted(pending: TransactionRequest, lent: LentVersion, observed: Observed): boolean {
    this.#session.consensusTransaction = this;
    this.#state = nextStep(this.#state, 'granted').state;
    this.#fork?.grant(lent);
    this.#fork ??= this.#context.node.options.forks?.write(pending.request.database, lent);
    this.#observed = observed;
    if (this.#fork !== undefined) return true;
    this.#session.moved(this.sessionState, true);
    this.#abort(pending);
    return false;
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
        this.#handOver(pending, { ...work, borrows: true }, begun);
        break;
      // The SQL thread gets the write lock back by running the COMMIT or ROLLBACK itself.
      case 'release':
      case 'move':
        this.#handOver(pending, work, begun);
        break;
      case 'propose':
        this.#propose(pending, must(collected).changes);
        break;
      case 'answer':
        this.end();
        this.#answerControl(pending, undefined);
        break;
      case 'abort':
        this.#abort(pending);
    }
  }

  /** Answers a BEGIN, COMMIT or ROLLBACK. `open` is the session's transaction after it. */
  #answerControl(pending: TransactionRequest, open: this | undefined): void {
    this.#session.consensusTransaction = open;
    this.#session.moved(open?.sessionState ?? FRESH, open === undefined);
    const results = pending.request.format === 'dqlite' ? [] : [NO_RESULT];
    pending.complete({ kind: 'done', results });
  }

  #handOver(pending: TransactionRequest, work: ThreadWork, begun?: MovedTransaction): void {
    // A transaction that asks for the write lock in its BEGIN has no state yet that the SQL thread could continue.
    const hasBegun = this.#session.detachTransaction() !== undefined;
    pending.handOver(work, hasBegun ? begun : undefined, this);
  }

  #abort(pending: TransactionRequest): void {
    this.#session.giveUp(true);
    pending.fail(this.#abortReason);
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
        const answer = this.#context.shortReads.answer(request);
        const isFresh = answer !== undefined && this.#reads(request.database, answer.index);
        return isFresh ? { rows: [], end: answer.end } : 'declined';
      }
      if (classify(work.sql).isDml) return 'needs-lock';
      const { forks } = this.#context.node.options;
      this.#fork = forks?.read(request.database, this.#epoch, request.declaration);
      if (this.#fork === undefined || !this.#reads(request.database, logIndex(this.#fork.index))) {
        this.end();
        return 'declined';
      }
    }
    const answer = this.#fork.answer(work, request.format);
    if (answer === 'declined') this.#context.shortReads.declined(work);
    return answer;
  }

  /**
   * Adopts the version that the SQL thread has published, if it is the leader's newest, since only that one is sure
   * to have all acknowledged writes (M29). It need not be the newest: this thread appends and commits the pages of
   * other transactions before a busy SQL thread has even received them.
   */
  #reads(database: string, index: LogIndex): boolean {
    if (this.#context.node.seals.appendedSince(this.#epoch, database, index)) return false;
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
      // A statement that has met a defect would meet it again.
      if (!error.retryable) this.#abortReason = failureOf(error);
      return 'lost';
    }
  }

  /** Frees the transaction's connection. `isAccepted` = its changes have become the next version of the database. */
  end(isAccepted = false): void {
    this.#fork?.end(isAccepted);
    this.#fork = undefined;
  }
}
