import { checkCallOptions } from '../client/index.ts';
import type { Cluster, Database } from '../client/public.ts';
import { checkOption, isError, type OptionRule } from '../common/base/index.ts';
import { inParallel } from '../common/platform/index.ts';
import { openClient } from './cluster-client.ts';
import type { ConnectOptions } from './connect.ts';

/** Default number of databases processed in parallel. More would only queue up at the leader. */
const PARALLEL = 8;
/** Anything less would skip every database. A fraction is rounded down, and a string such as '4' works too. */
const PARALLEL_RULE: OptionRule = ['a number, 1 or more', (value) => Number(value) >= 1];

/** Options of `forEachDatabase`. */
export interface EachDatabaseOptions extends Omit<ConnectOptions, 'database'> {
  /** A pattern in which `*` stands for any characters, such as `'customer-*'`. Default `'*'`: all databases. */
  readonly databases?: string | undefined;
  /** Number of databases that are processed concurrently. Default 8. */
  readonly parallel?: number | undefined;
  /** Once this signal is aborted, no further database is started. */
  readonly signal?: AbortSignal | undefined;
  /** Called each time `run` has finished or failed for a database. */
  readonly progress?: ((progress: EachDatabaseProgress) => void) | undefined;
}

/** How far `forEachDatabase` has come, in numbers of databases. */
export interface EachDatabaseProgress {
  readonly finished: number;
  readonly failed: number;
  readonly total: number;
}

/** Results and errors by database name. A database that was deleted meanwhile is in neither map. */
export interface EachDatabaseResult<T> {
  readonly done: ReadonlyMap<string, T>;
  readonly failed: ReadonlyMap<string, Error>;
}

/**
 * Calls `run` for each database of a cluster, or for those that match a pattern. A failure in one database does not
 * stop the others. Throws QuorateError TIMEOUT without a leader, and the signal's reason after an abort.
 * @example
 * const options = { servers: ['127.0.0.1:9001'], databases: 'customer-*' };
 * const { failed } = await forEachDatabase(options, (db) => db.backup(`backups/${db.name}.sqlite`));
 * await forEachDatabase({ ...options, schema: { migrations } }, async (db) => db.schema?.up());
 */
export async function forEachDatabase<T>(
  options: EachDatabaseOptions,
  run: (database: Database & { readonly cluster: Cluster }) => Promise<T>,
): Promise<EachDatabaseResult<T>> {
  const { databases = '*', parallel = PARALLEL, signal, progress, ...rest } = options;
  checkOption('parallel', parallel, PARALLEL_RULE);
  const { servers, tls, token, log, ...defaults } = rest;
  // A misspelt option must not go unnoticed if no database matches.
  checkCallOptions(defaults);
  const client = openClient({ servers, tls, token, log });
  const done = new Map<string, T>();
  const failed = new Map<string, Error>();
  const call = { signal, consistency: defaults.consistency };
  try {
    const names = await client.cluster.databases(databases, call);
    await inParallel(names, parallel, async (name) => {
      signal?.throwIfAborted();
      const database = client.database(name, defaults);
      try {
        done.set(name, await run(database));
      } catch (error) {
        signal?.throwIfAborted();
        failed.set(name, isError(error) ? error : new Error(String(error)));
      } finally {
        await database.close();
      }
      const finished = done.size + failed.size;
      progress?.({ finished, failed: failed.size, total: names.length });
    });
    const stayed = failed.size === 0 ? [] : await client.cluster.databases(databases, call);
    for (const name of [...failed.keys()]) if (!stayed.includes(name)) failed.delete(name);
    return { done, failed };
  } finally {
    await client.close();
  }
}
