import type { DrizzleConfig } from 'drizzle-orm';
import type { BatchItem, BatchResponse } from 'drizzle-orm/batch';
import * as driver from 'drizzle-orm/libsql/driver-core';
import type { BaseSQLiteDatabase } from 'drizzle-orm/sqlite-core';
import type { AnyDatabase } from '../../client/public.ts';
import { type Client, createClient, type ResultSet } from '../libsql/index.ts';
import { allowMissingRow, type HasSession } from './missing-row.ts';

/** A Drizzle schema: its tables and relations by name. */
export type Tables = Record<string, unknown>;

export interface Config<T extends Tables = Record<string, never>> extends DrizzleConfig<T> {
  readonly database: AnyDatabase;
}

/** A Drizzle database. `$client` is the underlying Quorate database. */
export interface QuorateDrizzle<T extends Tables = Record<string, never>>
  extends BaseSQLiteDatabase<'async', ResultSet, T> {
  /** Runs several queries as one transaction, in one round trip. */
  batch<U extends BatchItem<'sqlite'>, Q extends Readonly<[U, ...U[]]>>(
    queries: Q,
  ): Promise<BatchResponse<Q>>;
  readonly $client: AnyDatabase;
}

/**
 * Drizzle's internal function that builds a database object from a libSQL client. It has no type declaration. The
 * public `drizzle()` of drizzle-orm/libsql cannot be used, because it imports a package with native code.
 */
const { construct } = driver as unknown as {
  construct<T extends Tables>(
    client: Client,
    config: DrizzleConfig<T>,
  ): QuorateDrizzle<T> & HasSession;
};

/**
 * Returns a Drizzle database that runs on a Quorate database.
 * @example const db = drizzle({ database: node.database('app'), schema });
 */
export function drizzle<T extends Tables = Record<string, never>>({
  database,
  ...config
}: Config<T>): QuorateDrizzle<T> {
  const db = construct<T>(createClient({ database }), config);
  allowMissingRow(db);
  return Object.assign(db, { $client: database });
}
