import {
  checkOption,
  LIMITS,
  logIndex,
  QuorateError,
  shareClass,
  utf8,
} from '../../common/base/index.ts';
import { connectToFreshNode } from '../backup/backup-source.ts';
import { type BackupSource, notFound, receiveBackup } from '../backup/receive-backup.ts';
import type { Call } from '../call.ts';
import { closedError, hasCode, invalidArgument, notExecuted } from '../call-errors.ts';
import type {
  ClientContext,
  DeclaredCode,
  FileLocation,
  Queues,
  Template,
} from '../client-context.ts';
import { graceOf, waitWhile } from '../closing.ts';
import { FeedReads } from '../coordination/feed-reads.ts';
import { ScheduledJob } from '../coordination/job.ts';
import { Locks } from '../coordination/lock.ts';
import { followRows } from '../coordination/row-changes.ts';
import { checkChangesOptions, TableChanges } from '../coordination/table-changes.ts';
import { DatabaseReader, type LocalMode, type LocalView } from '../in-process/local-reader.ts';
import { CANCEL_ANSWER_MS } from '../links/exchange.ts';
import type { LinkStream } from '../links/link.ts';
import { checkBackupOptions, NO_OPTIONS } from '../options.ts';
import { checkCopyArguments, checkRestoreArguments } from '../restore/restore-options.ts';
import { sendRestore } from '../restore/send-restore.ts';
import { SentStatements } from '../sent-statements.ts';
import { beginStream } from '../transactions/begin-stream.ts';
import { DedicatedConnection } from '../transactions/dedicated-connection.ts';
import { controlRequest } from '../transactions/server-transaction.ts';
import type {
  Args,
  BackupOptions,
  BackupResult,
  CallOptions,
  Change,
  ChangesOptions,
  CloseOptions,
  ConnectionOptions,
  CopyOptions,
  CopyResult,
  Database,
  DatabaseConnection,
  DatabaseEvents,
  DatabaseOptions,
  DatabaseRestoreOptions,
  DatabaseRestoreResult,
  DeleteOptions,
  Job,
  JobOptions,
  LocalReader,
  Lock,
  LockOptions,
  Queue,
  QueueStatus,
  Row,
  RowChange,
  RowChangesOptions,
  Schema,
  SchemaEvent,
  SchemaOptions,
  Session,
  Statement,
} from '../types/index.ts';
import { DatabaseEmitter } from './database-emitter.ts';
import { SessionPosition } from './session-position.ts';
import { TransactionalHandle } from './transactional-handle.ts';

/** Calls `start`, which begins the next call of a write. */
type WriteStep = <T>(start: () => T) => T;

/** A database that is reached through connections to its servers. */
export class DatabaseHandle extends TransactionalHandle implements Database {
  readonly local: LocalReader | undefined;
  /** True once `close` has begun to refuse new API calls. Transactions that are already open may continue. */
  isClosing = false;
  schema: Schema | undefined;
  readonly #emitter = new DatabaseEmitter();
  /**
   * The open connections and busy sessions of this database, which `close` must end. Idle sessions are left out:
   * applications need not close sessions, so keeping them here would leak memory.
   */
  readonly active = new Set<TransactionalHandle>();
  readonly locks = new Locks(this);
  readonly #feedReads = new FeedReads(this);
  readonly #changes = new TableChanges(this, this.#feedReads);
  readonly #onClose: () => void;
  #queues: Queues | undefined;
  /** Set once the grace period of `close` is over. */
  #cancelled: Promise<void> | undefined;
  #writesInSteps = 0;

  constructor(
    context: ClientContext,
    name: string,
    defaults: DatabaseOptions,
    onClose: () => void,
  ) {
    super(context, name, defaults, new SessionPosition());
    checkOption('database', name, ['a name', (value) => typeof value === 'string']);
    const bytes = utf8(name).length;
    if (bytes === 0 || bytes > LIMITS.databaseNameBytes || name.includes('\0')) {
      throw invalidArgument(
        `a database name must be 1 to ${LIMITS.databaseNameBytes} bytes long and must not contain NUL`,
      );
    }
    this.#onClose = onClose;
    const { localPages } = context;
    const open = (mode: LocalMode): LocalView => {
      if (this.closed || localPages === undefined) throw closedError('database');
      this.declaration.acceptInBackground();
      return localPages.open(name, mode, this.declared?.declaration ?? '');
    };
    const note = (sql: string) => this.declared?.sent?.note(sql);
    this.local = localPages && new DatabaseReader(open, defaults, note);
    if (defaults.schema !== undefined) this.joinMigrations(defaults.schema);
  }

