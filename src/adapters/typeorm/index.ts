/**
 * A driver for TypeORM.
 * @module quorate/typeorm
 */

import type { Transactional } from '../../client/public.ts';
import { checkAdapterOptions } from '../connection/index.ts';
import type { OrmTransactionOptions } from '../connection/transaction-options.ts';
import { isolateDataSources } from './data-sources.ts';
import { ExpoConnection } from './expo-connection.ts';
import type { ExpoDatabase } from './expo-types.ts';

export type { OrmTransactionOptions } from '../connection/transaction-options.ts';
export type { ExpoDatabase, ExpoResult, ExpoStatement } from './expo-types.ts';
export { isolateTransactions } from './query-runners.ts';

/** The methods of `expo-sqlite` that TypeORM calls. Quorate imitates it since TypeORM awaits only this driver. */
export interface TypeormDriver {
  openDatabaseAsync(): Promise<ExpoDatabase>;
}

export interface TypeormDriverConfig {
  /** The database to use, from `node.database(name)` or `connect(…)`. */
  readonly database: Transactional;
  /** Time limits and mode of every transaction that TypeORM begins. */
  readonly transaction?: OrmTransactionOptions | undefined;
  /**
   * Whether a write whose answer is lost in a failover finds out what became of it, instead of failing with an unknown
   * outcome. Each commit then also updates a row of an internal table. Default true.
   */
  readonly settleOutcomes?: boolean | undefined;
  /**
   * Whether every number is bound as a float, as `better-sqlite3` and libSQL do, so that `7 / ?` with 2 gives 3.5.
   * Set it when you move an existing application, and do not change it afterwards. Default false.
   */
  readonly driverDefaults?: boolean | undefined;
}

/**
 * Returns the `driver` for TypeORM on a Quorate database. Each transaction and `QueryRunner` has a connection of its own,
 * as with PostgreSQL. `destroy()` leaves the database open.
 * @example new DataSource({ type: 'expo', database: 'app', driver: typeormDriver({ database }), entities });
 */
export function typeormDriver(config: TypeormDriverConfig): TypeormDriver {
  checkAdapterOptions('typeormDriver()', config, ['transaction']);
  return {
    async openDatabaseAsync() {
      await isolateDataSources();
      return new ExpoConnection(config);
    },
  };
}
