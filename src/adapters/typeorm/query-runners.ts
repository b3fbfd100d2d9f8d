import { QuorateError } from '../../common/base/index.ts';
import { requireMethods, watchCallbacks } from '../connection/index.ts';
import {
  EntityKeys,
  type EventSource,
  type Merger,
  markGeneratedValues,
  type ValueGenerator,
} from './entity-keys.ts';
import { ExpoConnection } from './expo-connection.ts';
import { keepRelationsLoadable, type RelationSource } from './lazy-relations.ts';
import { orderReloadedRows, type Reloader } from './reloaded-rows.ts';
import { RollbackGuard, type TransactionControl } from './rollback-guard.ts';
import { type Announcer, watchSubscribers } from './subscribers.ts';

/** The internals of TypeORM's driver for `expo-sqlite` that are wrapped. */
interface Driver extends ValueGenerator {
  /** Set by `isolateTransactions`, so that a second call wraps nothing twice. */
  isIsolated?: true;
  /** The one runner that the driver would give to every caller. */
  queryRunner: QueryRunner | undefined;
  readonly databaseConnection: unknown;
  createQueryRunner(): QueryRunner;
}

/** The members of a `DataSource` that give out an `EntityManager`. */
interface Managers {
  readonly manager: Manager;
  createEntityManager(runner?: QueryRunner): Manager;
}

interface Manager extends Merger, Reloader {
  readonly queryRunner?: QueryRunner;
  transaction(...args: unknown[]): Promise<unknown>;
}

interface QueryRunner extends TransactionControl, EventSource, Announcer {
  readonly broadcaster: EventSource['broadcaster'];
  isReleased: boolean;
  connect(): Promise<unknown>;
  release(): Promise<void>;
}

const runners = new WeakMap<
  QueryRunner,
  { readonly guard: RollbackGuard; readonly keys: EntityKeys }
>();

/**
 * Gives each transaction of a `DataSource` its own connection, as TypeORM does for PostgreSQL. For SQLite it shares one,
 * so that one request's rollback undoes the writes of others. Returns `source`, whose `driver` must be `typeormDriver`.
 * `initialize()` does this by itself, so call it only if Quorate cannot import your copy of TypeORM, as with a fork.
 * @example isolateTransactions(new DataSource({ type: 'expo', database: 'app', driver: typeormDriver({ database }) }));
 */
export function isolateTransactions<T extends { readonly driver: object }>(source: T): T {
  const driver = source.driver as Driver;
  if (driver.isIsolated) return source;
  const { manager, relationLoader } = source as T & Managers & RelationSource;
  requireMethods("TypeORM's DataSource", source, ['createEntityManager']);
  requireMethods("TypeORM's driver", driver, ['createQueryRunner', 'createGeneratedMap']);
  requireMethods("TypeORM's EntityManager", manager, [
    'createQueryBuilder',
    'merge',
    'transaction',
  ]);
  requireMethods("TypeORM's RelationLoader", relationLoader, ['load']);
  driver.isIsolated = true;
  const createQueryRunner = driver.createQueryRunner.bind(driver);
  driver.createQueryRunner = () => {
    driver.queryRunner = undefined;
    return isolated(createQueryRunner(), driver);
  };
  markGeneratedValues(driver);
  watchManagers(source as T & Managers);
  keepRelationsLoadable(source as T & RelationSource);
  return source;
}

function isolated(runner: QueryRunner, driver: Driver): QueryRunner {
  requireMethods("TypeORM's QueryRunner", runner, [
    'connect',
    'release',
    'startTransaction',
    'commitTransaction',
    'rollbackTransaction',
  ]);
  requireMethods("TypeORM's Broadcaster", runner.broadcaster, [
    'broadcastBeforeInsertEvent',
    'broadcastBeforeRemoveEvent',
  ]);
  const guard = new RollbackGuard(runner);
  const keys = new EntityKeys(runner, guard);
  runners.set(runner, { guard, keys });
  const release = runner.release.bind(runner);
  let connection: ExpoConnection | undefined;
  watchSubscribers(runner, () => connection?.transaction);
  runner.connect = async () => {
    connection ??= firstConnection(driver).another({
      admit: () => guard.check(),
      succeeded: (sql) => keys.succeeded(sql),
      failed: (sql, error) => keys.failed(sql, error),
    });
    return connection;
  };
  runner.release = async () => {
    // As with PostgreSQL, TypeORM now refuses the queries of a branch that is still running.
    runner.isReleased = true;
    await release();
    await connection?.reset().catch((error: unknown) => {
      keys.rolledBack();
      throw error;
    });
  };
  return runner;
}

/** Each `QueryRunner` has a manager of its own, which can also run a callback in a transaction. */
function watchManagers(source: Managers): void {
  watchManager(source.manager);
  const createEntityManager = source.createEntityManager.bind(source);
  source.createEntityManager = (runner) => watchManager(createEntityManager(runner));
}

function watchManager(manager: Manager): Manager {
  if (manager.queryRunner === undefined) guardCallbacks(manager);
  else runners.get(manager.queryRunner)?.keys.watch(manager);
  orderReloadedRows(manager);
  watchCallbacks(manager, 'transaction');
  return manager;
}

/** A manager without a runner creates one for each transaction. */
function guardCallbacks(manager: Manager): void {
  const guarded = (argument: unknown): unknown => {
    if (typeof argument !== 'function') return argument;
    return (inner: Required<Manager>): unknown => {
      // Libraries that run each test in one transaction supply their own runner, on which this is only a savepoint.
      const { queryRunner } = inner;
      const own = queryRunner.transactionDepth > 1 ? undefined : runners.get(queryRunner);
      return own === undefined ? argument(inner) : own.guard.runCallback(() => argument(inner));
    };
  };
  const { transaction } = manager;
  manager.transaction = function (...args) {
    return transaction.apply(this, args.map(guarded));
  };
}

function firstConnection({ databaseConnection }: Driver): ExpoConnection {
  if (databaseConnection instanceof ExpoConnection) return databaseConnection;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    'this DataSource is not connected to Quorate: give it typeormDriver(…) as its driver, and await initialize()',
  );
}
