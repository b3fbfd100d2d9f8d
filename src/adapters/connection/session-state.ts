import {
  concernsConnection,
  type Database,
  type DatabaseConnection,
  type Executor,
  keepConnection,
  type Transactional,
} from '../../client/index.ts';
import { ignore, QuorateError } from '../../common/base/index.ts';
import { classify, foldCase, pragmaMakesState } from '../../common/sql/index.ts';
import { countersLost } from './adapter-database.ts';
import type { AdapterTransaction } from './adapter-transaction.ts';
import { harmlessToRepeat, hasUnknownOutcome, isFailover, withoutEffect } from './failover.ts';

const OBJECTS_LOST =
  'the statement was not run, because the connection to the leader was lost, and with it the temporary tables, views and triggers and the attached databases: create them again. Pragmas have been kept';

/** Returns a row if the connection has a temporary object or an attached database. */
const ANY_OBJECT = `SELECT 1 FROM temp.sqlite_schema WHERE name NOT GLOB 'sqlite_*'
  UNION ALL SELECT 1 FROM pragma_database_list WHERE name NOT IN ('main', 'temp') LIMIT 1`;

export const KEYS_OFF = 'PRAGMA foreign_keys = OFF';

/** Pragmas that have no effect beyond a transaction in which they are set. */
const END_WITH_TRANSACTION: ReadonlySet<string> = new Set(['foreign_keys', 'defer_foreign_keys']);

/**
 * For each database, the statement about `foreign_keys` that its leader has last accepted as setting the default.
 * Sequelize opens a connection for every transaction, and sends that statement first.
 */
const defaultKeys = new WeakMap<Transactional, string>();

/** Reports the loss of temporary objects. It is thrown only once, so it must reach the application. */
export class ObjectsLostError extends QuorateError {}

/**
 * What an emulated connection has that a new SQLite connection lacks: settings, which can be repeated, and temporary
 * objects, which cannot. While it has any, its calls run on a dedicated connection to the leader. That connection is
 * only a cache of the settings, and is replaced when the leader changes. Calls that use it must not overlap.
 */
export class SessionState {
  readonly #database: Transactional;
  readonly #idleMs: number | undefined;
  /** The latest statement for each pragma that does not have its default value. */
  readonly #settings = new Map<string, string>();
  /** Whether there are temporary objects or attached databases, as SQLite has last said. */
  #hasObjects = false;
  /** Whether there is state that can be neither repeated nor listed, such as a pragma of the schema `temp`. */
  #hasOtherState = false;
  /** The error that reports the loss of such objects, until the application has got it. */
  #loss: QuorateError | undefined;
  /** The latest transaction that may have created or dropped such objects. */
  #changesObjects: AdapterTransaction | undefined;
  #dedicated: DatabaseConnection | undefined;
  /** True from the loss of a dedicated connection, and with it of `changes()` and the like, until the next write. */
  #lacksCounters = false;
  /** The error that the latest statement would have had without a connection, if nothing has used its setting yet. */
  unused: QuorateError | undefined;

  /** `idleMs` is the option of the connection's transactions, and `foreignKeys` the first value of that pragma. */
  constructor(database: Transactional, idleMs?: number, foreignKeys = true) {
    this.#idleMs = idleMs;
    this.#database = database;
    if (!foreignKeys) this.#settings.set('foreign_keys', KEYS_OFF);
  }

  get isEmpty(): boolean {
    return this.#settings.size === 0 && !this.hasUnrepeatableState && this.#loss === undefined;
  }

  get hasUnrepeatableState(): boolean {
    return this.#hasObjects || this.#hasOtherState;
  }

