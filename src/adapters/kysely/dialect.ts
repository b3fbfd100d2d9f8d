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

  /** The parameter's type is taken from Kysely's own declaration, since some Kysely versions accept no other. */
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

  // Kysely reads this property since version 0.29. If it were false, Kysely would assume a single connection and run
  // only one query at a time.
  get supportsMultipleConnections(): boolean {
    return true;
  }

  /** Makes Kysely migrate in a transaction, so concurrent instances take turns and a failure changes nothing. */
  override get supportsTransactionalDdl(): boolean {
    return true;
  }

  /**
   * Takes the migration lock, unless the migrations already run in a transaction, which excludes other instances.
   * Before Kysely 0.29, `db` is always that transaction. Since 0.29, `db` is a plain connection.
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

/** Installs `ask` as the check that runs before each query on the connection of `db`; undefined removes it. */
async function guard(db: Kysely<unknown>, ask: (() => Promise<void>) | undefined): Promise<void> {
  await db.getExecutor().provideConnection(async (connection) => {
    if (connection instanceof KyselyConnection) connection.guard = ask;
  });
}

class QuorateIntrospector extends SqliteIntrospector {
  /** Leaves out Quorate's internal tables. */
  override async getTables(options?: DatabaseMetadataOptions): Promise<TableMetadata[]> {
    const tables = await super.getTables(options);
    return tables.filter(({ name }) => !name.startsWith('__quorate_'));
  }
}
