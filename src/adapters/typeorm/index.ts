/**
 * A driver for TypeORM.
 * @module quorate/typeorm
 */

import type { Transactional } from '../../client/public.ts';
import { isDate } from '../../common/base/index.ts';
import { AdapterConnection } from '../connection.ts';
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

/**
 * Returns the `driver` for TypeORM on a Quorate database. `destroy()` leaves the database open.
 * @example new DataSource({ type: 'expo', database: 'app', driver: typeormDriver({ database: db }) });
 */
export function typeormDriver({ database }: { readonly database: Transactional }): TypeormDriver {
  return { openDatabaseAsync: async () => expoDatabase(new AdapterConnection(database)) };
}

/** Wraps a connection as an `expo-sqlite` database. One is enough: TypeORM uses a single connection for SQLite. */
function expoDatabase(connection: AdapterConnection): ExpoDatabase {
  const execute = async (sql: string, values: readonly unknown[] = []): Promise<ExpoResult> => {
    try {
      const stored = values.map(storedValue);
      const { rowsAffected: changes, rows, ids } = await executeWithIds(connection, sql, stored);
      return { changes, lastInsertRowId: ids, getAllAsync: async () => rows };
    } catch (error) {
      await connection.recover();
      throw error;
    }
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
