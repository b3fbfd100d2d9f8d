import type { LogIndex, Member, NodeId, QuorateError, Role, Value } from '../common/base/public.ts';
import type {
  CopyOptions,
  CopyResult,
  DatabaseRestoreOptions,
  DatabaseRestoreResult,
} from './restore-types.ts';
import type { RowChange, RowChangesOptions } from './row-change.ts';
import type { DatabaseEvents, Schema, SchemaOptions } from './schema/types.ts';
import type { NodeStatusReport } from './status-types.ts';
import type { Tokens } from './token-types.ts';

export type * from './restore-types.ts';
export type * from './row-change.ts';
export type * from './schema/events.ts';
export type * from './schema/status-types.ts';
export type * from './schema/types.ts';
export type * from './status-types.ts';
export type * from './token-types.ts';

/**
 * Values that a parameter can have. Booleans become 1 and 0, buffers become blobs, and a `Float32Array` becomes the blob
 * of a vector. A `Date` becomes a text like `2026-12-20T09:00:00.000Z`. To compare a date with results of datetime(),
 * use `timestamp(date)` or `datetime(?)`.
 */
export type InValue = Value | boolean | Date | ArrayBuffer | Float32Array;

/**
 * Positional parameters, or named ones with or without the prefix of the placeholder. Each placeholder needs a value,
 * which is null for an SQL NULL. A statement that lacks one is refused with the code PARAMETERS.
 */
export type Args = readonly InValue[] | Readonly<Record<string, InValue>> | NamedObject;

/**
 * Named parameters in an object whose type is an interface, which TypeScript does not accept as a Record. Its values
 * are checked at run time. The `never` properties rule out arrays, dates, maps, buffers and functions.
 */
export type NamedObject = object & {
  readonly [Symbol.iterator]?: never;
  readonly [Symbol.toPrimitive]?: never;
  readonly [Symbol.toStringTag]?: never;
  readonly [Symbol.hasInstance]?: never;
};

/** SQL text, or an object with SQL and its arguments, such as the template tag `sql` returns. */
export type Statement = string | { readonly sql: string; readonly args?: Args | undefined };

/** One statement of a batch: a `Statement`, or a pair of SQL text and parameters. */
export type BatchStatement = Statement | readonly [sql: string, args?: Args | undefined];

/**
 * A row has an own enumerable property for each column name. Indices, an iterator over all values and `length` are on
 * the prototype, which all rows of a statement share. Some column names need care:
 * - a column named `length` or named by a number hides that property: in `select a, b as "0"`, `row[0]` is `b`. The
 *   iterator always yields all values in order, and the result's `columns` gives their number
 * - if several columns have the same name, the name refers to the first; the others are reached by index
 */
export interface Row {
  readonly length: number;
  [Symbol.iterator](): IterableIterator<Value>;
  [index: number]: Value;
  [name: string]: Value;
}

/**
 * A row with the option `rows: 'plain'`: an object with only its columns. React's server components, SvelteKit and Nuxt
 * can serialise it, and `node:assert` can compare it. If several columns have the same name, the first keeps the name,
 * and the others become `name:1`, `name:2`, as SQLite names them in a subquery.
 */
export interface PlainRow {
  [name: string]: Value;
}

/** Form of rows: 'indexed' gives `Row`, 'plain' gives `PlainRow`. */
export type RowForm = 'indexed' | 'plain';

/** Options that select plain rows. Overloads use this type to return `PlainRow`. */
export interface PlainRows {
  readonly rows: 'plain';
}

/** The node that executed a statement. */
export interface ExecutedBy {
  readonly id: NodeId;
  /** HOST:PORT that the node advertises. */
  readonly address: string;
}

/** The result of a statement. */
export interface ResultSet<R = Row> {
  readonly columns: string[];
  /** Declared types of the columns; '' for expressions. */
  readonly columnTypes: string[];
  readonly rows: R[];
  readonly rowsAffected: number;
  /** Id of the row that the statement inserted; 0 if it only changed other rows, undefined if it changed nothing. */
  readonly lastInsertRowid: bigint | undefined;
  /** Raft log index of a write, or of the state that a read has seen; 0 if the server does not report it. */
  readonly index: LogIndex;
  readonly executedBy: ExecutedBy;
  /** Returns plain data for JSON, with 64-bit integers as text and blobs as base64. */
  toJSON(): unknown;
}

