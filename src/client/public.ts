// The part of the client that the package exports.
export { type RetryOptions, retryTransaction } from './transactions/retry-transaction.ts';
export type * from './types/index.ts';
