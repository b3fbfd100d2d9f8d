/**
 * A dialect for Kysely.
 * @module quorate/kysely
 */

export type { OrmTransactionOptions } from '../connection/transaction-options.ts';
export { watchTransactions } from '../connection/watch-transactions.ts';
export { QuorateDialect, type QuorateDialectConfig } from './dialect.ts';
export { mikroOrmDriver } from './mikro-orm-driver.ts';