/**
 * What a read is guaranteed to see:
 * - 'linearizable': every write that was acknowledged before the read began
 * - 'lease': the same, provided that clocks drift by at most 10% and no virtual machine is paused. A node that holds a
 *   read lease answers without asking another one; in a cluster of three voters, each of them can hold one
 * - 'session': the writes of this session, and never an older state than it has seen before
 * - 'local': the current state of the replica, which may be stale
 */
export type Consistency = 'linearizable' | 'lease' | 'session' | 'local';

/** Type of integers in results. Beyond a number's range, 'auto' gives a bigint and 'number' throws INTEGER_RANGE. */
export type Integers = 'auto' | 'number' | 'bigint';

/** Server for reads: the leader, any server, or the server with this address. */
export type ReadFrom = 'leader' | 'any' | (string & {});

/** Options of a single call. Options of a database apply to all of its calls that do not set their own. */
export interface CallOptions {
  /** Aborts the call. A write that was already sent may still take effect; the error's `outcome` says what is known. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit of the whole call with all its retries, in milliseconds. Default 30 000. */
  readonly timeoutMs?: number | undefined;
  /** What a read is guaranteed to see. Default 'linearizable'; in a session 'session'. */
  readonly consistency?: Consistency | undefined;
  /** Type of integers in results. Default 'auto'. */
  readonly integers?: Integers | undefined;
  /** Form of rows. Default 'indexed'. */
  readonly rows?: RowForm | undefined;
  /** How far the replica may lag behind the leader. Applies only with consistency 'local'. */
  readonly maxStaleness?:
    | { readonly ms?: number | undefined; readonly entries?: number | undefined }
    | undefined;
  /** Server for reads (writes go to the leader). Default: the node in this process if any, otherwise the leader. */
  readonly readFrom?: ReadFrom | undefined;
  /**
   * Idempotency key: a write that is sent again with the same key, even by another process, does not run again and
   * returns its first result. For `execute`, `query`, `first` and `batch` of a database, session or connection. Keys
   * are kept for a day. Throws KEY_REUSED if the key belongs to another write.
   */
  readonly key?: string | undefined;
}

/** When a transaction waits for the write lock: as it begins ('write'), or at its first write ('deferred'). */
export type TransactionMode = 'write' | 'read' | 'deferred';

/** Options of `transaction`. */
export interface TransactionOptions extends CallOptions {
  /**
   * Time limit of the whole transaction in ms, including the wait for the write lock, the commit and all retries. Its
   * calls may have shorter limits. Default: no overall limit, but each call has the database's `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
  /** Whether the transaction takes the write lock at once, at its first write, or only reads. Default 'write'. */
  readonly mode?: TransactionMode | undefined;
  /** The server rolls the transaction back when nothing arrives for this long, in milliseconds. Default 5 000. */
  readonly idleMs?: number | undefined;
  /** Maximum number of times that the function is run again after a transient error caused a rollback. Default 0. */
  readonly retries?: number | undefined;
}

