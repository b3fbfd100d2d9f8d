export * from './exposition.ts';
export { nodeMetrics } from './families.ts';
export { holderText, isLongHold, queueText } from './holder-text.ts';
export { addHistograms, Latency } from './latency.ts';
export { MIGRATION_LOG_MS, migrationLogLine, phaseText } from './migration-text.ts';
export { NodeRecorder } from './node-recorder.ts';
export type { NodeActivity, NodeReport } from './node-report.ts';
export type * from './public.ts';
export { RecentEvents } from './recent-events.ts';
export { NO_LOCKS, type RequestRecorder } from './request-recorder.ts';
export { SharedRequest } from './shared-request.ts';
export {
  applicationSql,
  asksForChangedTables,
  isOwnStatement,
  withoutValues,
} from './shown-sql.ts';
export { SLOW_MS, StatementRecorder } from './statement-recorder.ts';
export { type Work, WorkTracker, workText } from './work-tracker.ts';