  get databaseHandle(): DatabaseHandle {
    return this;
  }

  /**
   * Announces this application's migrations to the cluster, and applies or awaits them until the database is closed.
   */
  joinMigrations(options: SchemaOptions): Schema {
    const { openSchema } = this.context;
    if (openSchema === undefined) {
      throw invalidArgument('this client does not support schema migrations');
    }
    const emit = (event: SchemaEvent): unknown =>
      this.#emitter.emit(event, (each) => options.onEvent?.(each));
    const sent = new SentStatements(options.release ?? '', this.context.clock);
    this.declaration.update({ sent });
    this.schema = openSchema(this, { ...options, onEvent: emit });
    return this.schema;
  }

  session(token?: string): Session {
    if (this.closed) throw closedError('database');
    return new SessionHandle(this, token);
  }

  feedStartSession(): Session {
    return new FeedStartSession(this);
  }

  async connection(options: ConnectionOptions = {}): Promise<DatabaseConnection> {
    const accepting = this.declaration.untilAccepted(options);
    if (accepting !== undefined) await accepting;
    const opened = { database: this.name, idleMs: options.idleMs ?? 0, readOnly: false };
    // Open the connection with `select changes()`, which only a leader answers, so that it ends up at the leader.
    const first = this.runOf(controlRequest('select changes()'), NO_OPTIONS);
    const stream = await this.within(options, (call) =>
      beginStream(this.context, opened, first, call),
    );
    return this.connectionOn(stream, opened.idleMs);
  }

  /** Makes a dedicated connection of a stream that has no open transaction. */
  connectionOn(stream: LinkStream, idleMs: number): DatabaseConnection {
    const rollback = this.runOf(controlRequest('rollback'), NO_OPTIONS);
    const { deadlines } = this.context;
    return new ConnectionHandle(this, new DedicatedConnection(stream, deadlines, idleMs, rollback));
  }

  lock<T>(name: string, options: LockOptions, run: (lock: Lock) => Promise<T>): Promise<T> {
    return this.locks.hold(name, options, run);
  }

  once(name: string, options: JobOptions, run: (lock: Lock, time: Date) => Promise<void>): Job {
    if (this.closed) throw closedError('database');
    return new ScheduledJob(this, name, options, run);
  }

  queue<T>(name: string): Queue<T> {
    return this.#openQueues().open(name);
  }

  async queues(options?: CallOptions): Promise<QueueStatus[]> {
    return await this.#openQueues().list(options);
  }

  #openQueues(): Queues {
    if (this.closed) throw closedError('database');
    this.#queues ??= this.context.openQueues?.(this);
    if (this.#queues === undefined)
      throw invalidArgument('this client does not support job queues');
    return this.#queues;
  }

