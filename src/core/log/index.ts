export { loadClusterName, storeClusterName } from './cluster-file.ts';
export type { CommittedEntry } from './commit-file.ts';
export type { DirectoryUsage } from './directory-usage.ts';
export { DirectoryView } from './directory-view.ts';
export { DurableLog, type LogStatistics, type SnapshotWriter } from './durable-log.ts';
export { type ExaminedFile, examineSegments, examineSnapshots } from './examine-files.ts';
export { sortListing } from './file-names.ts';
export { forgetNode, removeLog } from './forget.ts';
export { type FormatRecord, loadFormatRecord, storeFormatRecord } from './format-file.ts';
export { loadFounder, storeFounder } from './founder-file.ts';
export { findCheckpoint, type LoadedDirectory, type Recovered } from './load-directory.ts';
export { diskFailure, isFull } from './log-errors.ts';
export { encodeRun, LATE_RUN_MS, type LogRun, RUN_ENTRIES_MAX, readRuns } from './log-run.ts';
export { type KnownNode, loadMembers, storeMembers } from './members-file.ts';
export { findLog, openLog } from './open-log.ts';
export type { PageFile } from './page-file.ts';
export { finishRecovery, loadRecovery, recordRecovery } from './recovery-file.ts';
export {
  openSnapshotContent,
  type SnapshotContent,
  type SnapshotSink,
  type StoredSnapshot,
} from './snapshot-reader.ts';
export { loadAnyStarts, loadStarts, type StartHistory, storeStarts } from './start-file.ts';
