export { type Checkpoint, loadCheckpoint } from './checkpoint-file.ts';
export { loadClusterName, storeClusterName } from './cluster-file.ts';
export {
  COMMIT_FILE,
  type CommittedEntry,
  type CommittedPosition,
  isCommitted,
} from './commit-file.ts';
export type { DirectoryUsage } from './directory-usage.ts';
export { DirectoryView } from './directory-view.ts';
export { DurableLog, type LogStatistics, type SnapshotWriter } from './durable-log.ts';
export { type ExaminedFile, examineSegments, examineSnapshots } from './examine-files.ts';
export {
  type DirectoryListing,
  type SnapshotFile,
  snapshotMetaName,
  sortListing,
} from './file-names.ts';
export { FLOOR_FILE } from './floor-file.ts';
export { forgetNode, removeLog } from './forget.ts';
export {
  type FormatRecord,
  loadFormatRecord,
  recordOrigin,
  storeFormatRecord,
} from './format-file.ts';
export { loadFounder, storeFounder } from './founder-file.ts';
export { IntactLog } from './intact-entries.ts';
export { findCheckpoint, type LoadedDirectory, type Recovered } from './load-directory.ts';
export { diskFailure, ignoreDamage, isFull, isUnreadable, logDamaged } from './log-errors.ts';
export { encodeRun, LATE_RUN_MS, type LogRun, RUN_ENTRIES_MAX, readRuns } from './log-run.ts';
export { type KnownNode, loadMembers, storeMembers } from './members-file.ts';
export { findLog, openLog } from './open-log.ts';
export type { PageFile } from './page-file.ts';
export { finishRecovery, loadRecovery, withoutReplacedLog } from './recovery-file.ts';
export { replaceLog } from './replace-log.ts';
export {
  loadSnapshotInfo,
  openSnapshotContent,
  type SnapshotContent,
  type SnapshotSink,
  type StoredSnapshot,
} from './snapshot-reader.ts';
export { loadAnyStarts, loadStarts, type StartHistory, storeStarts } from './start-file.ts';
