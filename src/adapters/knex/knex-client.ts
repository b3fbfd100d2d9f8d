import { pipeline } from 'node:stream/promises';
import type { Knex } from 'knex';
import Dialect, { type KnexQuery } from 'knex/lib/dialects/better-sqlite3/index.js';
import type { Transactional } from '../../client/public.ts';
import { QuorateError, type Value } from '../../common/base/public.ts';
import { asNumber, checkAdapterOptions, watchCallbacks, withGetter } from '../connection/index.ts';
import type { OrmTransactionOptions } from '../connection/transaction-options.ts';
import { rejectFailedCommits } from './failed-commits.ts';
import { KnexConnection } from './knex-connection.ts';

declare module 'knex' {
  namespace Knex {
    interface TransactionConfig {
      /** Only for `quorate/knex`: the mode of this transaction, in place of the client's. */
      mode?: OrmTransactionOptions['mode'];
    }
  }
}

export interface QuorateClientConfig {
  /** The database to use: from `node.database(name)` or `connect(…)`, or a `Session`. `destroy()` leaves it open. */
  readonly database: Transactional;
  /** Time limits and mode of every transaction that Knex begins. */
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
 * Returns the `client` that lets Knex use a Quorate database.
 * @example const db = knex({ client: quorateClient({ database: node.database('app') }) });
 */
export function quorateClient(settings: QuorateClientConfig): typeof Knex.Client {
  checkAdapterOptions('quorateClient()', settings, ['transaction']);
  // Libraries detect SQLite by the class name `Client_SQLite3` and by `client: 'sqlite3'`, so both are kept.
  class Client_SQLite3 extends Dialect {
    constructor(config: Knex.Config) {
      // Knex creates a pool only if the configuration has connection settings, so pass dummy ones. They name a file that
      // cannot be created, because `knex(db.client.config)` would open it with the package `sqlite3` and write there.
      const options = { readonly: isReadOnly(config) };
      const connection = { filename: 'quorate is not a directory/unused', options };
      super({ useNullAsDefault: true, ...config, client: 'sqlite3', connection });
    }

    /** Knex loads its driver package here. Quorate needs none. */
    override _driver(): object {
      return {};
    }

    override async acquireRawConnection(): Promise<KnexConnection> {
      return new KnexConnection({ ...settings, isReadOnly: isReadOnly(this.config) });
    }

    override async destroyRawConnection(connection: KnexConnection): Promise<void> {
      await connection.release('destroy()');
    }

    /** The pool can be large, since readers do not block each other and writers queue at the leader. */
    override poolDefaults(): ReturnType<Dialect['poolDefaults']> {
      return { min: 0, max: 50, propagateCreateError: true };
    }

    /**
     * Returns a connection to Knex's pool and resets its pragmas, so that they do not affect the next user. A pool of
     * size 1 keeps the pragmas, as applications written for a single connection to an SQLite file expect.
     */
    override async releaseConnection(connection: KnexConnection): Promise<void> {
      const releaseError = this.config.pool?.max === 1 ? undefined : await connection.release();
      await super.releaseConnection(connection);
      if (releaseError !== undefined) throw releaseError;
    }

    /** An emulated connection outlives its leader, so it is always usable. */
    override async validateConnection(): Promise<boolean> {
      return true;
    }

    override async cancelQuery(connection?: KnexConnection): Promise<void> {
      connection?.cancel();
    }

    override transaction(...args: unknown[]): ReturnType<Dialect['transaction']> {
      const made = super.transaction(...args);
      // The requested isolation level is ignored: transactions are always serialisable, which satisfies every level.
      const config = args[1] as Knex.TransactionConfig | undefined;
      made.begin = async (connection) =>
        await made.query(connection, beginOf(config), undefined, undefined);
      return made;
    }

    override async _query(connection: KnexConnection, query: KnexQuery): Promise<KnexQuery> {
      // Knex generates empty SQL for an insert of no rows, for example. Its built-in dialects throw this same error.
      if (query.sql === '') throw new Error('The query is empty');
      const bindings = this._formatBindings(query.bindings);
      const result = await connection.execute<Record<string, Value>>(query.sql, bindings);
      const { columns, rows, rowsAffected, lastInsertRowid, readHiddenRowid } = result;
      if (columns.length > 0) {
        query.response = rows;
        return query;
      }
      const lastID = asNumber(lastInsertRowid);
      const response = { changes: rowsAffected, lastInsertRowid: lastID };
      query.response = response;
      query.context = { lastID, changes: rowsAffected };
      if (readHiddenRowid !== undefined) {
        const read = () => asNumber(readHiddenRowid());
        withGetter(response, 'lastInsertRowid', read);
        if (query.method === 'insert') query.output = () => withGetter([], 0, read);
      }
      return query;
    }

    override async _stream(
      connection: KnexConnection,
      query: KnexQuery,
      stream: NodeJS.WritableStream,
    ): Promise<void> {
      const bindings = this._formatBindings(query.bindings);
      await pipeline(connection.stream(query.sql, bindings), stream);
    }
  }
  // Knex makes the client of a transaction from the prototype, without calling the constructor.
  Object.assign(Client_SQLite3.prototype, { canCancelQuery: true });
  watchCallbacks(Client_SQLite3.prototype, 'transaction', { hasManualCommits: true });
  rejectFailedCommits(Client_SQLite3);
  return Client_SQLite3;
}

/** Reads the setting of Knex's `better-sqlite3` client. */
function isReadOnly({ connection }: Knex.Config): boolean {
  return Boolean(Object(connection).options?.readonly);
}

function beginOf(config: Knex.TransactionConfig & { readonly retries?: number } = {}): string {
  const { readOnly, mode, retries = 0 } = config;
  if (retries > 0) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      'knex.transaction() has no option retries: import retryTransaction from quorate, and call retryTransaction(() => knex.transaction(work), { retries: 3 })',
    );
  }
  if (readOnly) return 'BEGIN TRANSACTION READONLY;';
  if (mode === 'concurrent') return 'BEGIN CONCURRENT;';
  return mode === 'write' ? 'BEGIN IMMEDIATE;' : 'BEGIN;';
}
