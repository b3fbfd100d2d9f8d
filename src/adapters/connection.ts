import type {
  Args,
  CallOptions,
  Database,
  DatabaseConnection,
  InValue,
  ResultSet,
  Row,
  Transaction,
  Transactional,
  TransactionMode,
  TransactionOptions,
} from '../client/index.ts';
import { isBytes, QuorateError, type Value, withResolvers } from '../common/base/index.ts';
import {
  classify,
  isOn,
  quoteIdentifier,
  type StatementKind,
  type TransactionControl,
} from '../common/sql/index.ts';
import { copiedTable, droppedTable } from './copied-table.ts';

/**
 * The database or transaction on which a query builder, such as Knex, runs its statements. If it is a transaction, the
 * transactions that the query builder begins become savepoints in it.
 */
export type AdapterTarget = Transactional | Transaction;

/** Positional parameters, or named ones. */
export type Parameters = readonly unknown[] | Readonly<Record<string, unknown>>;

/** The result of a statement, with rows as the SQLite drivers return them. */
export interface AdapterResult<R = Record<string, Value>> {
  readonly columns: readonly string[];
  readonly rows: R[];
  readonly rowsAffected: number;
  readonly lastInsertRowid: bigint | undefined;
}

const INDEXED = { rows: 'indexed' } as const;

/**
 * Emulates one SQLite connection for a query builder, on top of Quorate's client. BEGIN opens a transaction of that
 * client. A statement that sets connection state, such as `PRAGMA foreign_keys = OFF`, opens a dedicated
 * connection to the leader, which stays open until foreign keys are switched on again or `release()` is called.
 */
export class AdapterConnection {
  readonly #database: AdapterTarget;
  readonly #options: TransactionOptions;
  #dedicated: DatabaseConnection | undefined;
  /** Whether the dedicated connection has state besides `foreign_keys`, so that it must stay open. */
  #hasLastingState = false;
  /** Whether `PRAGMA foreign_keys` is on again, so that the dedicated connection may be closed. */
  #hasForeignKeysOn = false;
  /** Number of calls in progress on the dedicated connection. Knex may run several at the same time. */
  #callsOnDedicated = 0;
  #transaction: Transaction | undefined;
  /** Names of the open savepoints, if the first of them began the transaction; empty if BEGIN did. */
  #savepoints: string[] = [];
  /** Error that `release()` will return. Set while the application has a transaction or pragmas that would be lost. */
  #releaseError: QuorateError | undefined;
  /** Table whose rows the query builder has just copied in order to alter it, and which it will drop next. */
  #copied: string | undefined;
  #running: AbortController | undefined;
  /** Resolves when the most recent query has finished. */
  #newest: Promise<unknown> = Promise.resolve();
  /** Why this connection was closed, such as 'destroy()', for error messages; '' = it is still open. */
  #closedBy = '';

  constructor(database: AdapterTarget, options: TransactionOptions = {}) {
    this.#database = database;
    this.#options = options;
  }

  get inTransaction(): boolean {
    return this.#transaction !== undefined;
  }

  /** Whether the dedicated connection to the leader has broken, so that its settings (pragmas) are gone. */
  get isLost(): boolean {
    return this.#dedicated?.closed === true;
  }

  #target(): AdapterTarget {
    if (this.#closedBy !== '')
      throw new QuorateError('TX_CLOSED', `the query was sent after ${this.#closedBy}`);
    return this.#transaction ?? this.#dedicated ?? this.#database;
  }

