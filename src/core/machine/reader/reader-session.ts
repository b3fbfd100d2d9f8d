import { failure, type Limits, limitNamed, SQLITE } from '../../../common/base/index.ts';
import type { Draft } from '../fork/drafts.ts';
import type { RequestFailure, SessionState, Submit } from '../messages.ts';
import type { Expiry } from '../statement/expiry.ts';
import { TOO_LONG } from '../statement/failure.ts';
import type { SqlJob } from '../statement/sql-job.ts';
import { SqlSession } from '../statement/sql-session.ts';
import type { PooledConnection } from './pool.ts';

/** A client session that is served by a reader, and so can only run queries. */
export class ReaderSession extends SqlSession {
  pooled: PooledConnection | undefined;
  /** Set in the session of a concurrent transaction, which has no other requests. */
  draft: Draft | undefined;
  current: ReaderJob | undefined;
  aborted: RequestFailure | undefined;

  get state(): SessionState {
    return {
      transaction: this.inTransaction ? 'read' : 'none',
      aborted: this.aborted !== undefined,
      ownConnection: false,
    };
  }

  /** Starts a transaction and its time limits. `aborting` creates a timer that aborts it with the given failure. */
  begin(submit: Submit, limits: Limits, aborting: (reason: RequestFailure) => Expiry): void {
    const timer = (code: string, why: string, rawCode: number): Expiry =>
      aborting(failure(code, `the transaction was rolled back: ${why}`, { rawCode }));
    this.inTransaction = true;
    this.setLimits(submit, limits);
    const idle = `it was idle for ${this.idleMs} ms (${limitNamed('transactionIdleMs')})`;
    this.idleTimer = timer('TRANSACTION_IDLE', idle, SQLITE.BUSY_SNAPSHOT);
    this.limitTotal(this.totalMs, timer('TRANSACTION_TOO_LONG', `it ${TOO_LONG}`, SQLITE.ABORT));
  }

  override endTransaction(): void {
    super.endTransaction();
    this.draft?.end();
    this.draft = undefined;
  }

  /** Restarts the transaction's idle timer. Call this whenever the session begins to wait for its client. */
  idle(): void {
    if (this.inTransaction) this.idleTimer?.set(this.idleMs);
  }
}

export type ReaderJob = SqlJob<ReaderSession>;