  /** Whether a statement outside a transaction is known to change nothing, so that it need not be sent. */
  isRedundant(sql: string): boolean {
    return this.isEmpty && defaultKeys.get(this.#database) === sql;
  }

  /** Makes one attempt of the statement `sql` outside a transaction, with this state, and notes what it changes. */
  async run<T>(
    sql: string,
    attempt: (on: Transactional) => Promise<T>,
    bringsCounters = false,
  ): Promise<T> {
    this.unused = undefined;
    this.#reportLoss();
    if (bringsCounters) this.#lacksCounters = false;
    const setting = settingOf(sql);
    const wasEmpty = this.isEmpty;
    if (this.#cannotAffect(sql)) return await attempt(this.#database);
    let refusal: QuorateError | undefined;
    if (wasEmpty || setting !== undefined) {
      try {
        // Without a connection, the leader accepts a setting only if it is the default.
        const result = await attempt(this.#database);
        if (setting === 'foreign_keys' && isDatabase(this.#database))
          defaultKeys.set(this.#database, sql);
        if (wasEmpty) return result;
        if (setting !== undefined && this.#dedicated === undefined) {
          this.#settings.delete(setting);
          return result;
        }
      } catch (error) {
        const needsConnection = error instanceof QuorateError && error.code === 'SESSION_STATE';
        if (!needsConnection || !mayChangeState(sql) || !isDatabase(this.#database)) throw error;
        refusal = error;
      }
    }
    try {
      const result = await this.#onDedicated(sql, attempt);
      // Without an attempt on the pool, the client says what it would have refused.
      const makesState = refusal !== undefined || (mayChangeState(sql) && concernsConnection(sql));
      if (setting === undefined) this.#hasOtherState ||= makesState && !createsObject(sql);
      else if (refusal === undefined) this.#settings.delete(setting);
      else this.#settings.set(setting, sql);
      // An ATTACH outlasts a ROLLBACK, so also ask before the dedicated connection is given up.
      if (this.#dedicated !== undefined && (this.#mayChangeObjects(sql) || this.isEmpty)) {
        // If the leader is lost just now, the next statement finds that out.
        this.#hasObjects = await hasObjects(this.#dedicated).catch(
          () => this.#hasObjects || createsObject(sql),
        );
      }
      if (wasEmpty) this.unused = refusal;
      return result;
    } finally {
      if (this.isEmpty) await this.#disconnect();
    }
  }

  /** Whether the only state is `foreign_keys = OFF`, and `sql` is a query that need not run on the leader because of it. */
  #cannotAffect(sql: string): boolean {
    if (this.#settings.size !== 1 || !this.#settings.has('foreign_keys')) return false;
    const statement = classify(sql);
    if (this.hasUnrepeatableState || statement.kind !== 'select') return false;
    // The table of a pragma must be read on the same connection as the pragma.
    return !statement.readsCounters() && !foldCase(sql).includes('pragma_');
  }

  #mayChangeObjects(sql: string): boolean {
    const { kind } = classify(sql);
    return createsObject(sql) || (this.#hasObjects && (kind === 'drop' || kind === 'detach'));
  }

  /** Called before a statement is sent in a transaction, since the application may commit without awaiting it. */
  sendsIn(transaction: AdapterTransaction, sql: string): void {
    if (this.#mayChangeObjects(sql)) this.#changesObjects = transaction;
  }

  /** Notes a setting that a statement in a transaction leaves behind for the time after it. */
  ranInTransaction(sql: string): void {
    if (!isDatabase(this.#database)) return;
    const setting = settingOf(sql);
    if (setting === undefined || END_WITH_TRANSACTION.has(setting)) return;
    if (concernsConnection(sql) || this.#settings.has(setting)) this.#settings.set(setting, sql);
  }

  /** Commits a transaction. If it leaves the first temporary objects, its connection becomes the dedicated one. */
  async commit(transaction: AdapterTransaction): Promise<void> {
    const database = this.#database;
    const { handle } = transaction;
    const commit = (): Promise<void> => transaction.commit();
    if (transaction !== this.#changesObjects || handle.closed || !isDatabase(database))
      return await commit();
    const leavesObjects = await hasObjects(handle);
    try {
      if (!leavesObjects || this.#dedicated !== undefined) await commit();
      else this.#dedicated = await keepConnection(database, handle, this.#idleMs, commit);
    } catch (error) {
      if (leavesObjects && hasUnknownOutcome(error)) await this.#lose(error, true);
      throw error;
    }
    // The emulated connection may have been closed meanwhile.
    this.#hasObjects = leavesObjects && transaction === this.#changesObjects;
    if (this.isEmpty) await this.#disconnect();
  }

  async #onDedicated<T>(sql: string, attempt: (on: Transactional) => Promise<T>): Promise<T> {
    const statement = classify(sql);
    try {
      const dedicated = this.#dedicated ?? (await this.#connect().catch(harmlessToRepeat));
      if (this.#lacksCounters && statement.readsCounters()) throw countersLost();
      const result = await attempt(dedicated);
      if (statement.kind === 'insert') this.#lacksCounters = false;
      return result;
    } catch (error) {
      // A statement that may have changed the connection's state without saying so makes the connection useless too.
      const isInDoubt = hasUnknownOutcome(error) && mayChangeState(sql);
      if (!isFailover(error) && !isInDoubt) throw error;
      await this.#lose(error, this.hasUnrepeatableState);
      if (error.outcome === 'unknown') throw error;
      this.#reportLoss();
      throw withoutEffect(error);
    }
  }

  /** Gives up the dedicated connection. If it `hadObjects`, the next statement reports their loss. */
  async #lose(cause: QuorateError, hadObjects: boolean): Promise<void> {
    if (hadObjects) this.#loss = objectsLost(cause);
    this.#hasObjects = false;
    this.#hasOtherState = false;
    this.#lacksCounters = true;
    await this.#disconnect();
  }

  #reportLoss(): void {
    const loss = this.#loss;
    this.#loss = undefined;
    if (loss !== undefined) throw loss;
  }

  /** Opens a dedicated connection. It is used only once it has all settings. */
  async #connect(): Promise<DatabaseConnection> {
    const database = this.#database;
    if (!isDatabase(database)) throw new QuorateError('INTERNAL', 'settings without a database');
    const dedicated = await database.connection({ idleMs: this.#idleMs });
    try {
      for (const [name, sql] of this.#settings) {
        // SQLite switches this one off at the next commit.
        if (name === 'defer_foreign_keys') continue;
        const set = dedicated.execute(sql);
        // A read-only token cannot turn foreign keys off, as the package sqlite3 has them, but it has no need to.
        await (sql === KEYS_OFF ? set.catch(ignore('SQLITE_READONLY')) : set);
      }
    } catch (error) {
      await dedicated.close();
      throw error;
    }
    this.#dedicated = dedicated;
    return dedicated;
  }

  async #disconnect(): Promise<void> {
    const dedicated = this.#dedicated;
    this.#dedicated = undefined;
    await dedicated?.close();
  }

  /** Returns to the state of a new connection. */
  async reset(): Promise<void> {
    this.#settings.clear();
    this.#hasObjects = false;
    this.#hasOtherState = false;
    this.#changesObjects = undefined;
    this.#loss = undefined;
    this.#lacksCounters = false;
    this.unused = undefined;
    await this.#disconnect();
  }
}

function objectsLost(cause: QuorateError): QuorateError {
  return new ObjectsLostError('CONNECTION_LOST', OBJECTS_LOST, { outcome: 'rolled-back', cause });
}

async function hasObjects(on: Executor): Promise<boolean> {
  return (await on.first(ANY_OBJECT)) !== undefined;
}

/** Whether a statement may change the state of its connection. Reading it, as `changes()` does, does not count. */
export function mayChangeState(sql: string): boolean {
  const { pragma, isRead } = classify(sql);
  return (pragma?.value !== undefined && !isRead) || createsObject(sql);
}

/** Returns the name of the pragma that a statement sets for its connection; undefined if it sets none. */
function settingOf(sql: string): string | undefined {
  const { pragma } = classify(sql);
  if (pragma === undefined || (pragma.schema ?? 'main') !== 'main') return undefined;
  return pragmaMakesState(pragma.name, pragma.value) ? pragma.name : undefined;
}

export function createsObject(sql: string): boolean {
  const { kind, target } = classify(sql);
  return kind === 'attach' || (kind === 'create' && target?.schema === 'temp');
}

export function isDatabase(target: object): target is Database {
  return 'connection' in target;
}