  /** Runs a statement. If `isCancellable` is true, `cancel()` can abort the statement while it runs. */
  async execute<R>(
    sql: string,
    values: Parameters,
    isCancellable = false,
  ): Promise<AdapterResult<R>> {
    this.#running = isCancellable ? new AbortController() : undefined;
    // `release()` awaits this extra promise: awaiting the query's own promise twice would truncate async stack traces.
    const ended = withResolvers<void>();
    this.#newest = ended.promise;
    try {
      const done = this.#control(sql);
      if (done !== undefined) {
        await done;
        return { columns: [], rows: [], rowsAffected: 0, lastInsertRowid: undefined };
      }
      const options = { signal: this.#running?.signal, rows: 'indexed' } as const;
      return adapterResult<R>(await this.#run(sql, toArguments(values), options));
    } finally {
      ended.resolve();
    }
  }

  async #run(sql: string, args: Args, options: CallOptions): Promise<ResultSet> {
    const target = this.#target();
    if (this.#dedicated !== undefined && target === this.#dedicated) {
      return this.#runOnDedicated(this.#dedicated, sql, args, options);
    }
    try {
      return this.#afterStatement(sql, await target.execute(sql, args, options));
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code !== 'SESSION_STATE') throw error;
      if (!setsState(sql) || target !== this.#database || !isDatabase(target)) throw error;
      this.#dedicated = await target.connection();
      this.#hasLastingState = setsLastingState(sql);
      this.#hasForeignKeysOn = false;
      const result = await this.#dedicated.execute(sql, args, options);
      this.#releaseError = error;
      return result;
    }
  }

  #afterStatement(sql: string, result: ResultSet): ResultSet {
    if (this.#transaction === undefined) this.#releaseError = undefined;
    this.#copied = copiedTable(sql) ?? this.#copied;
    return result;
  }

  /**
   * Runs a statement on the dedicated connection to the leader. The last running call closes that connection if `PRAGMA
   * foreign_keys` is on again and nothing else needs it, such as an open transaction or another pragma.
   */
  async #runOnDedicated(
    dedicated: DatabaseConnection,
    sql: string,
    args: Args,
    options: CallOptions,
  ): Promise<ResultSet> {
    this.#callsOnDedicated++;
    try {
      const result = this.#afterStatement(sql, await dedicated.execute(sql, args, options));
      this.#hasLastingState ||= setsLastingState(sql);
      const { pragma } = classify(sql);
      if (pragma?.name === 'foreign_keys' && pragma.value !== undefined) {
        this.#hasForeignKeysOn = isOn(pragma.value);
      }
      return result;
    } finally {
      this.#callsOnDedicated--;
      const isUsed = this.#callsOnDedicated > 0 || this.#transaction !== undefined;
      if (
        this.#hasForeignKeysOn &&
        !this.#hasLastingState &&
        !isUsed &&
        this.#dedicated === dedicated
      ) {
        this.#dedicated = undefined;
        await dedicated.close();
      }
    }
  }

  /** Drops a table that was copied in order to alter it. Foreign keys are off, so rows that refer to it stay. */
  async #dropCopied(sql: string): Promise<void> {
    const script = `PRAGMA foreign_keys = OFF; ${sql}; PRAGMA foreign_keys = ON`;
    this.#target();
    // This SQL ends by switching foreign keys on, so it must not run on `#dedicated`, where the application may have
    // them off.
    await (this.#transaction ?? this.#database).executeMultiple(script);
    this.#copied = undefined;
  }

