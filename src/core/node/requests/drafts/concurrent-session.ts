import {
  failure,
  failureOf,
  type LockReason,
  type LogIndex,
  logIndex,
  SQLITE,
} from '../../../../common/base/index.ts';
import { isDraftConflict } from '../../../../common/drafts/index.ts';
import { plainEnd } from '../../../../common/paths/index.ts';
import { classify } from '../../../../common/sql/index.ts';
import { NO_RESULT, type TransactionProgress } from '../../../../common/wire/index.ts';
import { errorOf } from '../../../machine/index.ts';
import type {
  AnswerSink,
  NodeRequest,
  NodeSession,
  RequestFailure,
  RunningRequest,
} from '../../contract.ts';
import type { RequestContext } from '../request-context.ts';
import type { RequestSession } from '../request-session.ts';
import { type DraftServices, SqlTransaction } from './sql-transaction.ts';
import { Turn } from './turn.ts';

/**
 * A session that understands the SQL BEGIN CONCURRENT. It passes all other work on to the ordinary session inside it,
 * which also runs the replay.
 */
export class ConcurrentSession implements NodeSession {
  readonly #context: RequestContext;
  readonly #inner: RequestSession;
  readonly #services: DraftServices;
  /** The requests that are not answered or passed on yet. The first one is being served. */
  readonly #turns: Turn[] = [];
  #transaction: SqlTransaction | undefined;
  /** Why the transaction has ended without its client. Everything fails until the client ends it too (M12). */
  #aborted: RequestFailure | undefined;
  /** Whether the SQL thread may have values of last_insert_rowid() and the like for this session. */
  #hasCounters = false;

  constructor(context: RequestContext, inner: RequestSession, services: DraftServices) {
    this.#context = context;
    this.#inner = inner;
    this.#services = services;
  }

  get inTransaction(): boolean {
    return this.#transaction !== undefined || this.#inner.inTransaction;
  }

  get isDraft(): boolean {
    return this.#transaction !== undefined;
  }

  submit(request: NodeRequest, sink: AnswerSink): RunningRequest {
    const isOrdinary = this.#transaction === undefined && this.#aborted === undefined;
    if (isOrdinary && this.#turns.length === 0 && !beginsConcurrent(request)) {
      this.#hasCounters ||= mayChangeCounters(request);
      return this.#inner.submit(request, sink);
    }
    const turn = new Turn(request, sink, () => this.#context.clock.now());
    if (this.#turns.push(turn) === 1) void this.#serveAll();
    return turn;
  }

  async #serveAll(): Promise<void> {
    for (let turn = this.#turns.at(0); turn !== undefined; turn = this.#turns.at(0)) {
      await this.#serve(turn);
      this.#turns.shift();
    }
  }

  async #serve(turn: Turn): Promise<void> {
    const transaction = this.#transaction;
    if (turn.request.work.action === 'describe') turn.passOn(this.#inner);
    else if (this.#aborted !== undefined) this.#whileAborted(turn, this.#aborted);
    else if (transaction !== undefined) await this.#continue(turn, transaction);
    else if (beginsConcurrent(turn.request)) await this.#begin(turn);
    else this.#passOn(turn);
  }

  #passOn(turn: Turn): void {
    this.#hasCounters ||= mayChangeCounters(turn.request);
    turn.passOn(this.#inner);
  }

  /** A draft has neither the settings nor the temporary tables of a session. With those, BEGIN takes the write lock. */
  async #begin(turn: Turn): Promise<void> {
    await this.#inner.whenIdle();
    if (turn.isAbandoned) return;
    if (!this.#inner.isPlain || !this.#context.node.isLeader || turn.request.inTransaction)
      this.#passOn(turn);
    else {
      this.#transaction = new SqlTransaction(
        this.#context,
        this.#services,
        turn.request,
        this.#hasCounters ? this.#inner : undefined,
      );
      controlDone(turn, logIndex(0), true);
    }
  }

  async #continue(turn: Turn, transaction: SqlTransaction): Promise<void> {
    const end = endOf(turn.request);
    try {
      if (end === undefined) {
        const reason = await transaction.run(turn);
        if (reason === undefined) return;
        await this.#replay(turn, transaction, reason);
        this.#passOn(turn);
      } else {
        const commits = end === 'commit' && transaction.script.hasWritten;
        const index = commits ? await this.#replay(turn, transaction) : transaction.index;
        if (!commits) this.#rollBack(transaction);
        controlDone(turn, index, false);
      }
    } catch (error) {
      const reason = failureOf(error);
      if (isDraftConflict(reason)) transaction.script.noteOutcome(true);
      this.#rollBack(transaction);
      if (end === undefined) this.#aborted = abortedBy(reason, this.#context.node.isLeader);
      fail(turn, { ...reason, outcome: reason.outcome ?? 'rolled-back' });
    }
  }

  /** Commits the transaction, or with a `lockReason` lets it go on in the inner session. Returns the log index. */
  async #replay(
    turn: Turn,
    transaction: SqlTransaction,
    lockReason?: LockReason,
  ): Promise<LogIndex> {
    transaction.end();
    this.#hasCounters = true;
    const { result } = await turn.ask(this.#inner, transaction.script.replayWork(lockReason));
    if (result.kind === 'failed') {
      // The answer may have timed out although the inner session has got the write lock.
      if (result.inTransaction) this.#inner.giveUp(true);
      throw errorOf(result.failure);
    }
    transaction.script.noteOutcome(false);
    this.#transaction = undefined;
    return result.index;
  }

  #rollBack(transaction: SqlTransaction): void {
    transaction.end();
    transaction.returnTicket();
    this.#transaction = undefined;
  }

  #whileAborted(turn: Turn, reason: RequestFailure): void {
    const end = endOf(turn.request);
    if (end !== undefined) this.#aborted = undefined;
    if (end === 'rollback') controlDone(turn, logIndex(0), false);
    else fail(turn, reason);
  }

  progress(progress: TransactionProgress): void {
    this.#inner.progress(progress);
  }

  close(): void {
    for (const turn of this.#turns) turn.isAbandoned = true;
    if (this.#transaction !== undefined) this.#rollBack(this.#transaction);
    this.#inner.close();
  }
}

function sqlOf({ work }: NodeRequest): string {
  return work.action === 'statement' || work.action === 'script' ? work.sql : '';
}

function mayChangeCounters({ work }: NodeRequest): boolean {
  return work.action === 'statement' ? !classify(work.sql).isRead : work.action !== 'describe';
}

function beginsConcurrent(request: NodeRequest): boolean {
  const { control } = classify(sqlOf(request));
  return control?.mode === 'concurrent' && control.isAlone;
}

function endOf(request: NodeRequest): 'commit' | 'rollback' | undefined {
  return plainEnd(sqlOf(request));
}

function controlDone(turn: Turn, index: LogIndex, inTransaction: boolean): void {
  const results = turn.request.format === 'dqlite' ? [] : [NO_RESULT];
  turn.end({ kind: 'done', index, results, inTransaction });
}

function fail(turn: Turn, reason: RequestFailure): void {
  turn.end({ kind: 'failed', failure: reason, results: [], inTransaction: false });
}

/** Unless it is a conflict, a retryable TX_ABORTED tells a client that its connection is lost with the leadership. */
function abortedBy(reason: RequestFailure, isLeader: boolean): RequestFailure {
  const isConflict = isDraftConflict(reason);
  return failure('TX_ABORTED', `the transaction was rolled back by the server: ${reason.message}`, {
    rawCode: isConflict ? reason.rawCode : SQLITE.ABORT,
    retryable: isConflict || (reason.retryable && !isLeader),
  });
}
