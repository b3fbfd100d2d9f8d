import {
  assert,
  type BoundedCache,
  LIMITS,
  type Limits,
  type LogIndex,
  QuorateError,
  THRESHOLDS,
} from '../../../common/base/index.ts';
import type { MigrationClaim } from '../../../common/migration-rules/index.ts';
import {
  type Connection,
  type ConnectionHooks,
  type Engine,
  type Naming,
  STORED_NAMES,
  type Statement,
} from '../../engine/index.ts';
import type { PageStore, Seal } from '../../pages/index.ts';
import { DEFINITIONS, Fence, type OnlineMigrations } from '../../schema/index.ts';
import type { RequestFailure } from '../messages.ts';
import type { SqlSession } from '../statement/sql-session.ts';

/** SQLite cache sizes in pages: for the connection that autocommit writes share, and for a session's own. */
const WRITER_CACHE_PAGES = 1024;
const SESSION_CACHE_PAGES = 64;

/** A seal (a set of page changes on its way into the log) that is not committed yet. */
export interface SealInFlight {
  readonly sequence: number;
  /** The changed pages; undefined if the log entry deletes the database instead. */
  readonly seal: Seal | undefined;
  /** For page changes that span several log entries: number of pages in the entries that are committed so far. */
  committedPages: number;
}

/** What a database needs from the state machine that owns it: the SQLite instance and its hooks. */
export interface DatabaseHost {
  readonly engine: Engine;
  readonly limits: Limits;
  readonly hooks: ConnectionHooks;
  readonly applied: LogIndex;
  /** Called when a database uses a connection that may stay open. */
  connected(database: MachineDatabase): void;
}

/** One database on the SQL thread, with its connections and the session that may write. */
export class MachineDatabase {
  readonly #host: DatabaseHost;
  readonly name: string;
  readonly store: PageStore;
  /** The applied index when this node got the database. An earlier version may be of a deleted one with this name. */
  readonly createdAt: LogIndex;
  /** The connections for autocommit writes, by `Naming.schemaKey`: one more for each release with older names. */
  readonly #writers = new Map<string, Connection>();
  readonly #idleSessionConnections: Connection[] = [];
  readonly #private = new WeakSet<Connection>();
  /** The session with the write lock: it has written in its transaction, or borrowed the lock for another thread. */
  owner: SqlSession | undefined;
  /** When the write lock was last granted, to a transaction or a single statement. */
  grantedAt = Number.NEGATIVE_INFINITY;
  /** When Raft last committed changes that this leader had made. */
  publishedAt = Number.NEGATIVE_INFINITY;
  /** Sequence number of the last set of page changes made for the log. Restarts at 0 when leadership ends. */
  sequence = 0;
  readonly inFlight: SealInFlight[] = [];
  /** Number of this database's seals (sets of page changes) that are not yet completely turned into log entries. */
  queuedSeals = 0;
  /** True once this node has reported that another leader grew this database without logging all the new pages. */
  hasReportedHoles = false;
  #fence = new Fence();
  /** True while a log entry that deletes the database is proposed but undecided. No transaction begins meanwhile. */
  deleting = false;
  /** A migration that an operator has cancelled. The next schema request records that, before it can start another. */
  cancelledMigration: MigrationClaim | undefined;
  /** A migration that another statement's crash has rolled back (M40). The next schema request records that too. */
  displacedMigration: MigrationClaim | undefined;
  /** True once this leader has begun an attempt at a migration of the database. */
  hasTriedMigration = false;
  /** Set once this leader has met an online migration of the database, or what one has left. */
  online: OnlineMigrations | undefined;
  /** The rounds of which `quorate_check_results` has refused a batch; undefined = none yet. */
  refusedRounds: BoundedCache<bigint, true> | undefined;
  /** Position of this database's last entry among the entries of all databases; 0 = none yet. */
  lastEntry = 0;
  /** Number of transactions that SQLite has committed since this database's changes were last taken for the log. */
  unsealedTransactions = 0;
  /** Newest generation (version number) whose pages are all in the page file; undefined = the file has no pages. */
  storedGeneration: number | undefined;
  /** Totals since the process started: transactions, and seals (sets of page changes made for the log). */
  transactions = 0;
  seals = 0;

  constructor(host: DatabaseHost, name: string, store: PageStore) {
    this.#host = host;
    this.name = name;
    this.store = store;
    this.createdAt = host.applied;
  }

  /**
   * Whether earlier writes are not committed yet. The owner of the write lock has seen them, so its answers are held back
   * (M5): it is waiting like the writers behind it.
   */
  get isReplicating(): boolean {
    return this.store.unsealedPages > 0 || this.inFlight.length > 0;
  }