  /**
   * Handles a statement that begins or ends a transaction, or drops a table that was copied in order to alter it. For
   * other statements it returns undefined synchronously, so that the caller can send them in the order of the calls.
   */
  #control(sql: string): Promise<void> | undefined {
    const { kind, control } = classify(sql);
    // If further statements follow, the SQL is passed on to Quorate's client, which refuses it.
    if (control?.isAlone === true) return this.#controlTransaction(kind, control);
    const isCopied = this.#copied !== undefined && droppedTable(sql) === this.#copied;
    return isCopied ? this.#dropCopied(sql) : undefined;
  }

  #controlTransaction(kind: StatementKind, control: TransactionControl): Promise<void> | undefined {
    if (kind === 'begin') return this.#begin(modeOf(control));
    if (kind === 'commit' || kind === 'rollback') return this.#finish(kind === 'commit');
    const { name } = control;
    if (name === undefined) return undefined;
    if (kind === 'savepoint' && this.#transaction === undefined) return this.#beginWith(name);
    if (this.#savepoints.length === 0) return undefined;
    // A name may be used again, and then means the innermost savepoint.
    const at = this.#savepoints.lastIndexOf(name);
    if (kind === 'release' && at === 0) return this.#finish(true);
    if (kind === 'savepoint') this.#savepoints.push(name);
    else if (at >= 0) this.#savepoints.length = kind === 'release' ? at : at + 1;
    return undefined;
  }

  async #finish(keep: boolean): Promise<void> {
    this.#target();
    const transaction = this.#transaction;
    if (transaction === undefined) {
      const verb = keep ? 'commit' : 'rollback';
      throw new QuorateError('SQLITE_ERROR', `cannot ${verb} - no transaction is active`);
    }
    this.#releaseError = undefined;
    this.#savepoints = [];
    this.#copied = undefined;
    // If the commit fails, `#transaction` stays set, so that the query builder can still send its ROLLBACK.
    if (keep) await transaction.commit();
    this.#transaction = undefined;
    if (!keep) await transaction.rollback();
  }

  /** As in SQLite, a savepoint outside of a transaction begins one, and releasing that savepoint commits it. */
  async #beginWith(savepoint: string): Promise<void> {
    await this.#begin('write');
    this.#savepoints = [savepoint];
    await this.#target().execute(`SAVEPOINT ${quoteIdentifier(savepoint)}`);
  }

  async #begin(mode: TransactionMode): Promise<void> {
    this.#target();
    if (this.#transaction !== undefined) {
      throw new QuorateError('TRANSACTION_OPEN', 'cannot start a transaction within a transaction');
    }
    const database = this.#dedicated ?? this.#database;
    this.#callsOnDedicated++;
    try {
      this.#transaction = await ('savepoint' in database
        ? openSavepoint(database)
        : database.transaction(mode, this.#options));
    } finally {
      this.#callsOnDedicated--;
    }
    this.#releaseError = new QuorateError(
      'TRANSACTION_OPEN',
      "a raw SQL statement began a transaction, which was rolled back when its connection returned to the pool: use the query builder's transaction() method instead",
      { outcome: 'rolled-back' },
    );
  }

  /** Runs a statement, returns its rows and rolls back its changes, so that nobody else sees them. */
  async runAndRollBack<R>(sql: string, values: readonly unknown[]): Promise<R[]> {
    const target = this.#target();
    let rows: R[] = [];
    const undo = new QuorateError('TX_ABORTED', 'the trial run of the statement was rolled back');
    const run = async (tx: Transaction): Promise<never> => {
      rows = adapterResult<R>(await tx.execute(sql, toArguments(values), INDEXED)).rows;
      throw undo;
    };
    const tried = 'savepoint' in target ? target.savepoint(run) : target.transaction(run);
    await tried.catch((error: unknown) => {
      if (error !== undo) throw error;
    });
    return rows;
  }

  /** Runs a query and yields its rows one by one, each as a plain object with a property for each column. */
  async *stream<R>(
    sql: string,
    values: Parameters,
    options?: CallOptions,
  ): AsyncGenerator<R, undefined> {
    const target = this.#target();
    let columns: readonly string[] | undefined;
    for await (const row of target.stream(sql, toArguments(values), { ...options, ...INDEXED })) {
      if (columns === undefined) {
        const names = Object.keys(row);
        // A row object's keys give the column list only if no name is repeated or numeric (JavaScript reorders those).
        const isComplete =
          names.length === [...row].length && !names.some((name) => /^\d+$/.test(name));
        columns = isComplete ? names : (await target.prepare(sql).describe()).columns;
      }
      yield plainRow(row, columns) as R;
    }
  }

  /**
   * Makes this adapter usable again after its dedicated connection to the leader has broken. Call this only while
   * reporting that failure to the application, so that the application knows that its settings (pragmas) are gone.
   */
  async recover(): Promise<void> {
    if (this.isLost && !this.inTransaction) await this.release();
  }

  /** Ends the running statement. */
  cancel(): void {
    this.#running?.abort();
  }

  /**
   * Rolls back an open transaction and resets the pragmas. If the application loses either, returns an error that says
   * so. A non-empty `end` closes the connection for good and is quoted in later errors; with '' it can be reused.
   */
  async release(end = ''): Promise<QuorateError | undefined> {
    if (this.#closedBy !== '') return undefined;
    this.#closedBy = end;
    // Wait for running queries: Knex releases a connection without awaiting its final `PRAGMA foreign_keys = ON`.
    let query: unknown;
    while (end === '' && query !== this.#newest) {
      query = this.#newest;
      await query;
    }
    const [releaseError, transaction, dedicated] = [
      this.#releaseError,
      this.#transaction,
      this.#dedicated,
    ];
    this.#releaseError = undefined;
    this.#transaction = undefined;
    this.#dedicated = undefined;
    this.#savepoints = [];
    this.#copied = undefined;
    await transaction?.rollback();
    await dedicated?.close();
    return releaseError;
  }
}

