import { watchMethod } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { ExpoConnection } from './expo-connection.ts';

/** The internals of TypeORM's driver for `expo-sqlite` that are wrapped. */
interface Driver {
  /** The one runner that the driver would give to every caller. */
  queryRunner: QueryRunner | undefined;
  readonly databaseConnection: unknown;
  createQueryRunner(): QueryRunner;
}

/** The members of a `DataSource` that give out an `EntityManager`. */
interface Managers {
  readonly manager: object;
  createEntityManager(runner?: QueryRunner): object;
}

interface QueryRunner {
  connect(): Promise<unknown>;
  release(): Promise<void>;
}

/**
 * Gives each transaction of a `DataSource` its own connection, as TypeORM does for PostgreSQL. For SQLite it shares one,
 * so that one request's rollback undoes the writes of others. Returns `source`, whose `driver` must be `typeormDriver`.
 * @example isolateTransactions(new DataSource({ type: 'expo', database: 'app', driver: typeormDriver({ database }) }));
 */
export function isolateTransactions<T extends { readonly driver: object }>(source: T): T {
  const driver = source.driver as Driver;
  const createQueryRunner = driver.createQueryRunner.bind(driver);
  driver.createQueryRunner = () => {
    driver.queryRunner = undefined;
    const runner = createQueryRunner();
    const release = runner.release.bind(runner);
    let connection: ExpoConnection | undefined;
    runner.connect = async () => {
      connection ??= firstConnection(driver).another();
      return connection;
    };
    runner.release = async () => {
      await release();
      await connection?.reset();
    };
    return runner;
  };
  watchManagers(source as T & Managers);
  return source;
}

/** Each `QueryRunner` has a manager of its own, which can also run a callback in a transaction. */
function watchManagers(source: Managers): void {
  watchMethod(source.manager, 'transaction');
  const createEntityManager = source.createEntityManager.bind(source);
  source.createEntityManager = (runner) => {
    const manager = createEntityManager(runner);
    watchMethod(manager, 'transaction');
    return manager;
  };
}

function firstConnection({ databaseConnection }: Driver): ExpoConnection {
  if (databaseConnection instanceof ExpoConnection) return databaseConnection;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    'this DataSource is not connected to Quorate: give it typeormDriver(…) as its driver, and await initialize()',
  );
}
