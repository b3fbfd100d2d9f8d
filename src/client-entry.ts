/**
 * The client on its own: `connect` and migrations, without an embedded node. It also runs in Bun and Deno.
 * @module quorate/client
 */
// Makes `await using` type-check in applications whose compiler options do not list this library.
/// <reference lib="esnext.disposable" preserve="true" />
export { type ConnectOptions, connect } from './app/connect.ts';
export {
  type EachDatabaseOptions,
  type EachDatabaseProgress,
  type EachDatabaseResult,
  forEachDatabase,
} from './app/each-database.ts';
export { lintMigrations } from './app/files/check-migrations.ts';
export {
  type MigrationsFromFolderOptions,
  migrationsFromFolder,
} from './app/files/migration-files.ts';
export * from './client/public.ts';
export {
  type ArchiveEnd,
  type ArchiveReport,
  type BackupReport,
  type ErrorCode,
  type HealthEvidence,
  type KnownErrorCode,
  type LockReason,
  type LogIndex,
  type Member,
  type MemberCondition,
  type NodeId,
  type Outcome,
  QuorateError,
  type QuorateErrorOptions,
  quorateErrorOf,
  type Readiness,
  type Role,
  type TableName,
  type TemporalInstant,
  type TemporalPlainDate,
  type Term,
  type TextKeyTable,
  type Value,
} from './common/base/public.ts';
export type {
  ActivityEntry,
  BootstrapReport,
  CommonNodeStatus,
  ConcurrentMeasurements,
  ConflictEntry,
  FailingJob,
  LatencyHistogram,
  LogDowngradeState,
  LongQueue,
  MismatchReport,
  NodeProfile,
  ProfileReport,
  RelayCounts,
  ReplicaLag,
  ReplicaReport,
  RunningMigration,
  SpaceReport,
  WorkProgress,
} from './common/metrics/public.ts';
export type { TlsOptions, TlsTrust } from './common/platform/public.ts';
export { sql } from './common/sql/template.ts';
export { timestamp } from './common/sql/timestamp.ts';
export { casefold, searchKey, searchQuery, searchWords } from './common/unicode/public.ts';
export * from './migrations/public.ts';
