import {
  type DatabaseIntrospector,
  type DatabaseMetadataOptions,
  type Dialect,
  type DialectAdapter,
  type Driver,
  type Kysely,
  type MigrationLockOptions,
  type QueryCompiler,
  SqliteAdapter,
  SqliteIntrospector,
  SqliteQueryCompiler,
  type TableMetadata,
} from 'kysely';
import type { Transaction, Transactional, TransactionOptions } from '../../client/public.ts';
import type { AdapterPlace } from '../connection.ts';
import { KyselyConnection } from './connection.ts';
import { QuorateDriver } from './driver.ts';
import { type MigrationLock, takeMigrationLock } from './migration-lock.ts';

export interface QuorateDialectConfig {
  /**
   * The result of `node.database(name)` or `connect(…)`, a session, a held connection, or a transaction, in which
   * Kysely's transactions are savepoints. `destroy()` leaves it open.
   */
  readonly database: Transactional | Transaction;
  /** Limits of all transactions, such as `idleMs`. */
  readonly transaction?: Pick<TransactionOptions, 'idleMs' | 'timeoutMs'> | undefined;
}

/**
 * Lets Kysely use a database of Quorate.
 * @example const db = new Kysely<Tables>({ dialect: new QuorateDialect({ database: node.database('app') }) });
 */
export class QuorateDialect implements Dialect {
  readonly #config: QuorateDialectConfig;

  constructor(config: QuorateDialectConfig) {
    this.#config = config;
  }

  createAdapter(): DialectAdapter {
    return new QuorateAdapter(this.#config.database);
  }

  createDriver(): Driver {
    const { database, transaction = {} } = this.#config;
    return new QuorateDriver(database, transaction);
  }

  /** The parameter has the type in Kysely's own declaration, since some versions accept no other. */
  createIntrospector(db: Parameters<Dialect['createIntrospector']>[0]): DatabaseIntrospector {
    return new QuorateIntrospector(db);
  }

  createQueryCompiler(): QueryCompiler {
    return new SqliteQueryCompiler();
  }
}

class QuorateAdapter extends SqliteAdapter {
  readonly #database: AdapterPlace;
  #lock: MigrationLock | undefined;

  constructor(database: AdapterPlace) {
    super();
    this.#database = database;
  }

  // Kysely asks for this since version 0.29. Otherwise it would make queries of a single connection wait for each
  // other.
  get supportsMultipleConnections(): boolean {
    return true;
  }

  /**
   * With this transaction, copies that start at the same time wait for each other, and a failure leaves nothing behind.
   */
  override get supportsTransactionalDdl(): boolean {
    return true;
  }

  /**
   * Before version 0.29 `db` is already the transaction, which is lock enough. Since then it is a connection on which a
   * transaction may follow.
   */
  override async acquireMigrationLock(
    db: Kysely<unknown>,
    options: MigrationLockOptions,
  ): Promise<void> {
    if (db.isTransaction || 'savepoint' in this.#database) return;
    this.#lock = await takeMigrationLock(this.#database, options);
    await guard(db, this.#lock.check);
  }

  override async releaseMigrationLock(db: Kysely<unknown>): Promise<void> {
    const lock = this.#lock;
    if (lock === undefined) return;
    this.#lock = undefined;
    await guard(db, undefined);
    await lock.release();
  }
}

/** Calls `ask` before each query on the connection of `db`. */
async function guard(db: Kysely<unknown>, ask: (() => Promise<void>) | undefined): Promise<void> {
  await db.getExecutor().provideConnection(async (connection) => {
    if (connection instanceof KyselyConnection) connection.guard = ask;
  });
}

class QuorateIntrospector extends SqliteIntrospector {
  /** Leaves out the tables of the engine itself. */
  override async getTables(options?: DatabaseMetadataOptions): Promise<TableMetadata[]> {
    const tables = await super.getTables(options);
    return tables.filter(({ name }) => !name.startsWith('__quorate_'));
  }
}
