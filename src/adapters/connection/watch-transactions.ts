import { watchMethod } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';

/** The methods by which Prisma, MikroORM and Sequelize run a callback in a transaction. */
const METHODS = ['$transaction', 'transactional', 'transaction'];

interface Sequelize {
  getQueryInterface(): {
    commitTransaction?: (
      transaction: { _afterCommitHooks: unknown[] },
      options: unknown,
    ) => Promise<unknown>;
  };
}

/**
 * Shows Quorate the callbacks of an ORM's transactions. If a callback awaits a write outside its transaction by mistake,
 * both then fail with TX_DEADLOCK, and the write does not commit alone. Returns `orm`, which is a `PrismaClient`, a
 * `Sequelize`, or MikroORM's `em.getConnection()`.
 * @example const prisma = watchTransactions(new PrismaClient({ adapter }));
 */
export function watchTransactions<T extends object>(orm: T): T {
  const name = METHODS.find((each) => each in orm);
  if (name === undefined) {
    const text = "expected a PrismaClient, a Sequelize, or MikroORM's em.getConnection()";
    throw new QuorateError('INVALID_ARGUMENT', text);
  }
  watchMethod(orm, name);
  if ('getQueryInterface' in orm) dropHooksOfFailedCommits(orm as Sequelize);
  return orm;
}

/** Sequelize 6 runs the hooks of `afterCommit` even if the commit has failed, as it does after each conflict. */
function dropHooksOfFailedCommits(sequelize: Sequelize): void {
  const queries = sequelize.getQueryInterface();
  const commit = queries.commitTransaction?.bind(queries);
  if (commit === undefined) return;
  queries.commitTransaction = (transaction, options) =>
    commit(transaction, options).catch((error: unknown) => {
      transaction._afterCommitHooks = [];
      throw error;
    });
}
