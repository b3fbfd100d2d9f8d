import { watchTransactions } from '../connection/watch-transactions.ts';
import { QuorateDialect, type QuorateDialectConfig } from './dialect.ts';

interface Configuration {
  set(option: 'driverOptions', value: object): void;
}

interface Driver {
  getConnection(): object;
}

/**
 * Returns the `driver` that lets MikroORM use a Quorate database. `SqliteDriver` is that of `@mikro-orm/sql`.
 * @example await MikroORM.init({ driver: mikroOrmDriver(SqliteDriver, { database }), dbName: 'app', entities });
 */
export function mikroOrmDriver<T extends new (configuration: never) => object>(
  SqliteDriver: T,
  config: QuorateDialectConfig,
): T {
  const dialect = new QuorateDialect(config);
  return new Proxy(SqliteDriver, {
    construct(target, [configuration]: [Configuration]) {
      configuration.set('driverOptions', dialect);
      const driver: Driver = Reflect.construct(target, [configuration]);
      watchTransactions(driver.getConnection());
      return driver;
    },
  });
}
