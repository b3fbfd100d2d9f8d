import { assert } from '../../../common/base/index.ts';
import { classify } from '../../../common/sql/index.ts';
import type { Connection, Naming } from '../../engine/index.ts';
import type { PageStore, Pin } from '../../pages/index.ts';
import type {
  MovedSavepoint,
  MovedTransaction,
  RequestFailure,
  SessionState,
} from '../messages.ts';
import type { SqlJob } from '../statement/sql-job.ts';
import { SqlSession } from '../statement/sql-session.ts';
import type { MachineDatabase } from './machine-database.ts';
import type { Staging } from './restore/staging.ts';

/** A transaction that the server ended. Its session refuses everything until ROLLBACK (M12). */
export interface Aborted {
  readonly failure: RequestFailure;
  /** True if SQLite itself rolled back. A dqlite client's ROLLBACK then fails with "no transaction", as on C dqlite. */
  readonly bySqlite: boolean;
}

/** A database's write lock, while another thread has borrowed it for a transaction or keeps it for the next one. */
export interface WriteLockLoan {
  /** Serial number that identifies this loan of the write lock to another thread (see `SharedWriteLock`). */
  readonly number: number;
  readonly store: PageStore;
  /** Keeps the database version readable on which the thread that borrowed the write lock works. */
  readonly pin: Pin;
  /** True once the transaction has been told to give the lock back at its end. */
  isAsked: boolean;
  /** True if another writer is waiting for the transaction to end. */
  isWanted: boolean;
  /** Last seen activity count of the thread that borrowed the write lock. No change means that the thread is idle. */
  activity: number;
  /** When `activity` was last seen to change, or another writer began to wait. */
  activeAt: number;
}

/** A session on the SQL thread. */
export class WriterSession extends SqlSession {
  /** The session's own connection, kept while it has a transaction or state, which no other session may see (M11). */
  ownConnection: Connection | undefined;
  /** Database of `ownConnection`. */
  database: MachineDatabase | undefined;
  /** The open transaction began on another thread and has no connection here yet (`Submit.begun`). */
  begun: MovedTransaction | undefined;
  /** The open savepoints that the transaction has brought from another thread, the outermost first. */
  movedSavepoints: readonly MovedSavepoint[] = [];
  /** Set while the session has borrowed the write lock, to run its transaction on another thread. */
  lent: WriteLockLoan | undefined;
  aborted: Aborted | undefined;
  /** The last request that committed pages from another thread. */
  installedBy = 0;
  /** True if the open transaction deletes the database when it commits. */
  deletes = false;
  /** True if the transaction or batch has switched foreign keys off, which SQLite ignores inside a transaction. */
  wantsForeignKeysOff = false;
  /** Tables that the transaction dropped with foreign keys off. They are checked for dangling references at COMMIT. */
  readonly droppedWithoutCascade = new Set<string>();
  /** Set while the session stages a restore or a copy. */
  restore: Staging | undefined;
  /** The running or waiting request. */
  current: WriterJob | undefined;
  /** Name of the savepoint that began the open transaction; undefined = another statement began it. */
  #savepoint: string | undefined;

  get state(): SessionState {
    const { ownConnection } = this;
    const writing =
      this.lent !== undefined ||
      (ownConnection?.closed === false && ownConnection.transaction === 'write');
    return {
      transaction: this.inTransaction ? (writing ? 'write' : 'read') : 'none',
      aborted: this.aborted !== undefined,
      ownConnection: ownConnection !== undefined,
    };
  }

  takeSessionConnection(database: MachineDatabase, naming?: Naming): Connection {
    assert(this.ownConnection === undefined, 'the session already has a connection');
    this.ownConnection = database.takeSessionConnection(naming);
    this.database = database;
    return this.ownConnection;
  }

  /** Returns the session's connection to the pool, unless it has an open transaction or settings. */
  leaveUnneededConnection(): void {
    const { ownConnection } = this;
    if (ownConnection === undefined || this.inTransaction || ownConnection.hasSessionState) return;
    this.leaveSessionConnection();
  }

  /** Returns the session's connection to the pool, or closes it if it has state that no other session may see. */
  leaveSessionConnection(): void {
    const { ownConnection, database } = this;
    this.ownConnection = undefined;
    this.database = undefined;
    if (ownConnection !== undefined) database?.returnSessionConnection(ownConnection);
  }

  /** Records which statement has begun the transaction. */
  begunBy(sql: string): void {
    this.inTransaction = true;
    const { kind, control } = classify(sql);
    this.#savepoint = kind === 'savepoint' ? control?.name : undefined;
  }

  /** Whether a statement releases the savepoint that began the transaction, which commits it. */
  isReleasedBy(sql: string): boolean {
    const { kind, control } = classify(sql);
    return kind === 'release' && control?.name === this.#savepoint;
  }

  /** Resets the tracking of `PRAGMA foreign_keys = OFF`. Call this at the end of a transaction or batch. */
  resetForeignKeyTracking(): void {
    this.wantsForeignKeysOff = false;
    this.droppedWithoutCascade.clear();
  }

  /** Frees what the session has staged for a restore. */
  dropRestore(): void {
    this.restore?.discard();
    this.restore = undefined;
  }

  override endTransaction(): void {
    super.endTransaction();
    this.dropRestore();
    this.begun = undefined;
    this.movedSavepoints = [];
    this.deletes = false;
    this.resetForeignKeyTracking();
    this.migration = undefined;
    this.onCancel = undefined;
  }
}

export type WriterJob = SqlJob<WriterSession>;
