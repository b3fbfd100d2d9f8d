/**
 * A node in the process (`startNode`), clients without one (`connect`), and the declaration of migrations.
 * @module quorate
 */
export type {
  BackupSchedule,
  LogRecord,
  LogSink,
  NodeCloseOptions,
  NodeCredentials,
  NodeEvents,
  NodeOptions,
  QuorateNode,
  RestoreOptions,
  RestoreResult,
  S3Options,
  StartMode,
  TemporaryNodeOptions,
} from './app/options.ts';
export { restoreCluster } from './app/restore-cluster.ts';
export { startNode } from './app/start-node.ts';
export * from './client-entry.ts';
export type { Limits, LogLevel } from './common/base/public.ts';
export type {
  DatabaseMeasurements,
  LatencyHistogram,
  LogMeasurements,
  MemberMeasurements,
  MemoryMeasurements,
  NodeMeasurements,
  RaftMeasurements,
  RequestMeasurements,
  SlowStatement,
  WorkProgress,
} from './common/metrics/public.ts';
export type { LeaderHint, NodeStatus } from './core/node/public.ts';
export type { HttpOptions } from './http/public.ts';
