/**
 * The interface of `@libsql/client` on a Quorate database.
 * @module quorate/libsql
 */
export { type Config, createClient } from './client.ts';
export { LibsqlBatchError, LibsqlError } from './errors.ts';
export type * from './types.ts';
