import { Attempt } from '../../client/index.ts';
import { pause, QuorateError, sharedValue } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { watchFlushes } from './mikro-orm.ts';
import { adaptSequelize } from './sequelize.ts';
import { watchCallbacks } from './unawaited-queries.ts';

/** The methods by which Prisma, MikroORM and Sequelize run a callback in a transaction. */
const METHODS = ['$transaction', 'transactional', 'transaction'];

const watched = sharedValue('watched-orms', () => new WeakSet<object>());

interface Prisma {
  $transaction(...args: unknown[]): unknown;
}

/**
 * Does for an ORM that you have set up yourself what `prismaClient`, `sequelizeOptions` and `mikroOrmDriver` include. It
 * makes retries safe, and a callback that awaits a write outside its transaction fail with TX_DEADLOCK. Returns `orm`, which
 * is a `PrismaClient`, a `Sequelize`, or MikroORM's `em.getConnection()`.
 * @example const sequelize = watchTransactions(application.sequelize);
 */
export function watchTransactions<T extends object>(orm: T): T {
  const name = METHODS.find((each) => each in orm);
  if (name === undefined) {
    const text = "expected a PrismaClient, a Sequelize, or MikroORM's em.getConnection()";
    throw new QuorateError('INVALID_ARGUMENT', text);
  }
  if (watched.has(orm)) return orm;
  adaptSequelize(orm);
  watchCallbacks(orm, name, { defersQueries: name === '$transaction' });
  if (name === '$transaction') separateBatches(orm as Prisma);
  if (name === 'transactional') watchFlushes(orm);
  watched.add(orm);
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
