// The part of this folder that belongs to the package's public API.
export type { DefectCounts } from './errors/defect-threads.ts';
export {
  type Outcome,
  QuorateError,
  type QuorateErrorOptions,
  quorateErrorOf,
} from './errors/error.ts';
export type { ErrorCode, KnownErrorCode } from './errors/error-codes.ts';
export type { RESULT_CODES } from './errors/result-codes.ts';
export type { LogLevel, LogRecord } from './interfaces/log.ts';
export type { Limits } from './limits.ts';
export type { Readiness } from './readiness.ts';
export type { TemporalInstant, TemporalPlainDate } from './temporal.ts';
export type { Naming } from './text/naming.ts';
// Not exported by the package, but the dashboard's page may import only this entry point, which runs in browsers.
export { sizeText } from './text/size-text.ts';
export type {
  ArchiveEnd,
  ArchiveReport,
  BackupReport,
  HealthEvidence,
  LockReason,
  LogIndex,
  Member,
  MemberCondition,
  NodeId,
  Role,
  TableName,
  Term,
  TextKeyTable,
  Value,
} from './types.ts';
