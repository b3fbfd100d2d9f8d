/**
 * The part of Quorate that needs no node in the process, and also runs in Bun and Deno: `connect` and migrations.
 * @module quorate/client
 */
// Makes `await using` type-check in programs whose compiler options do not list this library.
/// <reference lib="esnext.disposable" preserve="true" />
export { type ConnectOptions, connect } from './app/connect.ts';
export {
  type EachDatabaseOptions,
  type EachDatabaseProgress,
  type EachDatabaseResult,
  forEachDatabase,
} from './app/each-database.ts';
export {
  type MigrationsFromFolderOptions,
  migrationsFromFolder,
} from './app/files/migration-files.ts';
export type * from './client/public.ts';
export {
  type BackupReport,
  type ErrorCode,
  type KnownErrorCode,
  type LogIndex,
  type Member,
  type NodeId,
  type Outcome,
  QuorateError,
  type QuorateErrorOptions,
  type Readiness,
  type Role,
  type Term,
  type Value,
} from './common/base/public.ts';
export type { TlsOptions } from './common/platform/public.ts';
export { sql } from './common/sql/template.ts';
export { timestamp } from './common/sql/timestamp.ts';
export * from './migrations/public.ts';
