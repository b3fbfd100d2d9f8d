import { assert } from '../../../common/base/index.ts';
import { firstKeyword } from '../../../common/sql/index.ts';
import type { Connection } from '../../engine/index.ts';
import type { PageStore, Pin } from '../../pages/index.ts';
import type { Begun, RequestFailure, SessionState } from '../messages.ts';
import type { SchemaTransaction } from '../migration/transaction.ts';
import type { Job } from '../statement/job.ts';
import { SqlSession } from '../statement/session.ts';
import type { MachineDatabase } from './database.ts';

/** A transaction that the server ended (M12). */
export interface Aborted {
  readonly failure: RequestFailure;
  /** True if SQLite ended it, as it would in C. ROLLBACK of a plain client then finds no transaction. */
  readonly bySqlite: boolean;
}

/** A migration in code, whose statements its session sends. */
export interface OpenMigration {
  readonly transaction: SchemaTransaction;
  readonly run: string;
}

/** The turn to write while a transaction on another thread has it, or keeps it for the next one. */
export interface LentTurn {
  /** Number of the turn (`Turn`). */
  readonly number: number;
  readonly store: PageStore;
  /** Version with which it was lent. */
  readonly pin: Pin;
  /** True if somebody waits for the transaction. */
  isWanted: boolean;
  /** `Turn.activity` when it was last read. */
  activity: number;
}

/** A session on the SQL thread. */
export class WriterSession extends SqlSession {
  /** Its own connection, while it has a transaction or the connection has state (M11). */
  ownConnection: Connection | undefined;
  /** Database of `ownConnection`. */
  database: MachineDatabase | undefined;
  /** The open transaction began on another thread and has no connection here yet (`Submit.begun`). */
  begun: Begun | undefined;
  /** Set while the open transaction runs on another thread with the turn to write. */
  lent: LentTurn | undefined;
  aborted: Aborted | undefined;
  /** True if the open transaction deletes the database when it commits. */
  deletes = false;
  /** True if the transaction or batch has switched foreign keys off, which SQLite ignores inside a transaction. */
  keysOffInVain = false;
  /** Tables dropped since then, without regard to rows that refer to them. */
  readonly droppedAlone = new Set<string>();
  /** The migration in code whose statements this session sends. */
  migration: OpenMigration | undefined;
  /** The running or waiting request. */
  current: SessionJob | undefined;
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

  takeSessionConnection(database: MachineDatabase): Connection {
    assert(this.ownConnection === undefined, 'a session has one connection');
    this.database = database;
    this.ownConnection = database.takeSessionConnection();
    return this.ownConnection;
  }

  /** Returns the session connection, unless the session still needs its transaction or settings. */
  leaveUnneededConnection(): void {
    const { ownConnection } = this;
    if (ownConnection === undefined || this.inTransaction || ownConnection.hasSessionState) return;
    this.leaveSessionConnection();
  }

  /** Returns the session connection. If it has state that nobody else may see, it is closed. */
  leaveSessionConnection(): void {
    const { ownConnection, database } = this;
    this.ownConnection = undefined;
    this.database = undefined;
    if (ownConnection !== undefined) database?.returnSessionConnection(ownConnection);
  }

  /** Records which statement has begun the transaction. */
  begunBy(sql: string): void {
    this.inTransaction = true;
    this.#savepoint = firstKeyword(sql) === 'SAVEPOINT' ? lastWord(sql) : undefined;
  }

  /** Whether a statement releases the savepoint that began the transaction, which commits it. */
  isReleasedBy(sql: string): boolean {
    return firstKeyword(sql) === 'RELEASE' && lastWord(sql) === this.#savepoint;
  }

  /** Call this at the end of a transaction or batch. */
  forgetKeys(): void {
    this.keysOffInVain = false;
    this.droppedAlone.clear();
  }

  override endTransaction(): void {
    super.endTransaction();
    this.begun = undefined;
    this.deletes = false;
    this.forgetKeys();
    this.migration = undefined;
  }
}

function lastWord(sql: string): string | undefined {
  return /([^\s;]+)[\s;]*$/.exec(sql)?.[1].toLowerCase();
}

/** A request of a `WriterSession`. */
export type SessionJob = Job<WriterSession>;
