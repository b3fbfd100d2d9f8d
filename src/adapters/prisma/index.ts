/**
 * A driver adapter for Prisma.
 * @module quorate/prisma
 */
export { PrismaQuorate, type PrismaQuorateOptions } from './factory.ts';
export type {
  AdapterInfo,
  ColumnType,
  SqlDriverAdapter,
  SqlQuery,
  SqlQueryable,
  SqlResultSet,
  SqlTransaction,
} from './types.ts';
export type { TimestampFormat } from './values.ts';