/**
 * Returns the transaction mode for a BEGIN statement (READONLY is libSQL's keyword). A plain BEGIN gets 'write', since
 * a transaction that starts as a reader fails at its first write if another transaction has written meanwhile.
 */
function modeOf({ mode, name }: TransactionControl): TransactionMode {
  if (name === 'readonly') return 'read';
  return mode === 'deferred' ? 'deferred' : 'write';
}

/**
 * Whether a statement may change the state of an SQLite connection, and so needs a dedicated connection. Functions that
 * only read such state, such as `changes()`, do not count: a newly opened connection would return wrong values.
 */
function setsState(sql: string): boolean {
  return classify(sql).kind === 'pragma' || setsLastingState(sql);
}

/** Whether a statement changes the state of an SQLite connection for good. `PRAGMA foreign_keys` does not count. */
function setsLastingState(sql: string): boolean {
  const { kind, pragma, target, isRead } = classify(sql);
  if (kind === 'pragma')
    return pragma?.value !== undefined && !isRead && pragma.name !== 'foreign_keys';
  return kind === 'attach' || (kind === 'create' && target?.schema === 'temp');
}

function isDatabase(target: AdapterTarget): target is Database {
  return 'connection' in target;
}

/**
 * Opens a savepoint, and returns it as a transaction whose `commit` and `rollback` end only the savepoint. The client
 * offers savepoints only as `savepoint(callback)`, so the callback stays pending until one of the two is called.
 */
function openSavepoint(outer: Transaction): Promise<Transaction> {
  const opened = withResolvers<Transaction>();
  const decided = withResolvers<void>();
  const commit = (): Promise<void> => {
    decided.resolve();
    return ended;
  };
  const rollback = (): Promise<void> => {
    decided.reject(new QuorateError('TX_CLOSED', 'the savepoint was rolled back'));
    return ended.catch(() => undefined);
  };
  const ended = outer.savepoint((inner) => {
    opened.resolve(Object.assign(inner, { commit, rollback }));
    return decided.promise;
  });
  ended.catch(opened.reject);
  return opened.promise;
}

/** Replaces undefined parameters by NULL, as SQLite drivers do, because Quorate's client refuses undefined. */
export function toArguments(values: Parameters): Args {
  return mapParameters(values, (value) => (value ?? null) as InValue);
}

export function mapParameters<T>(
  values: Parameters,
  convert: (value: unknown) => T,
): T[] | Record<string, T> {
  if (Array.isArray(values)) return values.map(convert);
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, convert(value)]));
}

function adapterResult<R>(result: ResultSet): AdapterResult<R> {
  const { columns, rowsAffected, lastInsertRowid } = result;
  const rows = result.rows.map((row) => plainRow(row, columns) as R);
  return { columns, rows, rowsAffected, lastInsertRowid };
}

/** Returns a rowid as a number, or as a bigint if a number would lose precision. */
export function asNumber(rowid: bigint | undefined): number | bigint | undefined {
  const number = Number(rowid);
  return Number.isSafeInteger(number) ? number : rowid;
}

/**
 * Returns a row as a plain object. As in SQLite drivers, the last of several columns with the same name wins, and blobs
 * are Buffers.
 */
function plainRow(row: Row, columns: readonly string[]): unknown {
  return Object.fromEntries(Array.from(row, (value, index) => [columns[index], plainValue(value)]));
}

function plainValue(value: Value): Value {
  if (!isBytes(value)) return value;
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}
