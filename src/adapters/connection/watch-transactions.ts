import { Attempt, watchMethod } from '../../client/index.ts';
import { pause, QuorateError } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { adaptSequelize } from './sequelize.ts';

/** The methods by which Prisma, MikroORM and Sequelize run a callback in a transaction. */
const METHODS = ['$transaction', 'transactional', 'transaction'];

interface Prisma {
  $transaction(...args: unknown[]): unknown;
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
  adaptSequelize(orm);
  watchMethod(orm, name);
  if (name === '$transaction') separateBatches(orm as Prisma);
  return orm;
}

/**
 * Prisma begins all `$transaction([…])` of one tick in the async context of the first. So under `retryTransaction`, which
 * finds its transaction by that context, each gets a tick of its own.
 */
function separateBatches(prisma: Prisma): void {
  const { $transaction } = prisma;
  prisma.$transaction = function (...args) {
    const begin = (): unknown => $transaction.apply(this, args);
    const isRetriedBatch = Array.isArray(args[0]) && Attempt.current() !== undefined;
    return isRetriedBatch ? pause(systemClock, 0).then(begin) : begin();
  };
}
