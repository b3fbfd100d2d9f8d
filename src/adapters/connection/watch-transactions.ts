import { watchMethod } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { adaptSequelize } from './sequelize.ts';

/** The methods by which Prisma, MikroORM and Sequelize run a callback in a transaction. */
const METHODS = ['$transaction', 'transactional', 'transaction'];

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
  adaptSequelize(orm);
  return orm;
}
