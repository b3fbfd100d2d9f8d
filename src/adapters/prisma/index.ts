/**
 * A driver adapter for Prisma.
 * @module quorate/prisma
 */

export type { OrmTransactionOptions } from '../connection/transaction-options.ts';
export { watchTransactions } from '../connection/watch-transactions.ts';
export { prismaClient } from './client.ts';
export { PrismaQuorate, type PrismaQuorateOptions } from './factory.ts';
export type {
  AdapterInfo,
  ColumnType,
  SqlDriverAdapter,
  SqlQuery,
  SqlQueryable,
  SqlResultSet,
  SqlTransaction,
} from './prisma-types.ts';
export type { TimestampFormat } from './prisma-values.ts';