  changes(options?: ChangesOptions): AsyncIterableIterator<Change>;
  changes(options: RowChangesOptions): AsyncIterableIterator<RowChange>;
  changes(
    options: ChangesOptions | RowChangesOptions = {},
  ): AsyncIterableIterator<Change> | AsyncIterableIterator<RowChange> {
    checkChangesOptions(options);
    if ('rows' in options) return followRows(this, this.#feedReads, options);
    return this.#changes.follow(options);
  }

  live<R extends object = Row>(
    statement: Statement,
    args?: Args | readonly unknown[],
    options: CallOptions & Pick<ChangesOptions, 'tables'> = {},
  ): AsyncIterableIterator<R[]> {
    // Both are only passed to `execute`, which checks each value.
    return this.#changes.live<R>(statement, args as Args | undefined, options);
  }

  async backup(toFile: string, options: BackupOptions = {}): Promise<BackupResult> {
    const { backupDestination } = this.context;
    if (typeof toFile !== 'string' || toFile === '')
      throw invalidArgument('backup() needs the path of the file to write');
    if (backupDestination === undefined)
      throw invalidArgument('this client cannot write backups, because it has no access to files');
    checkBackupOptions(options);
    return await this.backupTo(backupDestination(toFile), options);
  }

  /** Like `backup`, for a file that need not have a path. */
  async backupTo(
    place: () => Promise<FileLocation>,
    options: BackupOptions,
  ): Promise<BackupResult> {
    const call = this.begin(options, options.timeoutMs ?? Number.POSITIVE_INFINITY);
    try {
      let index = logIndex(0);
      const connect = async (): Promise<BackupSource> => {
        const source = await connectToFreshNode(this, options);
        index = source.index;
        return source;
      };
      const pages = await receiveBackup(
        connect,
        place,
        call,
        this.context.random,
        options.progress,
      );
      return { index, pages };
    } finally {
      this.finish(call);
    }
  }

  /**
   * Downloads one node's data into a file, even if that data is stale. Resolves to the last log entry that the
   * file contains. Throws the errors of `receiveBackup`.
   */
  async copyFrom(address: string, place: FileLocation, signal: AbortSignal): Promise<number> {
    const call = this.begin({ signal }, Number.POSITIVE_INFINITY);
    try {
      let index: number | undefined;
      const onIndex = (last: number): void => {
        index = last;
      };
      const connect = async (): Promise<BackupSource> => {
        const connection = await this.context.pool.dial(address);
        return { connection, address, database: this.name, onIndex };
      };
      await receiveBackup(connect, () => Promise.resolve(place), call, this.context.random);
      if (index !== undefined) return index;
      throw new QuorateError('PROTOCOL', `${address} sent a database without its log index`);
    } finally {
      this.finish(call);
    }
  }

  async restore(
    from: string,
    options: DatabaseRestoreOptions = {},
  ): Promise<DatabaseRestoreResult> {
    const { restore } = this.context;
    if (restore === undefined)
      throw invalidArgument(
        'this client cannot restore backups, because it has no access to files',
      );
    if (this.closed) throw notExecuted(closedError('database'), true);
    checkRestoreArguments(from, options);
    return await restore(this, from, options);
  }

  async copyTo(name: string, options: CopyOptions = {}): Promise<CopyResult> {
    checkCopyArguments(this.name, name, options);
    const { replace: replaces = false, ...others } = options;
    const request = { database: name, source: this.name, replaces, tables: [], ...others };
    const { database, index, pages, changedPages } = await sendRestore(this, request);
    return { database, index, pages, changedPages };
  }

  async deleteDatabase({ keepTokens, ...options }: DeleteOptions = {}): Promise<void> {
    const sql = 'select page_count as pages from pragma_page_count';
    const [found] = await this.query(sql, [], { ...options, consistency: 'linearizable' });
    if (Number(found?.pages) === 0) throw notFound(this.name);
    const own = { ...options, isInternal: true };
    const pragma = `PRAGMA delete_database${keepTokens === true ? ' = keep_tokens' : ''}`;
    await this.transaction((transaction) => transaction.execute(pragma), own);
    this.declared?.accepted?.delete(this.name);
  }

  /** Sets the schema version that this client sends with later requests, for the server to check; '' = none. */
  declare(declaration: string): void {
    this.declaration.update({ declaration });
  }

  get declared(): DeclaredCode | undefined {
    return this.declaration.current();
  }

  /**
   * Returns a new handle of this or another database, whose requests carry no schema version. It can read the migration
   * tables even while the application's own requests are refused because its schema version does not fit the database.
   */
  observer(name = this.name): DatabaseHandle {
    const context = { ...this.context, declared: new Map(), templates: new Set<Template>() };
    const defaults = { ...this.defaults, schema: undefined, rows: 'indexed' } as const;
    return new DatabaseHandle(context, name, defaults, () => undefined);
  }

  on<E extends keyof DatabaseEvents>(
    event: E,
    listener: (event: DatabaseEvents[E]) => void,
  ): () => void {
    return this.#emitter.on(event, listener);
  }

  /** On SCHEMA_FENCED (a migration has locked this application out), refreshes `schema` if it has not noticed yet. */
  protected override failed(error: unknown): void {
    if (!hasCode(error, 'SCHEMA_FENCED')) return;
    if (this.schema?.reports.every(({ canServe }) => canServe) === true) this.schema.poke();
  }

  /**
   * Runs one write of the application that may take several calls. Once it has begun, `close` gives all of it the grace
   * period, and so admits the calls that it starts synchronously within `step`.
   */
  async writeInSteps<T>(write: (step: WriteStep) => Promise<T>): Promise<T> {
    if (this.isClosing) return await write((start) => start());
    this.#writesInSteps++;
    try {
      return await write((start) => this.#admit(start));
    } finally {
      this.#writesInSteps--;
    }
  }

  #admit<T>(start: () => T): T {
    const { isClosing } = this;
    this.isClosing = false;
    try {
      return start();
    } finally {
      this.isClosing = isClosing;
    }
  }

  override get isWriting(): boolean {
    return this.#writesInSteps > 0 || super.isWriting;
  }

  override async close(options?: CloseOptions): Promise<void> {
    const graceMs = graceOf(options);
    if (this.closed) return this.#cancelled;
    // Workers hold locks, which must outlast their jobs.
    if (this.#queues !== undefined) await this.#queues.close(graceMs);
    await this.locks.close();
    await this.schema?.close();
    if (this.schema !== undefined) this.declaration.returnToTemplate();
    this.isClosing = true;
    const isWriting = (): boolean =>
      !this.closed && [this, ...this.active].some((each) => each.isWriting);
    await waitWhile(this.context.clock, isWriting, graceMs);
    this.#cancelled ??= this.#cancelCalls();
    return this.#cancelled;
  }

  /** Cancels all calls, and waits for the server to say which of the cancelled writes have taken effect. */
  async #cancelCalls(): Promise<void> {
    const others = [...this.active];
    await Promise.all([super.close(), ...others.map((each) => each.close())]);
    const isWriting = (): boolean => [this, ...others].some((each) => each.isWriting);
    await waitWhile(this.context.clock, isWriting, CANCEL_ANSWER_MS);
    this.#onClose();
  }
}
shareClass(DatabaseHandle, 'DatabaseHandle');

/** A dedicated connection (`Database.connection`). It has the methods of a database, all run on this connection. */
class ConnectionHandle extends TransactionalHandle implements DatabaseConnection {
  readonly databaseHandle: DatabaseHandle;
  readonly #connection: DedicatedConnection;

