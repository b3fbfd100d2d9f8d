/**
 * A driver for TypeORM.
 * @module quorate/typeorm
 */

import type { Transactional } from '../../client/public.ts';
import { isDate } from '../../common/base/index.ts';
import { AdapterConnection, spreadParameters } from '../connection/index.ts';
import { executeWithIds } from './inserted-ids.ts';

export interface ExpoResult {
  readonly changes: number;
  /** Id of the last inserted row, or an array with a number for each row if their ids are not consecutive. */
  readonly lastInsertRowId: number | number[] | undefined;
  getAllAsync(): Promise<unknown[]>;
}

export interface ExpoStatement {
  executeAsync(parameters?: readonly unknown[]): Promise<ExpoResult>;
  finalizeAsync(): Promise<void>;
}

export interface ExpoDatabase {
  runAsync(sql: string): Promise<void>;
  prepareAsync(sql: string): Promise<ExpoStatement>;
  closeAsync(): Promise<void>;
}

/** The methods of `expo-sqlite` that TypeORM calls. Quorate imitates it since TypeORM awaits only this driver. */
export interface TypeormDriver {
  openDatabaseAsync(): Promise<ExpoDatabase>;
}

export interface TypeormDriverConfig {
  /** The database to use, from `node.database(name)` or `connect(…)`. */
  readonly database: Transactional;
  /**
   * Whether a write whose answer is lost in a failover finds out what became of it, instead of failing with an unknown
   * outcome. Each commit then also updates a row of an internal table. Default false.
   */
  readonly settleOutcomes?: boolean | undefined;
  /**
   * Whether every number is bound as a float, as `better-sqlite3` and libSQL do, so that `7 / ?` with 2 gives 3.5.
   * Set it when you move an existing application, and do not change it afterwards. Default false.
   */
  readonly driverDefaults?: boolean | undefined;
}

/**
 * Returns the `driver` for TypeORM on a Quorate database. `destroy()` leaves the database open.
 * @example new DataSource({ type: 'expo', database: 'app', driver: typeormDriver({ database: db }) });
 */
export function typeormDriver(config: TypeormDriverConfig): TypeormDriver {
  return { openDatabaseAsync: async () => expoDatabase(new AdapterConnection(config)) };
}

/** Wraps a connection as an `expo-sqlite` database. One is enough: TypeORM uses a single connection for SQLite. */
function expoDatabase(connection: AdapterConnection): ExpoDatabase {
  const execute = async (sql: string, values: readonly unknown[] = []): Promise<ExpoResult> => {
    const stored = spreadParameters(sql, values).map(storedValue);
    const { rowsAffected: changes, rows, ids } = await executeWithIds(connection, sql, stored);
    return { changes, lastInsertRowId: ids, getAllAsync: async () => rows };
  };
  return {
    runAsync: async (sql) => void (await execute(sql)),
    prepareAsync: async (sql) => ({
      executeAsync: (values) => execute(sql, values),
      finalizeAsync: async () => undefined,
    }),
    closeAsync: async () => void (await connection.release('destroy()')),
  };
}

/**
 * Writes a `Date` as TypeORM stores it in entities, `2026-12-20 09:00:00.000`, so that the two can be compared. TypeORM
 * passes it on unconverted from `query()` and from lists such as `IN (:...dates)`. The client refuses an invalid one.
 */
function storedValue(value: unknown): unknown {
  if (!isDate(value) || Number.isNaN(value.getTime())) return value;
  return value.toISOString().replace('T', ' ').replace('Z', '');
}
