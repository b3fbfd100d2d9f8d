// Makes a failed transaction of Sequelize 6 leave nothing behind: no write, hook, id or connection.
import { QuorateError, quorateErrorOf, sharedValue } from '../../common/base/index.ts';
import { insertedInstances } from './sequelize-instances.ts';
import type { Query, Sequelize, Transaction } from './sequelize-types.ts';

/** A transaction with all its savepoints. */
interface Watched {
  readonly running: Set<Promise<unknown>>;
  /** Each clears the generated id of one instance. */
  readonly undo: (() => void)[];
  /** The length of `undo` when each savepoint began. */
  readonly savepoints: Map<Transaction, number>;
}

/** By connection, of which Sequelize opens one for each transaction. */
const watched = sharedValue('sequelize-transactions', () => new WeakMap<object, Watched>());

/** Whether a watched Sequelize has begun a transaction on this connection. */
export function isWatched(connection: object): boolean {
  return watched.has(connection);
}

export function watchFailures(sequelize: Sequelize): void {
  const { connectionManager, dialect } = sequelize;
  watchControl(sequelize, watchCallbacks(sequelize));
  // After a failed commit, Sequelize looks for the connection in a pool that it does not use for SQLite.
  connectionManager.destroyConnection = (connection) =>
    connectionManager.releaseConnection(connection);
  dialect.Query = class Query extends dialect.Query {
    override run(sql: string, parameters?: unknown): Promise<unknown> {
      return runWatched(this, () => super.run(sql, parameters));
    }
  };
}

async function runWatched(query: Query, run: () => Promise<unknown>): Promise<unknown> {
  const { transaction, completesTransaction } = query.options;
  const state = transaction && watched.get(transaction.connection);
  if (!state || completesTransaction) return await run();
  // Sequelize checks only the query's own savepoint, such as that of `findOrCreate`.
  for (let outer = transaction.parent; outer; outer = outer.parent) {
    if (outer.finished === 'rollback')
      throw new QuorateError('TX_CLOSED', 'the query was sent after its transaction had failed');
  }
  rememberInsert(query, state);
  const running = run();
  state.running.add(running);
  return await running.finally(() => state.running.delete(running));
}

/** Returns the set of the transactions whose callback has ended, so that Sequelize commits them or rolls them back. */
function watchCallbacks(sequelize: Sequelize): WeakSet<Transaction> {
  const ending = new WeakSet<Transaction>();
  const watchedIfCallback = (argument: unknown): unknown => {
    if (typeof argument !== 'function') return argument;
    return async (transaction: Transaction): Promise<unknown> => {
      try {
        return await argument(transaction);
      } finally {
        ending.add(transaction);
      }
    };
  };
  const { transaction } = sequelize;
  sequelize.transaction = function (...args) {
    return transaction.apply(this, args.map(watchedIfCallback));
  };
  return ending;
}

function watchControl(sequelize: Sequelize, ending: WeakSet<Transaction>): void {
  const queries = sequelize.getQueryInterface();
  const start = queries.startTransaction.bind(queries);
  const commit = queries.commitTransaction.bind(queries);
  const rollBack = queries.rollbackTransaction.bind(queries);
  // While CLS has the finished transaction, Sequelize refuses the queries of the callback's branches that are still running.
  const keepInContext = (transaction: Transaction): void => {
    if (ending.has(transaction)) transaction._clearCls = () => undefined;
  };
  queries.startTransaction = (transaction, options) => {
    const { connection, parent } = transaction;
    const outer = watched.get(connection);
    if (parent) outer?.savepoints.set(transaction, outer.undo.length);
    else
      watched.set(connection, {
        running: new Set(),
        undo: [],
        savepoints: new Map(),
      });
    return start(transaction, options);
  };
  queries.commitTransaction = (transaction, options) =>
    commit(transaction, options).catch((error: unknown) => {
      // Sequelize runs these even if the commit has failed, as it does after each conflict.
      transaction._afterCommitHooks = [];
      keepInContext(transaction);
      const { outcome } = quorateErrorOf(error) ?? { outcome: 'unknown' };
      if (outcome !== 'unknown' && outcome !== 'committed') clearIds(transaction);
      throw error;
    });
  queries.rollbackTransaction = async (transaction, options) => {
    keepInContext(transaction);
    // A query such as `destroy()` first asks for its table's columns. If the ROLLBACK came next, it would commit alone.
    transaction.finished = 'rollback';
    const running = watched.get(transaction.connection)?.running;
    if (running?.size) await Promise.allSettled(running);
    return await rollBack(transaction, options).finally(() => clearIds(transaction));
  };
}

/** SQLite gives a rolled-back id to the next row, which an instance that has kept the id would then update or delete. */
function clearIds(transaction: Transaction): void {
  const { undo = [], savepoints } = watched.get(transaction.connection) ?? {};
  for (const clear of undo.splice(savepoints?.get(transaction) ?? 0).reverse()) clear();
}

function rememberInsert(query: Query, state: Watched): void {
  const { model } = query;
  const key = model?.autoIncrementAttribute;
  if (!key || !(key in model.rawAttributes)) return;
  for (const instance of insertedInstances(query)) {
    const before = instance.dataValues[key] ?? null;
    state.undo.push(() => {
      instance.dataValues[key] = before;
    });
  }
}
