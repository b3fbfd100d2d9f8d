/**
 * A dialect for Kysely.
 * @module quorate/kysely
 */
export { watchTransactions } from '../connection/watch-transactions.ts';
export { QuorateDialect, type QuorateDialectConfig } from './dialect.ts';
