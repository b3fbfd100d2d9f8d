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
import { QueuedRequest } from './queued-request.ts';
import { type DraftServices, SqlTransaction } from './sql-transaction.ts';

/**
 * A session that understands the SQL BEGIN CONCURRENT. It passes all other work on to the ordinary session inside it,
 * which also runs the replay.
 */
export class ConcurrentSession implements NodeSession {
  readonly #context: RequestContext;
  readonly #inner: RequestSession;
  readonly #services: DraftServices;
  /** The requests that are not answered or passed on yet. The first one is being served. */
  readonly #queue: QueuedRequest[] = [];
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
    if (isOrdinary && this.#queue.length === 0 && !beginsConcurrent(request)) {
      this.#hasCounters ||= mayChangeCounters(request);
      return this.#inner.submit(request, sink);
    }
    const queued = new QueuedRequest(request, sink, () => this.#context.clock.now());
    if (this.#queue.push(queued) === 1) void this.#serveAll();
    return queued;
  }

  async #serveAll(): Promise<void> {
    for (let queued = this.#queue.at(0); queued !== undefined; queued = this.#queue.at(0)) {
      await this.#serve(queued);
      this.#queue.shift();
    }
  }

  async #serve(queued: QueuedRequest): Promise<void> {
    const transaction = this.#transaction;
    if (queued.request.work.action === 'describe') queued.passOn(this.#inner);
    else if (this.#aborted !== undefined) this.#whileAborted(queued, this.#aborted);
    else if (transaction !== undefined) await this.#continue(queued, transaction);
    else if (beginsConcurrent(queued.request)) await this.#begin(queued);
    else this.#passOn(queued);
  }

  #passOn(queued: QueuedRequest): void {
    this.#hasCounters ||= mayChangeCounters(queued.request);
    queued.passOn(this.#inner);
  }

  /** A draft has neither the settings nor the temporary tables of a session. With those, BEGIN takes the write lock. */
  async #begin(queued: QueuedRequest): Promise<void> {
    await this.#inner.whenIdle();
    if (queued.isAbandoned) return;
    if (!this.#inner.isPlain || !this.#context.node.isLeader || queued.request.inTransaction)
      this.#passOn(queued);
    else {
      this.#transaction = new SqlTransaction(
        this.#context,
        this.#services,
        queued.request,
        this.#hasCounters ? this.#inner : undefined,
      );
      controlDone(queued, logIndex(0), true);
    }
  }

  async #continue(queued: QueuedRequest, transaction: SqlTransaction): Promise<void> {
    const end = endOf(queued.request);
    try {
      if (end === undefined) {
        const reason = await transaction.run(queued);
        if (reason === undefined) return;
        await this.#replay(queued, transaction, reason);
        this.#passOn(queued);
      } else {
        const commits = end === 'commit' && transaction.script.hasWritten;
        const index = commits ? await this.#replay(queued, transaction) : transaction.index;
        if (!commits) this.#rollBack(transaction);
        controlDone(queued, index, false);
      }
    } catch (error) {
      const reason = failureOf(error);
      if (isDraftConflict(reason)) transaction.script.noteOutcome(true);
      this.#rollBack(transaction);
      if (end === undefined) this.#aborted = abortedBy(reason, this.#context.node.isLeader);
      fail(queued, { ...reason, outcome: reason.outcome ?? 'rolled-back' });
    }
  }

  /** Commits the transaction, or with a `lockReason` lets it go on in the inner session. Returns the log index. */
  async #replay(
    queued: QueuedRequest,
    transaction: SqlTransaction,
    lockReason?: LockReason,
  ): Promise<LogIndex> {
    transaction.end();
    this.#hasCounters = true;
    const { result } = await queued.ask(this.#inner, transaction.script.replayWork(lockReason));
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

  #whileAborted(queued: QueuedRequest, reason: RequestFailure): void {
    const end = endOf(queued.request);
    if (end !== undefined) this.#aborted = undefined;
    if (end === 'rollback') controlDone(queued, logIndex(0), false);
    else fail(queued, reason);
  }

  progress(progress: TransactionProgress): void {
    this.#inner.progress(progress);
  }

  close(): void {
    for (const queued of this.#queue) queued.isAbandoned = true;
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

function controlDone(queued: QueuedRequest, index: LogIndex, inTransaction: boolean): void {
  const results = queued.request.format === 'dqlite' ? [] : [NO_RESULT];
  queued.end({ kind: 'done', index, results, inTransaction });
}

function fail(queued: QueuedRequest, reason: RequestFailure): void {
  queued.end({ kind: 'failed', failure: reason, results: [], inTransaction: false });
}

/** Unless it is a conflict, a retryable TX_ABORTED tells a client that its connection is lost with the leadership. */
function abortedBy(reason: RequestFailure, isLeader: boolean): RequestFailure {
  const isConflict = isDraftConflict(reason);
  return failure('TX_ABORTED', `the transaction was rolled back by the server: ${reason.message}`, {
    rawCode: isConflict ? reason.rawCode : SQLITE.ABORT,
    retryable: isConflict || (reason.retryable && !isLeader),
  });
}