  /** Returns the connection for a session's autocommit writes. Sessions share it, so its page cache stays valid. */
  writer(declaration: string): Connection {
    const naming = this.naming(declaration);
    const connection = this.#writerFor(naming);
    connection.names.use(naming);
    return connection;
  }

  #writerFor({ schemaKey }: Naming): Connection {
    this.#host.connected(this);
    const known = this.#writers.get(schemaKey);
    if (known?.closed === false && known.ranOutOfMemory && known.autocommit) known.close();
    if (known?.closed === false) return known;
    const connection = this.#open(WRITER_CACHE_PAGES, true);
    this.#writers.set(schemaKey, connection);
    return connection;
  }

  /** The default `naming` is that of a transaction which has begun on another thread. */
  takeSessionConnection(naming = STORED_NAMES): Connection {
    const idle = this.#idleSessionConnections;
    const suited = idle.findLastIndex(({ names }) => names.suits(naming));
    // If none has these names, one that has others is used only when no more would be kept.
    const at =
      suited < 0 && THRESHOLDS.idleSessionConnections.isReachedBy(idle.length) ? 0 : suited;
    const hasQuota = this.#host.limits.databasePages < LIMITS.databasePages;
    const connection =
      at < 0 ? this.#open(SESSION_CACHE_PAGES, false, hasQuota) : idle.splice(at, 1)[0];
    connection.pinPolicy = 'head';
    try {
      connection.names.use(naming);
    } catch (error) {
      if (error instanceof QuorateError) connection.close();
      throw error;
    }
    return connection;
  }

  /** Returns the names that a client with these migrations uses for the tables and columns of the newest schema. */
  naming(declaration: string): Naming {
    this.refusal(declaration, false);
    return this.#fence.naming(declaration);
  }

  /** Opens a connection for the engine's own work. The caller closes it. */
  openPrivate(): Connection {
    const connection = this.#open(WRITER_CACHE_PAGES, false);
    this.#private.add(connection);
    return connection;
  }

  returnSessionConnection(connection: Connection): void {
    if (connection.closed) return;
    assert(connection.autocommit, 'a session connection is given back inside a transaction');
    const isFull = THRESHOLDS.idleSessionConnections.isReachedBy(
      this.#idleSessionConnections.length,
    );
    if (isFull || !connection.isReusable || this.#private.has(connection)) connection.close();
    else {
      this.#idleSessionConnections.push(connection);
      this.#host.connected(this);
    }
  }

  /** Closes all connections that no session holds. Call this only between statements. */
  closeIdle(): void {
    for (const connection of [...this.#writers.values(), ...this.#idleSessionConnections]) {
      connection.close();
    }
    this.#writers.clear();
    this.#idleSessionConnections.length = 0;
  }

  #open(cachePages: number, shared: boolean, countsTemporaryTables = false): Connection {
    const { engine, hooks } = this.#host;
    const connection = engine.open(this.store, {
      cachePages,
      shared,
      hooks,
      countsTemporaryTables,
    });
    connection.pinPolicy = 'head';
    return connection;
  }

  /** Closes the connections that no session holds, and resets the fence. Both may have seen dropped pages (M3). */
  forgetConnections(): void {
    this.closeIdle();
    this.#fence = new Fence();
  }

  /** Returns why a client with these migrations may not read or write the newest schema; undefined = it may (M16). */
  refusal(declaration: string, writes: boolean): RequestFailure | undefined {
    const { head, memory } = this.store;
    return this.#fence.check(head, memory, declaration, writes, () =>
      this.#writerFor(STORED_NAMES),
    );
  }

  /** Returns an error if the statement changes the schema although an operator allows only migrations to do so. */
  definitionRefusal(statement: Statement): RequestFailure | undefined {
    if (!statement.definesSchema || statement.isExplain) return undefined;
    return this.refusal(DEFINITIONS, true);
  }

  /** Whether the committed and the newest version have the same schema and migrations, so one check covers both. */
  get hasPublishedSchema(): boolean {
    return this.#fence.unchanged(this.store.published, this.store.memory);
  }

  /** Forgets the write lock and all unreplicated writes. Called when leadership is lost or a proposal is refused. */
  endEpoch(): void {
    this.owner = undefined;
    this.inFlight.length = 0;
    this.queuedSeals = 0;
    this.sequence = 0;
    this.cancelledMigration = undefined;
    this.displacedMigration = undefined;
    this.hasTriedMigration = false;
    this.online = undefined;
    this.deleting = false;
    this.unsealedTransactions = 0;
  }
}
