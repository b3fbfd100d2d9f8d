import {
  type Clock,
  LIMITS,
  type Limits,
  limitNamed,
  must,
  QuorateError,
  SQLITE,
  type Timer,
  utf8,
} from '../../../common/base/index.ts';
import { type Classification, classify } from '../../../common/sql/index.ts';
import { isStatisticsWork, type LentVersion } from '../../../common/wire/index.ts';
import type { Connection, SessionCounters, Statement } from '../../engine/index.ts';
import type {
  Observed,
  RequestEnd,
  RequestFailure,
  RowFormat,
  RowMode,
  SessionState,
  SqlAnswer,
  StatementResult,
  Submit,
} from '../messages.ts';
import { type WorkCursor, workCursor } from './cursor.ts';
import { COUNTERS_LOST, errorOf } from './failure.ts';
import { COLUMNLESS_ROWS, rowsWriter, StatementRun } from './run.ts';
import type { SqlSession } from './sql-session.ts';
import type { StopReason } from './stop-reason.ts';

/** The session state reported if no transaction or connection is open, or if the request has no session. */
export const NO_STATE: SessionState = { transaction: 'none', aborted: false, ownConnection: false };

/** Record of a request whose statement was stopped so that others could run. */
export interface Preemption {
  /** Number of times that the request was aborted so that a suspended statement could resume. */
  readonly times: number;
  /** Time when the request's first attempt began. */
  readonly since: number;
  /** Total run time of long statements when this request was aborted. It is retried once they have run for a while. */
  readonly steadyMs: number;
}

/** One request of a session from its arrival to its last answer. */
export class SqlJob<S extends SqlSession = SqlSession> {
  readonly submit: Submit;
  readonly session: S;
  readonly deadline: number;
  readonly isBatch: boolean;
  /** True for the node's own work, which gives way to all requests of clients. */
  readonly isBackground: boolean;
  cursor: WorkCursor | undefined;
  readonly results: StatementResult[] = [];
  stop: StopReason | undefined;
  done = false;
  /** Row batches that have not been posted yet. */
  rows: Uint8Array[] = [];
  #rowsBytes = 0;
  #savedCounters: SessionCounters | undefined;
  readonly #rowsBytesMax: number;
  /** Number of consecutive statements of a batch without result columns, whose empty row sets are not buffered yet. */
  columnless = 0;
  /** True if a part of the answer was sent. */
  posted = false;
  /** Back-pressure: number of batches that may still be sent. */
  credits: number = LIMITS.rowsBatchesAhead;
  observed: Observed | undefined;
  /** A query that produces rows as its client reads them. */
  stream: StatementRun | undefined;
  /** True if this request began the open transaction, which therefore contains no work of earlier requests. */
  begins = false;
  /** True if the request has waited in the write queue and may now run its statement. */
  granted = false;
  /** Time when the request began to wait in the write queue; undefined = it is not waiting, or has no time limit. */
  waitsSince: number | undefined;
  /** Start of the current wait for the database, and the sum of the earlier ones. */
  queuedAt: number | undefined;
  #waitedMs: number | undefined;
  /** True if the running statement is sure to finish (VACUUM, for example), so no default time limit applies. */
  isSureToFinish = false;
  /** True if the statement has failed but some of its changes remain. */
  isPartlyDone = false;
  /** True if the statement or batch can be stopped and run again: it is its own transaction, and sent no rows. */
  isRepeatable = false;
  preemption: Preemption | undefined;
  /** Set if the request borrowed the write lock to run on another thread: the database version to work on there. */
  lent: LentVersion | undefined;
  /** Timer of the request's current wait. */
  timer: Timer | undefined;
  /** Time when the request began to hold a thread that other work also needs (`SqlGuard.mustPause`). */
  busySince: number | undefined;

  constructor(submit: Submit, session: S, now: number, limits: Limits) {
    this.#rowsBytesMax = limits.bufferedResultBytes;
    this.submit = submit;
    this.session = session;
    this.deadline = submit.timeoutMs > 0 ? now + submit.timeoutMs : Number.POSITIVE_INFINITY;
    this.isBatch = submit.work.action === 'batch';
    this.isBackground = isStatisticsWork(submit.work);
    this.cursor = workCursor(submit);
  }

  /** Whether the request needs no default time limit: it has a deadline, or is sure to finish, like VACUUM. */
  get isLimited(): boolean {
    const ends = Math.min(this.deadline, this.session.transactionDeadline);
    return ends < Number.POSITIVE_INFINITY || this.isSureToFinish;
  }

  /** Call this when the request goes on or fails, whether or not it has waited. */
  endWait(clock: Clock): void {
    if (this.queuedAt === undefined) return;
    this.#waitedMs = (this.#waitedMs ?? 0) + clock.now() - this.queuedAt;
    this.queuedAt = undefined;
  }

  /** Stops the running statement. An earlier reason to stop is kept, unless it was only a preemption. */
  end(reason: StopReason): void {
    if (this.stop === undefined || this.stop === 'preempted') this.stop = reason;
  }

  /**
   * Refuses last_insert_rowid(), changes() and total_changes() in the first statement of a request without a session,
   * since there is no earlier statement. They are allowed in RETURNING and in triggers, which see their own statement.
   */
  checkCounters(statement: Statement): void {
    if (this.session.id !== 0 || this.cursor?.index !== 0) return;
    if (!classify(statement.sql).readsCounters() || this.cursor.hasCounters()) return;
    statement.release();
    throw errorOf(COUNTERS_LOST);
  }

  /** Returns a failure that says which of several statements has failed. */
  withStatementIndex(reason: RequestFailure): RequestFailure {
    if (this.submit.work.action === 'statement') return reason;
    return { ...reason, statementIndex: this.cursor?.index ?? 0 };
  }

