// The part of this folder that belongs to the package's public API.
export { type Outcome, QuorateError, type QuorateErrorOptions, quorateErrorOf } from './error.ts';
export type { ErrorCode, KnownErrorCode } from './error-codes.ts';
export type { Limits } from './limits.ts';
export type { LogLevel, LogRecord } from './log.ts';
export type { Readiness } from './readiness.ts';
export type { RESULT_CODES } from './result-codes.ts';
// Not exported by the package, but the dashboard's page may import only this entry point, which runs in browsers.
export { sizeText } from './size-text.ts';
export type {
  BackupReport,
  HealthEvidence,
  LogIndex,
  Member,
  MemberCondition,
  NodeId,
  Role,
  Term,
  Value,
} from './types.ts';