  constructor(databaseHandle: DatabaseHandle, connection: DedicatedConnection) {
    const { dispatcher } = connection;
    const context = {
      ...databaseHandle.context,
      dispatcher,
      inProcess: undefined,
      transactions: undefined,
    };
    super(
      context,
      databaseHandle.name,
      { ...databaseHandle.defaults, readFrom: undefined },
      databaseHandle.position,
    );
    this.databaseHandle = databaseHandle;
    this.#connection = connection;
    databaseHandle.active.add(this);
  }

  get inTransaction(): boolean {
    return this.#connection.inTransaction;
  }

  protected override get isInTransaction(): boolean {
    return this.#connection.inTransaction && !this.#connection.closed;
  }

  /** Reads wait too, to stay in order. An open transaction goes on, since the feed may be waiting for its write lock. */
  protected override waitsForFeeds(): boolean {
    return !this.inTransaction;
  }

  protected override get isDedicated(): boolean {
    return true;
  }

  override close(): Promise<void> {
    const closed = super.close();
    this.#connection.destroy();
    return closed;
  }
}

/** A session: its reads see the session's own writes, and never an older state than an earlier read. */
class SessionHandle extends TransactionalHandle implements Session {
  readonly databaseHandle: DatabaseHandle;

  constructor(
    databaseHandle: DatabaseHandle,
    token: string | undefined,
    options?: DatabaseOptions,
  ) {
    const { context, name, defaults } = databaseHandle;
    super(
      context,
      name,
      { ...defaults, consistency: 'session', ...options },
      new SessionPosition(token),
    );
    this.databaseHandle = databaseHandle;
  }

  override get closed(): boolean {
    return super.closed || this.databaseHandle.closed;
  }

  override begin(options: CallOptions, timeoutMs?: number, limit?: Call): Call {
    const call = super.begin(options, timeoutMs, limit);
    this.databaseHandle.active.add(this);
    return call;
  }

  override finish(call: Call): void {
    super.finish(call);
    if (!this.isActive) this.databaseHandle.active.delete(this);
  }

  get token(): string {
    return this.position.token;
  }
}

/** The client's writes wait for this session, so it must neither wait with them nor depend on one particular node. */
class FeedStartSession extends SessionHandle {
  constructor(databaseHandle: DatabaseHandle) {
    super(databaseHandle, undefined, { consistency: 'linearizable', readFrom: undefined });
  }

  protected override waitsForFeeds(): boolean {
    return false;
  }
}