  /** Classification of the current statement by its first words. */
  get statement(): Classification {
    return classify(this.cursor?.sql ?? '');
  }

  /** Records the newest database version that the request has read. Valid only within one period of leadership. */
  observe(later: Observed): void {
    const { observed: known } = this;
    if (known?.kind === 'speculative') {
      if (later.kind === 'published' || later.sequence < known.sequence) return;
      this.observed = known.wrote && !later.wrote ? { ...later, wrote: true } : later;
    } else if (known === undefined || later.kind === 'speculative' || later.index >= known.index) {
      this.observed = later;
    }
  }

  /** Buffers a batch of rows until the statement has ended. Throws QuorateError RESULT_TOO_LARGE (S2). */
  keep(batch: Uint8Array): void {
    this.#rowsBytes += batch.length;
    if (this.#rowsBytes > this.#rowsBytesMax) {
      throw new QuorateError(
        'RESULT_TOO_LARGE',
        `the result is larger than ${this.#rowsBytesMax} bytes, the limit for RETURNING and for queries inside a write transaction (${limitNamed('bufferedResultBytes')}): return fewer rows, or read them outside the transaction`,
        { rawCode: SQLITE.FULL },
      );
    }
    this.rows.push(batch);
  }

  /** Runs a bound statement to its end, and keeps its rows. */
  keepRows(statement: Statement, mode: RowMode): void {
    const run = new StatementRun(statement, this.submit.format, mode, this.isBatch);
    while (!run.done) {
      const rows = run.advance();
      if (rows === undefined) continue;
      // First add an empty row set for each earlier statement without columns: the client matches row sets by position.
      for (; this.columnless > 0; this.columnless--) this.keep(COLUMNLESS_ROWS);
      this.keep(rows);
    }
  }

  /** Answers with one row and one column that contains JSON. */
  answerJson(answer: object, lastInsertRowid = 0n): void {
    this.keep(jsonRow(this.submit.format, answer));
    this.results.push({ rowsAffected: 0, lastInsertRowid, columns: ['answer'], columnTypes: [''] });
  }

  /** Binds the parameters of a query whose rows are streamed to the client. Resets the statement if binding fails. */
  openStream(connection: Connection, statement: Statement): StatementRun {
    const cursor = must(this.cursor, 'the request has no statement to run');
    connection.counters = this.session.counters;
    try {
      cursor.bind(statement);
    } catch (error) {
      statement.release();
      throw error;
    }
    this.stream = new StatementRun(statement, this.submit.format, cursor.rows, this.isBatch);
    return this.stream;
  }

  /** Ends a query although its client has not read all rows. */
  dropStream(): void {
    this.stream?.statement.release();
    this.stream = undefined;
  }

  /** Call this when a statement has ended. Resets the preemption state, which does not apply to the next statement. */
  statementEnded(): void {
    this.isRepeatable = false;
    this.preemption = undefined;
  }

  /** Makes `rewind` restore the session's counters as they are now. For a job whose statements are undone together. */
  saveCounters(): void {
    this.#savedCounters = { ...this.session.counters };
  }

  /** Restarts the job from its first statement. Call this only if no effect of the earlier attempt remains. */
  rewind(): void {
    this.cursor = workCursor(this.submit);
    this.results.length = 0;
    this.rows = [];
    this.#rowsBytes = 0;
    this.columnless = 0;
    Object.assign(this.session.counters, this.#savedCounters);
  }

  /** Builds an answer with the rows produced since the previous one. `end` is undefined if more answers follow. */
  answer(observed: Observed, end: RequestEnd | undefined): SqlAnswer {
    const { submit, rows, session, lent } = this;
    this.rows = [];
    return {
      kind: 'answer',
      session: submit.session,
      request: submit.request,
      observed,
      rows,
      end,
      state: submit.session === 0 ? NO_STATE : session.state,
      lent,
      waitedMs: this.#waitedMs,
    };
  }
}

/** Returns a row set with one row and one column that contains JSON. */
function jsonRow(format: RowFormat, answer: object): Uint8Array {
  const writer = rowsWriter(format);
  writer.beginFirst(['answer'], ['']);
  writer.beginRow();
  writer.text(utf8(JSON.stringify(answer)));
  // The row is part of a large buffer, all of which a message to another thread would clone.
  return writer.end(false).slice();
}

const NO_COLUMNS = { names: [], types: [] };

/** Result of BEGIN or COMMIT. Even for these, dqlite clients get their connection's `changes()` and last row id. */
export function resultOfControl(format: RowFormat, counters: SessionCounters): StatementResult {
  const { changes, lastInsertRowid } = counters;
  const rowsAffected = format === 'dqlite' ? Number(changes) : 0;
  return { rowsAffected, lastInsertRowid, columns: [], columnTypes: [] };
}

/**
 * Builds a statement's result. dqlite clients get the connection's `changes()` and last row id, even if an earlier
 * statement set them (client-protocol.md §8.6). Quorate's own clients get the values of this statement only.
 */
export function resultOf(
  format: RowFormat,
  { changes, lastInsertRowid, inserted, totalChanges }: SessionCounters,
  changed: number,
  statement: Statement,
): StatementResult {
  const { names, types } = statement.hasColumns ? statement.columns : NO_COLUMNS;
  const reportsChanges = format === 'dqlite' || changed !== 0;
  const result = {
    rowsAffected: reportsChanges ? Number(changes) : 0,
    lastInsertRowid: format === 'dqlite' ? lastInsertRowid : reportsChanges ? inserted : 0n,
    columns: names,
    columnTypes: types,
  };
  if (!statement.hasBoundCounters || statement.readonly) return result;
  return { ...result, counters: { lastInsertRowid, changes, totalChanges } };
}
