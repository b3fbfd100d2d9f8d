/**
 * Knex on a Quorate database.
 * @module quorate/knex
 */

export type { OrmTransactionOptions } from '../connection/transaction-options.ts';
export { rejectFailedCommits } from './failed-commits.ts';
export { type QuorateClientConfig, quorateClient } from './knex-client.ts';
