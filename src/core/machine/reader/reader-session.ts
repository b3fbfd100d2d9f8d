import { failure, type Limits, logIndex, SQLITE } from '../../../common/base/index.ts';
import type { Draft } from '../fork/drafts.ts';
import type { Observed, RequestFailure, SessionState, Submit } from '../messages.ts';
import type { Expiry } from '../statement/expiry.ts';
import { IDLE_LIMIT, INTERRUPTED, TOO_LONG, TRANSACTION_TOO_LONG } from '../statement/failure.ts';
import type { SqlJob } from '../statement/sql-job.ts';
import { SqlSession } from '../statement/sql-session.ts';
import type { PooledConnection } from './pool.ts';

export const CANCELLED: RequestFailure = {
  ...rolledBack('TX_ABORTED', 'it was cancelled by an operator', SQLITE.ABORT),
  extendedCode: 'SQLITE_INTERRUPT',
};

/** Failure of a query that its transaction's time limit interrupted. A separate timer aborts the transaction. */
export const OUT_OF_TIME: RequestFailure = {
  ...INTERRUPTED,
  message: TRANSACTION_TOO_LONG.message,
};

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

  /** The version that it has pinned, perhaps by a statement that failed, or else the newest one. */
  get observed(): Observed {
    const { base, pooled } = this;
    if (base !== undefined) return base;
    const version = pooled?.connection.pin?.version ?? pooled?.store.published;
    return { kind: 'published', index: logIndex(version?.index ?? 0) };
  }

  /** Starts a transaction. `aborting` creates a timer that aborts it with the given failure. */
  begin(submit: Submit, limits: Limits, aborting: (reason: RequestFailure) => Expiry): void {
    this.inTransaction = true;
    this.setLimits(submit, limits);
    const tooLong = rolledBack('TRANSACTION_TOO_LONG', `it ${TOO_LONG}`, SQLITE.ABORT);
    this.limitTotal(this.totalMs, aborting(tooLong));
  }

  /** The failure of a transaction whose connection was needed after it had reached its idle limit. */
  get idleFailure(): RequestFailure {
    const why = `it was idle for ${this.idleMs} ms while other requests needed its connection (${IDLE_LIMIT})`;
    return rolledBack('TRANSACTION_IDLE', why, SQLITE.BUSY_SNAPSHOT);
  }

  override endTransaction(): void {
    super.endTransaction();
    this.draft?.end();
    this.draft = undefined;
  }
}

function rolledBack(code: string, why: string, rawCode: number): RequestFailure {
  return failure(code, `the transaction was rolled back: ${why}`, { rawCode });
}

export type ReaderJob = SqlJob<ReaderSession>;
