import { withMessage } from '../../client/index.ts';
import { QuorateError, shareClass } from '../../common/base/index.ts';
import { classify, typeormValue } from '../../common/sql/index.ts';
import {
  AdapterConnection,
  type ConnectionSettings,
  isDatabase,
  spreadParameters,
} from '../connection/index.ts';
import type { ExpoDatabase, ExpoResult, ExpoStatement } from './expo-types.ts';
import { executeWithIds } from './inserted-ids.ts';

const NOT_ISOLATED =
  "this DataSource would run all its transactions on one connection, so that one request's rollback undoes the writes of others. Quorate could not prevent that, because it does not import the same copy of typeorm as the application. Install a single copy beside Quorate, or pass the DataSource to isolateTransactions of quorate/typeorm";

const USE_RUNNER =
  'In TypeORM, send it and the statements that depend on it through one QueryRunner';

/** The only statement of `DataSource.initialize()`. It sets what a new connection has anyway. */
const KEYS_ON = 'PRAGMA foreign_keys = ON';

/** What the connections of one `DataSource` share. */
interface Source {
  /** Those with a running statement, a transaction or a setting. Applications need not release the others. */
  readonly inUse: Set<AdapterConnection>;
  isDestroyed: boolean;
}

/** Follows the statements of the connection of one `QueryRunner`. */
export interface StatementHooks {
  /** Throws if the caller may not send a statement now. */
  admit(): void;
  succeeded(sql: string): void;
  failed(sql: string, error: unknown): void;
}

/** A connection in the form of an `expo-sqlite` database. */
export class ExpoConnection implements ExpoDatabase {
  readonly #settings: ConnectionSettings;
  readonly #source: Source;
  readonly #connection: AdapterConnection;
  readonly #hooks: StatementHooks | undefined;
  #running = 0;

  constructor(
    settings: ConnectionSettings,
    source: Source = { inUse: new Set(), isDestroyed: false },
    hooks?: StatementHooks,
  ) {
    this.#settings = settings;
    this.#source = source;
    this.#hooks = hooks;
    this.#connection = new AdapterConnection(settings);
  }

  get transaction(): AdapterConnection['transaction'] {
    return this.#connection.transaction;
  }

  /** Returns a new connection, which is closed together with this one. */
  another(hooks: StatementHooks): ExpoConnection {
    return new ExpoConnection(this.#settings, this.#source, hooks);
  }

  async runAsync(sql: string): Promise<void> {
    const { database } = this.#settings;
    // A waiting instance must finish its start and answer health checks, or the older ones are never stopped.
    const isWaiting = isDatabase(database) && database.schema?.readiness.state === 'waiting';
    if (isWaiting && sql === KEYS_ON && this.#connection.isPlain) return;
    await this.#execute(sql);
  }

  async prepareAsync(sql: string): Promise<ExpoStatement> {
    return {
      executeAsync: (values) => this.#execute(sql, values),
      finalizeAsync: async () => undefined,
    };
  }

  /** Throws if that ends an open transaction, or a setting that no statement has used. */
  async reset(): Promise<void> {
    const lost = await this.#connection.release();
    this.#source.inUse.delete(this.#connection);
    if (lost !== undefined) throw withMessage(lost, `${lost.message}. ${USE_RUNNER}`);
  }

  async closeAsync(): Promise<void> {
    this.#source.isDestroyed = true;
    await Promise.all([...this.#source.inUse].map((connection) => connection.release('destroy()')));
  }

  async #execute(sql: string, values: readonly unknown[] = []): Promise<ExpoResult> {
    // An overlap cannot be refused later, since TypeORM sends the same savepoint for it as for a nested transaction.
    if (this.#hooks === undefined && classify(sql).kind === 'begin')
      throw new QuorateError('INVALID_ARGUMENT', NOT_ISOLATED, { outcome: 'rolled-back' });
    const connection = this.#connection;
    if (this.#source.isDestroyed) await connection.release('destroy()');
    this.#source.inUse.add(connection);
    this.#running++;
    const admitted = (): AdapterConnection => {
      this.#hooks?.admit();
      return connection;
    };
    try {
      const stored = spreadParameters(sql, values).map(typeormValue);
      const { rowsAffected: changes, rows, raw } = await executeWithIds(admitted, sql, stored);
      this.#hooks?.succeeded(sql);
      return { changes, lastInsertRowId: raw, getAllAsync: async () => rows };
    } catch (error) {
      this.#hooks?.failed(sql, error);
      throw error;
    } finally {
      this.#running--;
      if (this.#running === 0 && connection.isPlain) this.#source.inUse.delete(connection);
    }
  }
}
shareClass(ExpoConnection, 'ExpoConnection');