/** Common calls of a database, a session, a connection and a transaction. */
export interface Executor<D extends object = Row> {
  /**
   * Runs one statement.
   * @example
   * const result = await db.execute('insert into item (name) values (?)', ['lamp']);
   * console.log(result.lastInsertRowid);
   */
  execute(statement: Statement): Promise<ResultSet<D>>;
  execute(
    sql: string,
    args: Args | undefined,
    options: CallOptions & PlainRows,
  ): Promise<ResultSet<PlainRow>>;
  execute(sql: string, args?: Args, options?: CallOptions): Promise<ResultSet<D>>;
  /**
   * Runs one statement and returns its rows.
   * @example const rows = await db.query<{ name: string }>('select name from item where id > ?', [10]);
   */
  query<R extends object = D>(statement: Statement): Promise<R[]>;
  query<R extends object = PlainRow>(
    sql: string,
    args: Args | undefined,
    options: CallOptions & PlainRows,
  ): Promise<R[]>;
  query<R extends object = D>(sql: string, args?: Args, options?: CallOptions): Promise<R[]>;
  /**
   * Runs one statement and returns its first row, or undefined.
   * @example const item = await db.first('select * from item where id = :id', { id: 7 });
   */
  first<R extends object = D>(statement: Statement): Promise<R | undefined>;
  first<R extends object = PlainRow>(
    sql: string,
    args: Args | undefined,
    options: CallOptions & PlainRows,
  ): Promise<R | undefined>;
  first<R extends object = D>(
    sql: string,
    args?: Args,
    options?: CallOptions,
  ): Promise<R | undefined>;
  /**
   * Returns rows one after another, all from one version of the database. Memory stays bounded, however many there are.
   * Leaving the loop early ends the statement on the server. The call's `timeoutMs` limits the whole stream; without
   * it, each wait for more rows may take 30 s, or the database's `timeoutMs` if that is longer.
   * @example for await (const row of db.stream('select * from log')) console.log(row);
   */
  stream<R extends object = D>(statement: Statement): AsyncIterableIterator<R>;
  stream<R extends object = PlainRow>(
    sql: string,
    args: Args | undefined,
    options: CallOptions & PlainRows,
  ): AsyncIterableIterator<R>;
  stream<R extends object = D>(
    sql: string,
    args?: Args,
    options?: CallOptions,
  ): AsyncIterableIterator<R>;
  /**
   * Runs several statements as one transaction, in one round trip: all of them take effect, or none.
   * @example await db.batch(['delete from item', ['insert into item (name) values (?)', ['lamp']]]);
   */
  batch(
    statements: readonly BatchStatement[],
    mode: TransactionMode | undefined,
    options: CallOptions & PlainRows,
  ): Promise<ResultSet<PlainRow>[]>;
  batch(
    statements: readonly BatchStatement[],
    mode?: TransactionMode,
    options?: CallOptions,
  ): Promise<ResultSet<D>[]>;
  /**
   * Runs all statements of an SQL script and discards their rows. Each commits by itself, unless the script has BEGIN.
   * @example await db.executeMultiple('create table a (x); create table b (y);');
   */
  executeMultiple(sql: string, options?: CallOptions): Promise<void>;
  /**
   * Prepares a statement that will run several times.
   * @example
   * const insert = db.prepare('insert into item (name) values (?)');
   * await insert.execute(['lamp']);
   */
  prepare<R extends object = D>(sql: string): Prepared<R>;
}

/** Information from the server about a statement that has not run. */
export interface StatementInfo {
  readonly readonly: boolean;
  readonly parameters: readonly string[];
  readonly columns: readonly string[];
  readonly columnTypes: readonly string[];
}

/** A statement that runs several times, made by `prepare`. */
export interface Prepared<R extends object = Row> extends Disposable {
  readonly sql: string;
  /** Asks the server about the statement, and keeps the answer. Throws if the statement has an error. */
  describe(options?: CallOptions): Promise<StatementInfo>;
  execute(args?: Args, options?: CallOptions): Promise<ResultSet<R>>;
  all(args?: Args, options?: CallOptions): Promise<R[]>;
  first(args?: Args, options?: CallOptions): Promise<R | undefined>;
  stream(args?: Args, options?: CallOptions): AsyncIterableIterator<R>;
}

/**
 * An open transaction. It is rolled back if it is disposed or closed before a commit. Several async tasks may share it:
 * their statements run one after another, and never inside another task's batch or savepoint. Once a commit or rollback
 * has begun, calls fail with TX_CLOSED.
 */
export interface Transaction<D extends object = Row> extends Executor<D>, AsyncDisposable {
  /**
   * Commits after all earlier calls. If an earlier call was not awaited and fails, or its async task makes further
   * calls, this rolls back and throws TX_UNFINISHED. Calling `commit` again gives the same result.
   */
  commit(): Promise<void>;
  /** Rolls the transaction back if it is still open. */
  rollback(): Promise<void>;
  /** Rolls the transaction back if it is still open, without waiting. */
  close(): void;
  readonly closed: boolean;
  /**
   * Runs a function, and undoes its statements if it fails. Savepoints of several tasks run one after another. Calls
   * that the function makes on the outer transaction belong to the savepoint, too. The inner handle is valid until the
   * function returns; a timer or worker that it started may then use the outer one, unless the savepoint was undone.
   * @example await tx.savepoint(async (inner) => { await inner.execute('delete from item'); });
   */
  savepoint<T>(run: (transaction: Transaction<D>) => Promise<T>): Promise<T>;
}

