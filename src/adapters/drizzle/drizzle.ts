import type { DrizzleConfig } from 'drizzle-orm';
import type { BatchItem, BatchResponse } from 'drizzle-orm/batch';
import * as driver from 'drizzle-orm/libsql/driver-core';
import type { SQLiteTransactionConfig } from 'drizzle-orm/sqlite-core';
import type { AnyDatabase, CallOptions, ChangesOptions } from '../../client/public.ts';
import { checkAdapterOptions } from '../connection/index.ts';
import type { Client } from '../libsql/index.ts';
import { openClient } from '../libsql/libsql-client.ts';
import { liveQueries } from './live.ts';
import { adaptDates, type Dialect, refuseDates } from './parameters.ts';
import { correctBatches, correctRawRows } from './raw-rows.ts';
import { adaptTransactions, type DrizzleInternals } from './transactions.ts';
import type { DrizzleDatabase, Tables } from './versions.ts';

export interface Config<T extends Tables = Record<string, never>> extends DrizzleConfig<T> {
  readonly database: AnyDatabase;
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
  /**
   * Whether a `Date` is refused unless a column says how to store it, as with `better-sqlite3`. If false, a `Date`
   * in a `sql` template is sent as milliseconds, as with libSQL, which suits only columns of the mode `timestamp_ms`.
   * Default true, but false with `driverDefaults`.
   */
  readonly strictDates?: boolean | undefined;
}

export interface TransactionConfig extends SQLiteTransactionConfig {
  /**
   * A 'concurrent' transaction runs without the write lock, and fails with SQLITE_BUSY_SNAPSHOT if another write has
   * changed one of its results by the time it commits. Its last retry takes the lock. Default 'write'.
   */
  readonly mode?: 'write' | 'concurrent' | undefined;
  /**
   * How many times the callback may be run again after a transient error, such as a leader change or a conflict, has
   * rolled the transaction back. The callback must then have no side effects outside the transaction. Conflicts are
   * counted apart from other errors. Default 0.
   */
  readonly retries?: number | undefined;
}

/** The options of a live query. They mean the same as for `live` of a Quorate database. */
export type LiveOptions = Pick<
  CallOptions,
  'signal' | 'timeoutMs' | 'consistency' | 'maxStaleness'
> &
  Pick<ChangesOptions, 'tables'>;

/** The `tx` that Drizzle passes to the callback of a transaction. */
export type DrizzleTransaction<T extends Tables> = Parameters<
  Parameters<DrizzleDatabase<T>['transaction']>[0]
>[0];

/** A Drizzle database. `$client` is the underlying Quorate database. */
export interface QuorateDrizzle<T extends Tables = Record<string, never>>
  extends DrizzleDatabase<T> {
  transaction<R>(
    run: (tx: DrizzleTransaction<T>) => Promise<R>,
    config?: TransactionConfig,
  ): Promise<R>;
  /** Runs several queries as one transaction, in one round trip. */
  batch<U extends BatchItem<'sqlite'>, Q extends Readonly<[U, ...U[]]>>(
    queries: Q,
  ): Promise<BatchResponse<Q>>;
  /**
   * Yields what awaiting `query` returns, and yields it again whenever it has changed. Leaving the loop, or the iterator's
   * `return()`, ends the query without an error. If the query fails or `signal` is aborted, the loop throws a QuorateError.
   * @example for await (const notes of db.live(db.select().from(note))) show(notes);
   */
  live<Q extends BatchItem<'sqlite'>>(
    query: Q,
    options?: LiveOptions,
  ): AsyncIterableIterator<Awaited<Q>>;
  readonly $client: AnyDatabase;
}

/**
 * Drizzle's internal function that builds a database object from a libSQL client. It has no type declaration. The
 * public `drizzle()` of drizzle-orm/libsql cannot be used, because it imports a package with native code.
 */
const { construct } = driver as unknown as {
  construct<T extends Tables>(
    client: Pick<Client, 'batch'>,
    config: DrizzleConfig<T>,
  ): QuorateDrizzle<T> & DrizzleInternals & { readonly dialect: Dialect };
};

/**
 * Returns a Drizzle database that runs on a Quorate database.
 * @example const db = drizzle({ database: node.database('app'), schema });
 */
export function drizzle<T extends Tables = Record<string, never>>({
  database,
  settleOutcomes,
  driverDefaults,
  strictDates = driverDefaults !== true,
  ...config
}: Config<T>): QuorateDrizzle<T> {
  const checkArguments = strictDates ? refuseDates : undefined;
  const client = openClient(
    { database, settleOutcomes, driverDefaults },
    { reportsFailedRollback: true, checkArguments },
  );
  // Each version of Drizzle has options of its own, which are those that it reads. Version 1.0 has dropped `schema`.
  const known = new Set(['strictDates', 'schema']);
  const read = (given: DrizzleConfig<T>, name: string): unknown => {
    known.add(name);
    return Reflect.get(given, name);
  };
  const db = construct<T>(client, new Proxy(config, { get: read }));
  checkAdapterOptions('drizzle()', { database, ...config }, [...known]);
  adaptDates(db.dialect, strictDates);
  correctRawRows(db.session);
  correctBatches(db.session);
  adaptTransactions(db, client);
  const live = liveQueries(
    database,
    { intMode: 'number', driverDefaults: driverDefaults === true, checkArguments },
    (other) => construct(other, {}).session,
  );
  return Object.assign(db, { $client: database, live });
}
