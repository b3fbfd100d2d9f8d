import type { ConnectionCounters } from '../../client/index.ts';
import { QuorateError, type Value } from '../../common/base/index.ts';
import { classify, descriptionQuery, findOutside, isAt, wordsOf } from '../../common/sql/index.ts';
import { COUNTERS_QUERY, countersIn } from '../../common/wire/index.ts';
import {
  type AdapterConnection,
  type AdapterResult,
  type ExecuteOptions,
  isFailover,
  mayWrite,
} from '../connection/index.ts';
import { substituteCounters } from '../dqlite/driver/substituted-counters.ts';

type Result = AdapterResult<Value[]>;

const RUN_TIME_ERRORS: ReadonlySet<string> = new Set([
  'SQLITE_CONSTRAINT',
  'SQLITE_MISMATCH',
  'SQLITE_TOOBIG',
]);
/** Stays negative whatever is added, which makes total_changes() fail, also in a view or trigger. */
const UNKNOWN_TOTAL = -(2n ** 62n);
const NO_ROWID =
  "last_insert_rowid() is not known, because a concurrent transaction has not reported the hidden row id of its insert: use the table's own key, or call the function inside that transaction";

/**
 * The values of `last_insert_rowid()`, `changes()` and `total_changes()` on one emulated connection. No SQLite connection
 * keeps them, since each statement or transaction may run on another one. So they are sent with each statement.
 *
 * A concurrent transaction gets them only at its beginning, and keeps them itself. If they came back with each write, it
 * would depend on every row id, even a hidden one, and its replay would be given those of the draft.
 */
export class Counters {
  current: ConnectionCounters = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n };
  readonly #connection: AdapterConnection;
  /** Whether the open transaction has inserted a row, so that even C dqlite has the first two values. */
  #hasInserted = false;
  /** Set if the latest insert was one of a concurrent transaction, and `current` lacks its hidden row id. */
  readHiddenRowid: Result['readHiddenRowid'];
  /** Whether a concurrent transaction has written. Only it knows what its triggers and cascades have changed. */
  #hasDrafted = false;

  constructor(connection: AdapterConnection) {
    this.#connection = connection;
  }

  /** The counters to send with a statement. */
  get toSend(): ConnectionCounters | undefined {
    return this.#connection.isConcurrent ? undefined : this.current;
  }

  /** Runs a statement with the counters. Pass its result to `note`. */
  async run(sql: string, values: readonly unknown[], how?: ExecuteOptions): Promise<Result> {
    const statement = classify(sql);
    if (!this.#connection.inTransaction || statement.kind === 'begin') this.#leaveTransaction();
    this.#hasDrafted ||= this.#connection.isConcurrent && mayWrite(sql);
    if (callsInDefinition(sql)) return await this.#connection.arrays(sql, values, how);
    if (this.readHiddenRowid && !this.#hasInserted && readsRowid(sql))
      throw new QuorateError('SESSION_STATE', NO_ROWID, { outcome: 'rolled-back' });
    try {
      const result = await this.#connection.arrays(sql, values, { ...how, counters: this.toSend });
      if (statement.kind === 'begin' && this.#connection.isConcurrent) await this.#handOver();
      return result;
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (error.code === 'SESSION_STATE' && statement.readsCounters())
        return await this.#runOnDqlite(sql, values, how);
      if (statement.isDml && (await this.#hasRun(sql, error))) await this.#noteFailure(error);
      throw error;
    }
  }

  /** Takes over what the last transaction has left. Its hidden row id is final now, and can no longer conflict. */
  #leaveTransaction(): void {
    this.#hasInserted = false;
    if (this.#hasDrafted) this.current = { ...this.current, totalChanges: UNKNOWN_TOTAL };
    if (this.readHiddenRowid === undefined) return;
    try {
      this.current = { ...this.current, lastInsertRowid: this.readHiddenRowid() ?? 0n };
      this.readHiddenRowid = undefined;
    } catch {
      // The id is not known, so `run` refuses to show it.
    }
  }

  /** Gives a concurrent transaction the counters, unless they are those of a new connection. */
  async #handOver(): Promise<void> {
    if (this.current.totalChanges === 0n && this.current.lastInsertRowid === 0n) return;
    try {
      await this.#connection.arrays('SELECT changes()', [], { counters: this.current });
    } catch (error) {
      // C dqlite takes no counters.
      if (error instanceof QuorateError && error.code === 'SESSION_STATE') return;
      await this.#connection.arrays('ROLLBACK', []);
      throw error;
    }
  }

  async #runOnDqlite(
    sql: string,
    values: readonly unknown[],
    how?: ExecuteOptions,
  ): Promise<Result> {
    // A new table would keep the replacement as the name of a column.
    if (this.#hasInserted || classify(sql).kind === 'create')
      return await this.#connection.arrays(sql, values, how);
    const substituted = substituteCounters(sql, this.current);
    const result = await this.#connection.arrays(substituted.sql, values, how);
    return { ...result, columns: result.columns.map(substituted.originalName) };
  }

  note(sql: string, result: Result): void {
    const { rowsAffected, lastInsertRowid, readHiddenRowid, counters, totalChanges = 0n } = result;
    const { isDml, kind } = classify(sql);
    const inserted = kind === 'insert' ? lastInsertRowid : undefined;
    if (inserted || readHiddenRowid) {
      this.#hasInserted = true;
      this.readHiddenRowid = readHiddenRowid;
    }
    if (counters !== undefined) this.current = counters;
    else if (isDml) {
      // The server is older, or its answer was lost and the marker has told the result.
      const changes = BigInt(rowsAffected);
      const least = this.current.totalChanges + changes;
      this.current = {
        lastInsertRowid: readHiddenRowid ? 0n : inserted || this.current.lastInsertRowid,
        changes,
        totalChanges: totalChanges > least ? totalChanges : least,
      };
    }
    if (!this.#connection.inTransaction) this.#leaveTransaction();
  }

  /** Whether SQLite has failed a write while running it. One that does not compile leaves the counters alone. */
  async #hasRun(sql: string, { code }: QuorateError): Promise<boolean> {
    if (code !== 'SQLITE_ERROR') return RUN_TIME_ERRORS.has(code);
    return await this.#connection.arrays(descriptionQuery(sql), []).then(
      () => true,
      (error: unknown) => (isFailover(error) ? Promise.reject(error) : false),
    );
  }

  /** An error has no counters. If OR FAIL has left rows in the transaction, its SQLite connection is asked. */
  async #noteFailure({ outcome }: QuorateError): Promise<void> {
    this.current = { ...this.current, changes: 0n };
    if (outcome !== 'unknown' || !this.#connection.inTransaction) return;
    const { rows } = await this.#connection.arrays(COUNTERS_QUERY, [], { integers: 'bigint' });
    this.current = countersIn(rows[0]);
  }
}

/** Whether a statement calls last_insert_rowid(), also in RETURNING. */
function readsRowid(sql: string): boolean {
  const statement = classify(sql);
  if (!statement.readsCounters() && !statement.hasReturning()) return false;
  return wordsOf(sql).some(
    ({ text }, at, words) => text === 'last_insert_rowid' && isAt(words, at + 1, '('),
  );
}

/**
 * Whether a table is defined with a counter, as in a DEFAULT. SQLite does not report such a call when it compiles a write,
 * so the engine cannot serve it. Without the counters, the leader refuses the definition outside a transaction.
 */
function callsInDefinition(sql: string): boolean {
  const statement = classify(sql);
  return (
    statement.kind === 'create' &&
    statement.readsCounters() &&
    findOutside(wordsOf(sql), ['as']) < 0
  );
}
