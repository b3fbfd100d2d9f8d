import { abortCallback } from '../../client/index.ts';
import type { InValue, ResultSet, Transactional } from '../../client/public.ts';
import {
  PARAMETERS_MAX,
  quoteIdentifier,
  refuseDollarsOutOfOrder,
} from '../../common/sql/index.ts';
import {
  AdapterDatabase,
  type AdapterTransaction,
  checkAdapterOptions,
  executeScript,
} from '../connection/index.ts';
import type { OrmTransactionOptions } from '../connection/transaction-options.ts';
import { DriverAdapterError, prismaError } from './prisma-errors.ts';
import type {
  AdapterInfo,
  SqlDriverAdapter,
  SqlQuery,
  SqlQueryable,
  SqlTransaction,
} from './prisma-types.ts';
import { type TimestampFormat, toArguments, toPrismaResult } from './prisma-values.ts';

const INFO: AdapterInfo = { provider: 'sqlite', adapterName: 'quorate' };
const ISOLATION_LEVELS: ReadonlySet<string> = new Set([
  'READ UNCOMMITTED',
  'READ COMMITTED',
  'REPEATABLE READ',
  'SNAPSHOT',
  'SERIALIZABLE',
]);

export interface PrismaQuorateOptions {
  /** The database: from `node.database(name)` or `connect(…)`, or a `Session`. `$disconnect()` leaves it open. */
  readonly database: Transactional;
  /** Time limits and mode of every transaction that Prisma begins. */
  readonly transaction?: OrmTransactionOptions | undefined;
  /** How dates are stored. Default 'iso8601'. Use 'unixepoch-ms' for numbers, as Prisma wrote before version 7. */
  readonly timestampFormat?: TimestampFormat | undefined;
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
 * Lets Prisma use a Quorate database.
 * @example const prisma = new PrismaClient({ adapter: new PrismaQuorate({ database: node.database('app') }) });
 */
export class PrismaQuorate implements AdapterInfo {
  readonly provider: 'sqlite' = INFO.provider;
  readonly adapterName: string = INFO.adapterName;
  readonly #options: PrismaQuorateOptions;

  constructor(options: PrismaQuorateOptions) {
    checkAdapterOptions('PrismaQuorate', options, ['transaction', 'timestampFormat']);
    this.#options = options;
  }

  async connect(): Promise<SqlDriverAdapter> {
    return databaseAdapter(this.#options);
  }
}

/** Returns the result of a call, or throws its error in Prisma's form. */
async function mapped<T>(inTransaction: boolean, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw prismaError(error, inTransaction);
  }
}

/** Runs Prisma's statements on a database or in a transaction. */
function queryable(
  executor: Pick<AdapterDatabase, 'execute'>,
  { timestampFormat: dates = 'iso8601', driverDefaults = false }: PrismaQuorateOptions,
  inTransaction: boolean,
): SqlQueryable {
  const options = { rows: 'indexed', integers: driverDefaults ? 'bigint' : undefined } as const;
  const execute = (query: SqlQuery): Promise<ResultSet> =>
    mapped(inTransaction, () => {
      refuseDollarsOutOfOrder(query.sql, query.args);
      const args = toArguments(query, dates, driverDefaults) as InValue[];
      return executor.execute(query.sql, args, options);
    });
  return {
    ...INFO,
    queryRaw: async (query) => toPrismaResult(await execute(query)),
    executeRaw: async (query) => (await execute(query)).rowsAffected,
  };
}

function databaseAdapter(options: PrismaQuorateOptions): SqlDriverAdapter {
  const database = new AdapterDatabase(options.database, options.settleOutcomes);
  const open = new Set<AdapterTransaction>();
  return {
    ...queryable(database, options, false),
    executeScript: (script) =>
      mapped(false, () =>
        executeScript(options.database, script, options.settleOutcomes, options.driverDefaults),
      ),
    // Every valid isolation level is accepted: transactions are always serialisable, which satisfies them all.
    async startTransaction(level = 'SERIALIZABLE') {
      if (!ISOLATION_LEVELS.has(level)) {
        throw new DriverAdapterError({ kind: 'InvalidIsolationLevel', level });
      }
      const { mode = 'write', ...limits } = options.transaction ?? {};
      const transaction = await mapped(false, () => database.begin(mode, limits));
      open.add(transaction);
      return transactionAdapter(transaction, options, () => open.delete(transaction));
    },
    getConnectionInfo: () => ({ maxBindValues: PARAMETERS_MAX, supportsRelationJoins: false }),
    // The database stays open, since it belongs to the application.
    async dispose() {
      for (const transaction of [...open]) await transaction.abandon();
      open.clear();
    },
  };
}

function transactionAdapter(
  transaction: AdapterTransaction,
  options: PrismaQuorateOptions,
  ended: () => void,
): SqlTransaction {
  const onSavepoint = async (verb: string, name: string): Promise<void> => {
    await mapped(true, () => transaction.execute(`${verb} ${quoteIdentifier(name)}`));
  };
  return {
    ...queryable(transaction, options, true),
    // `usePhantomQuery` makes Prisma call the methods `commit` and `rollback` without also running that SQL.
    options: { usePhantomQuery: true },
    async commit() {
      try {
        await mapped(true, () => transaction.commit());
      } finally {
        // Prisma sends no rollback after a failed commit, although a deferred constraint leaves the transaction open.
        ended();
        await transaction.abandon();
      }
    },
    async rollback() {
      ended();
      // Prisma does not tell a callback when its `timeout` expires, so the callback's other writes must not commit yet.
      abortCallback(transaction.handle);
      await transaction.handle.rollback();
    },
    createSavepoint: (name) => onSavepoint('savepoint', name),
    rollbackToSavepoint: (name) => onSavepoint('rollback to', name),
    releaseSavepoint: (name) => onSavepoint('release', name),
  };
}
