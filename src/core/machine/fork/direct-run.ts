import { QuorateError } from '../../../common/base/index.ts';
import type { Connection, ConnectionHooks, Statement } from '../../engine/index.ts';
import type { Described, RowFormat } from '../messages.ts';
import { describe } from '../statement/cursor.ts';
import { attempt, needsOwnConnection, readOnly } from '../statement/failure.ts';
import { guess } from '../statement/placement.ts';

const QUERIES_ONLY = 'a local read takes queries only';

/** Limits the work of a query on a thread that also has other duties. */
export interface Budget {
  /** Calls of the progress hook, one for each thousand operations. */
  readonly progress: number;
  /** Pages copied out of shared memory. A single operation, such as count(*), may read any number of them. */
  readonly pages: number;
}

/** Limit of a query: its time in ms (0 = none), or a budget on threads that have other work, too. */
export type RunLimit =
  | { readonly statementMs: number; readonly nowMs: () => number }
  | { readonly budget: Budget };

/** Runs queries on the calling thread, each to its end or its limit. */
export class DirectRun {
  readonly hooks: ConnectionHooks;
  readonly #statementMs: number;
  /** Set by the first call of the progress hook. Most queries finish earlier, and never read the clock. */
  #deadlineMs: number | undefined;
  #tooLong = false;
  /** True while a query runs. Pages read at other times, such as to pin a version, do not count against its budget. */
  #querying = false;
  #progressed = 0;
  #pages = 0;
  /** Statements already verified to be queries. The connection keeps them compiled, so the check runs once. */
  readonly #accepted = new WeakSet<Statement>();

  constructor(limit: RunLimit) {
    if ('budget' in limit) {
      const { budget } = limit;
      this.#statementMs = 0;
      this.hooks = {
        progress: () => this.#spent(++this.#progressed >= budget.progress),
        pageRead: () => this.#spent(++this.#pages > budget.pages),
      };
    } else {
      const { statementMs, nowMs } = limit;
      this.#statementMs = statementMs;
      const isLate = (): boolean => statementMs !== 0 && this.#isLate(nowMs());
      // One SQLite operation may read many pages, so page reads check the time too. Only every 16th does, for speed.
      this.hooks = { progress: isLate, pageRead: () => ++this.#pages % 16 === 0 && isLate() };
    }
  }

  #isLate(now: number): boolean {
    this.#deadlineMs ??= now + this.#statementMs;
    return this.#spent(now > this.#deadlineMs);
  }

  #spent(isSpent: boolean): boolean {
    if (!this.#querying) return false;
    this.#tooLong ||= isSpent;
    return this.#tooLong;
  }

  /**
   * Compiles a query and lets `take` bind and step it. Throws QuorateError: errors of `take`, CLOSED, EMPTY_STATEMENT,
   * STATEMENT_TAIL, SQLITE_READONLY, SESSION_STATE, STATEMENT_TOO_LONG, and SQLite's codes.
   */
  query<T>(connection: Connection, sql: string, take: (statement: Statement) => T): T {
    return this.within(connection, () => {
      const statement = prepare(connection, sql);
      if (statement === undefined) throw new QuorateError('EMPTY_STATEMENT', 'empty statement');
      try {
        if (!this.#accepted.has(statement)) {
          refuseOthers(connection, statement, sql);
          this.#accepted.add(statement);
        }
        const taken = take(statement);
        // A statement that was cut short may end without an error: an integrity check reports unread pages as damaged.
        if (this.#tooLong) throw this.#statementTooLong(undefined);
        statement.release();
        return taken;
      } catch (error) {
        // Any other exception leaves SQLite in an undefined state, so SQLite must not be called again.
        if (error instanceof QuorateError) statement.release();
        throw error;
      }
    });
  }

  /** Compiles a statement and returns its description; undefined = another thread must describe the statement. */
  describe(connection: Connection, sql: string, format: RowFormat): Described | undefined {
    // Some pragmas already act when they are compiled.
    if (guess(sql).placement === 'state') return undefined;
    return attempt(() => this.within(connection, () => describe(connection, sql, format)));
  }

  /** Calls `work`, which may use SQLite, within the limit. */
  within<T>(connection: Connection, work: () => T): T {
    if (connection.closed) throw new QuorateError('CLOSED', 'the node is closed');
    this.#querying = true;
    this.#tooLong = false;
    this.#progressed = 0;
    this.#pages = 0;
    this.#deadlineMs = undefined;
    try {
      return work();
    } catch (error) {
      if (!(error instanceof QuorateError) || !this.#tooLong) throw error;
      throw this.#statementTooLong(error);
    } finally {
      this.#querying = false;
    }
  }

  #statementTooLong(cause: unknown): QuorateError {
    return new QuorateError(
      'STATEMENT_TOO_LONG',
      `the local query took longer than ${this.#statementMs} ms; use query() or stream() for long ones`,
      { cause },
    );
  }
}

/** Throws unless the statement is a query and the only one of its text. */
function refuseOthers(connection: Connection, statement: Statement, sql: string): void {
  // SQLite counts BEGIN and COMMIT as read-only, but they would change the version that a snapshot reads.
  if (!statement.readonly || !statement.hasColumns) throw readOnly(QUERIES_ONLY);
  if (statement.usesCounters) {
    throw new QuorateError(
      'SESSION_STATE',
      'last_insert_rowid(), changes() and total_changes() are about writes on the same connection, and local reads have none',
    );
  }
  if (statement.sql.length === sql.length) return;
  const second = prepare(connection, sql.slice(statement.sql.length));
  if (second === undefined) return;
  second.release();
  throw new QuorateError('STATEMENT_TAIL', 'a local read takes one statement');
}

function prepare(connection: Connection, sql: string): Statement | undefined {
  try {
    return connection.prepare(sql);
  } catch (error) {
    // A statement that would change the state of the connection is refused, since all callers share it.
    throw needsOwnConnection(error) ? readOnly(QUERIES_ONLY, error) : error;
  }
}