/** Methods that a database, a session and a connection have in common. All three can begin a transaction. */
export interface Transactional<D extends object = Row> extends Executor<D>, AsyncDisposable {
  /**
   * Runs a function in a transaction, which commits when the function returns, and is rolled back when it throws.
   * @example
   * await db.transaction(async (tx) => {
   *   await tx.execute('update account set amount = amount - 5 where id = 1');
   *   await tx.execute('update account set amount = amount + 5 where id = 2');
   * });
   */
  transaction<T>(
    run: (transaction: Transaction<PlainRow>) => Promise<T>,
    options: TransactionOptions & PlainRows,
  ): Promise<T>;
  transaction<T>(
    run: (transaction: Transaction<D>) => Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;
  /**
   * Opens a transaction that the caller commits or rolls back.
   * @example
   * await using tx = await db.transaction('write');
   * await tx.execute('delete from item');
   * await tx.commit();
   */
  transaction(
    mode: TransactionMode | undefined,
    options: TransactionOptions & PlainRows,
  ): Promise<Transaction<PlainRow>>;
  transaction(mode?: TransactionMode, options?: TransactionOptions): Promise<Transaction<D>>;
}

/** Options of `Database.connection`. */
export interface ConnectionOptions extends Pick<CallOptions, 'signal' | 'timeoutMs'> {
  /** Idle time in ms after which the server rolls back a transaction on this connection. Default 5 000. */
  readonly idleMs?: number | undefined;
}

/**
 * One SQLite connection, which the program holds until it closes it. Everything that SQLite keeps on a connection lasts
 * from call to call: settings such as `PRAGMA foreign_keys = OFF`, temporary tables, attached databases,
 * last_insert_rowid(). Calls run one after another, and transactions and batches run on this connection. It ends if its
 * node loses leadership. Then every call fails with CONNECTION_LOST, and nothing is repeated on another connection,
 * which would lack the settings.
 */
export interface DatabaseConnection<D extends object = Row> extends Transactional<D> {
  readonly closed: boolean;
  /** Whether a transaction is open, begun by `transaction` or by a statement. */
  readonly inTransaction: boolean;
  /** Rolls an open transaction back and discards all state of the connection. */
  close(): Promise<void>;
}

/** Options of a synchronous read from the replica in this process (`Database.local`). */
export type LocalOptions = Pick<CallOptions, 'maxStaleness' | 'integers' | 'rows'>;

/** How current the data of a replica is. */
export interface LocalState {
  /** Log index of the newest change of this database that this replica has applied. */
  readonly index: LogIndex;
  /**
   * Maximum age of the data, in milliseconds: the replica has everything that was committed at least this long ago.
   * Infinity until the node has heard from a leader.
   */
  readonly ageMs: number;
  /** Number of log entries that the node knows to be committed and has not applied. */
  readonly lag: number;
}

/**
 * Reads the replica in this process synchronously, on the caller's thread and without the network. A write may be
 * acknowledged a moment before it is visible here, even if this node made it; use a session to see your own writes. A
 * long query blocks the caller's thread.
 */
export interface LocalReader<D extends object = Row> {
  /**
   * Returns the rows of one query. Throws QuorateError: TOO_STALE, DATABASE_NOT_FOUND (this replica lacks the database,
   * perhaps only for now), SQLITE_READONLY, STATEMENT_TOO_LONG, CLOSED, and SQLite's codes.
   * @example const items = db.local?.all<{ name: string }>('select name from item', [], { maxStaleness: { ms: 500 } });
   */
  all<R extends object = D>(statement: Statement): R[];
  all<R extends object = PlainRow>(
    sql: string,
    args: Args | undefined,
    options: LocalOptions & PlainRows,
  ): R[];
  all<R extends object = D>(sql: string, args?: Args, options?: LocalOptions): R[];
  /** Returns the first row of a query, or undefined, and does not compute the others. Throws what `all` throws. */
  get<R extends object = D>(statement: Statement): R | undefined;
  get<R extends object = PlainRow>(
    sql: string,
    args: Args | undefined,
    options: LocalOptions & PlainRows,
  ): R | undefined;
  get<R extends object = D>(sql: string, args?: Args, options?: LocalOptions): R | undefined;
  /**
   * Runs several queries on one version of the database. `run` must be synchronous: its reader closes when it returns.
   * @example const sums = db.local?.snapshot((r) => [r.get('select sum(x) from a'), r.get('select sum(x) from b')]);
   */
  snapshot<T>(run: (reader: LocalReader<D>) => T): T;
  /** How current this replica's data is, or inside `snapshot()` the snapshot's data. Throws DATABASE_NOT_FOUND. */
  readonly state: LocalState;
}

/** Options of `Database.backup`. */
export interface BackupOptions extends Pick<CallOptions, 'signal' | 'readFrom'> {
  /** Time limit of the whole backup in milliseconds. Default: no limit as long as data arrives. */
  readonly timeoutMs?: number | undefined;
  /**
   * 'local' copies the node's present data, even if the cluster has no leader. 'linearizable', the default, copies
   * everything committed before the call.
   */
  readonly consistency?: 'linearizable' | 'local' | undefined;
  /** Called from time to time with the number of pages (4096 bytes each) copied so far, and the total number. */
  readonly progress?: ((donePages: number, totalPages: number) => void) | undefined;
}

/** Result of `Database.backup`. */
export interface BackupResult {
  /** The file has everything committed up to this log index, and perhaps more. 0 if the server is C dqlite. */
  readonly index: LogIndex;
  /** Size of the backup in pages of 4096 bytes. */
  readonly pages: number;
}

/** Options of `Database.lock`. */
export interface LockOptions {
  /** Aborting this signal ends the wait for the lock or, once the lock is held, aborts `Lock.signal`. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit for getting the lock, in milliseconds. 0 takes the lock only if it is free. Default 30 000. */
  readonly timeoutMs?: number | undefined;
}

/**
 * A lock that this program holds. Writes through its methods fail with LOCK_LOST once another program may hold the
 * lock, or once the function given to `Database.lock` has returned. Writes through the `Database` are not checked.
 */
export interface Lock<D extends object = Row> {
  readonly name: string;
  /**
   * The fencing token, which grows with each holder. A service outside the database can refuse a token lower than one
   * it has seen.
   */
  readonly token: number;
  /** Aborted when the lock may be lost, when the database is closed, or when `LockOptions.signal` is aborted. */
  readonly signal: AbortSignal;
  /**
   * A statement that fails unless the lock is held. Run it first to guard a transaction begun outside this object.
   * @example await trx.execute(lock.fence);
   */
  readonly fence: { readonly sql: string; readonly args: readonly InValue[] };
  execute(sql: string, args?: Args, options?: CallOptions): Promise<ResultSet<D>>;
  batch(statements: readonly BatchStatement[], options?: CallOptions): Promise<ResultSet<D>[]>;
  transaction<T>(
    run: (transaction: Transaction<D>) => Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;
}

/** Options of `Database.once`. */
export interface JobOptions extends Pick<CallOptions, 'signal'> {
  /**
   * Interval: a number with s, m, h or d, such as '90s' or '1h'. Times are counted from 1970 in UTC, so '1h' is every
   * full hour and '1d' is midnight in UTC.
   */
  readonly every: Every;
  /**
   * Time of day for `every: '1d'`, such as '03:00'. If daylight saving time skips this time, the job runs later by the
   * length of the skipped period.
   */
  readonly at?: string | undefined;
  /** Time zone of `at`, such as 'Europe/Vienna'. Default 'UTC'. */
  readonly timeZone?: string | undefined;
  /** Called when the job's function fails. The job is not retried before its next time. Default: a process warning. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

export type Every = `${number}${'s' | 'm' | 'h' | 'd'}`;

export interface CloseOptions {
  /** Time in ms for running writes and open transactions to finish; 0 withdraws them at once. Default 5000. */
  readonly graceMs?: number | undefined;
}

/** A scheduled job that this program has registered with `Database.once`. */
export interface Job extends AsyncDisposable {
  /** Stops running the job in this program. If a run is in progress here, aborts its signal and waits for its end. */
  close(): Promise<void>;
}

/** Options of `Database.changes`. */
export interface ChangesOptions extends Pick<CallOptions, 'signal'> {
  /** Reports only changes of these tables. Default: all tables. */
  readonly tables?: readonly string[] | undefined;
  /** Reports changes after this log index, such as the `index` of a `Change` or of a `ResultSet`. Default: from now. */
  readonly after?: LogIndex | number | undefined;
}

/** The tables that transactions have changed since the previously reported `Change`. */
export interface Change {
  /** All changes up to this log index have been reported. */
  readonly index: LogIndex;
  readonly tables: readonly string[];
}

/** One database of a cluster. */
export interface Database<D extends object = Row> extends Transactional<D> {
  readonly name: string;
  readonly closed: boolean;
  /**
   * Returns a session, whose reads see its writes and never go back in time, also on followers. The token of an earlier
   * session, for example from a cookie, continues that session.
   * @example const session = db.session(cookies.get('quorate'));
   */
  session(token?: string): Session<D>;
  /**
   * Holds one SQLite connection, so that its state lasts between calls. A database's own calls may use any connection.
   * @example
   * await using connection = await db.connection();
   * await connection.execute('PRAGMA foreign_keys = OFF');
   * await connection.transaction(async (tx) => { await tx.execute('drop table parent'); });
   */
  connection(options?: ConnectionOptions): Promise<DatabaseConnection<D>>;
  /** Synchronous reads from the replica in this process. Undefined for a client from `connect()`, which has none. */
  readonly local: LocalReader<D> | undefined;
  /**
   * Copies the database as it is at one moment into a new SQLite file, which appears when it is complete. Reads and
   * writes continue. Throws FILE_EXISTS, FILE_FAILED, DISK_FULL, DATABASE_NOT_FOUND, CONNECTION_LOST.
   * @example await db.backup(`backups/app-${new Date().toISOString().slice(0, 10)}.sqlite`);
   */
  backup(toFile: string, options?: BackupOptions): Promise<BackupResult>;
  /**
   * Replaces the database in one transaction, while the cluster runs. `from` is a SQLite file, or the directory or
   * `s3://BUCKET/PREFIX` of scheduled backups. Locks that are held stay held. Throws NOT_A_DATABASE, BACKUP_NOT_FOUND,
   * DATABASE_NOT_FOUND, DATABASE_EXISTS, NO_SUCH_TABLE, TX_TOO_LARGE, and OUTCOME_UNKNOWN like other writes.
   * @example await db.restore('/mnt/backup/quorate', { at: new Date('2026-12-20T14:35:00Z') });
   * @example await db.restore('before.sqlite', { tables: ['customer'] });
   */
  restore(from: string, options?: DatabaseRestoreOptions): Promise<DatabaseRestoreResult>;
  /**
   * Copies the database as it is at one moment to a new name in the same cluster. The copy appears whole or not at all.
   * Throws DATABASE_NOT_FOUND, DATABASE_EXISTS, DATABASE_NAME, TX_TOO_LARGE, and OUTCOME_UNKNOWN like other writes.
   * @example await node.database('template').copyTo('customer-18');
   */
  copyTo(name: string, options?: CopyOptions): Promise<CopyResult>;
  /**
   * Deletes the database with all its data, on all members. If a program continues to use its name, it finds an empty
   * database. Throws DATABASE_NOT_FOUND, and OUTCOME_UNKNOWN like other writes.
   */
  deleteDatabase(options?: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<void>;
  /**
   * Waits for a lock and runs a function while holding it. Only one function in the whole cluster holds the lock at a
   * time. The lock is free again when the function has ended, or about 15 s after its process has died. Throws TIMEOUT,
   * and LOCK_LOST if the lock was lost before the function had ended.
   * @example
   * await db.lock('report', { timeoutMs: 5_000 }, async (lock) => {
   *   await lock.execute('update report set state = ?', ['sent']);
   * });
   */
  lock<T>(name: string, options: LockOptions, run: (lock: Lock<D>) => Promise<T>): Promise<T>;
  /**
   * Runs a function on a schedule, each time in one of the programs that have called this with the same name. No
   * scheduled run starts twice. If a program dies during a run, another program takes over from the next run.
   * @example db.once('newsletter', { every: '1h' }, async (lock, time) => { await send(time, lock.signal); });
   */
  once(name: string, options: JobOptions, run: (lock: Lock<D>, time: Date) => Promise<void>): Job;
  /**
   * Yields the names of changed tables, in the order of the transactions, from any node. Changes in quick succession
   * are combined.
   * @example for await (const { index, tables } of db.changes({ tables: ['item'] })) console.log(index, tables);
   */
  changes(options?: ChangesOptions): AsyncIterableIterator<Change>;
  /**
   * Yields each changed row, in order, from any node. The first call makes the database log changes of these tables.
   * @example for await (const { table, old, new: row } of db.changes({ rows: ['item'] })) console.log(table, old, row);
   */
  changes(options: RowChangesOptions): AsyncIterableIterator<RowChange>;
  /**
   * Yields the rows of a query, and yields them again whenever they have changed.
   * @example for await (const items of db.live('select * from item')) show(items);
   */
  live<R extends object = D>(
    sql: string,
    args?: Args,
    options?: CallOptions & Pick<ChangesOptions, 'tables'>,
  ): AsyncIterableIterator<R[]>;
  /** The schema with its migrations; undefined unless the option `schema` was given. */
  readonly schema: Schema | undefined;
  /**
   * Calls the listener for events of the schema, if the option `schema` was given. Returns a function that removes it.
   * @example db.on('fenced', ({ reason }) => { console.error(reason); });
   */
  on<E extends keyof DatabaseEvents>(
    event: E,
    listener: (event: DatabaseEvents[E]) => void,
  ): () => void;
  /**
   * Refuses new calls, and gives running writes and open transactions `graceMs` to finish. Then it ends all calls with
   * CLOSED. A write that was still waiting has the outcome 'rolled-back'.
   */
  close(options?: CloseOptions): Promise<void>;
}

/** A database with any form of rows. */
export type AnyDatabase = Database<PlainRow>;

/** Runs SQL for one user, whose reads see their own writes and never go back in time. `token` resumes the session. */
export interface Session<D extends object = Row> extends Transactional<D> {
  readonly token: string;
}

/** Message on the `node:diagnostics_channel` named `quorate:statement`, sent when a call that ran SQL has ended. */
export interface StatementEvent {
  readonly database: string;
  /** For a batch, the texts of its statements one after another. */
  readonly sql: string;
  /** Time at which the call began, in ms since 1970. */
  readonly startedAt: number;
  readonly durationMs: number;
  /** Number of returned rows. */
  readonly rows: number;
  readonly rowsAffected: number;
  /** Error of the call; its `outcome` tells what happened to a write. */
  readonly error: QuorateError | undefined;
  /** Returns each statement's parameters. It is a function so that logging the event does not print their values. */
  parameters(): readonly (readonly Value[] | Readonly<Record<string, Value>>)[];
}

/** Checksum of one database's pages on one replica. */
export interface DatabaseDigest {
  /** Index of the last applied log entry. Replicas at the same index have equal digests. */
  readonly index: LogIndex;
  readonly pages: number;
  /** SHA-256 of the database's pages, in hexadecimal digits. */
  readonly sha256: string;
}

/** Reads and changes the cluster's membership, and queries the state of individual nodes. */
export interface Cluster {
  readonly tokens: Tokens;
  /** Returns the names of all databases, or those matching a pattern like `'customer-*'`. Not supported by C dqlite. */
  databases(pattern?: string, options?: CallOptions): Promise<string[]>;
  /** Returns the leader, or undefined if there is none at the moment. */
  leader(options?: CallOptions): Promise<Member | undefined>;
  members(options?: CallOptions): Promise<Member[]>;
  /** Adds a node to the cluster as a spare, which neither votes nor stores the log. `assign` changes its role. */
  add(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  assign(id: NodeId, role: Role, options?: CallOptions): Promise<void>;
  remove(id: NodeId, options?: CallOptions): Promise<void>;
  /** Moves leadership to this voter. By default the leader chooses one. */
  transfer(to?: NodeId, options?: CallOptions): Promise<void>;
  /** Returns a node's failure domain and weight. Both guide the choice of voters, where lower weights come first. */
  describe(
    id: NodeId,
    options?: CallOptions,
  ): Promise<{ readonly failureDomain: number; readonly weight: number }>;
  /** Returns the state of the node at this address. Not supported by nodes that run C dqlite. */
  status(address: string, options?: CallOptions): Promise<NodeStatusReport>;
  /** Returns the checksum of a database on the node at this address. Not supported by nodes that run C dqlite. */
  digest(address: string, database: string, options?: CallOptions): Promise<DatabaseDigest>;
}

/** Defaults for all calls of a database. */
export interface DatabaseOptions
  extends Pick<CallOptions, 'consistency' | 'integers' | 'rows' | 'timeoutMs' | 'readFrom'> {
  /** Migrations that this program knows and takes part in. */
  readonly schema?: SchemaOptions | undefined;
}
