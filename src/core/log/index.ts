export { DurableLog, type SnapshotWriter } from './durable-log.ts';
export {
  type DirectoryListing,
  type SnapshotFile,
  snapshotMetaName,
  sortListing,
} from './files/file-names.ts';
export type { DirectoryUsage } from './inspection/directory-usage.ts';
export { DirectoryView } from './inspection/directory-view.ts';
export {
  type ExaminedFile,
  examineSegments,
  examineSnapshots,
} from './inspection/examine-files.ts';
export { IntactLog } from './inspection/intact-entries.ts';
export { findCheckpoint, type LoadedDirectory, type Recovered } from './loading/load-directory.ts';
export { diskFailure, ignoreDamage, isFull, isUnreadable, logDamaged } from './log-errors.ts';
export { findLog, openLog } from './open-log.ts';
export { replaceLog } from './replace-log.ts';
export {
  encodeRun,
  entryChecksum,
  LATE_RUN_MS,
  type LogRun,
  RUN_ENTRIES_MAX,
  readRuns,
} from './segments/log-run.ts';
export { type Checkpoint, loadCheckpoint } from './snapshots/checkpoint-file.ts';
export type { PageFile } from './snapshots/page-file.ts';
export {
  loadSnapshotInfo,
  openSnapshotContent,
  type SnapshotSink,
} from './snapshots/snapshot-reader.ts';
export {
  ARCHIVE_RECORDS,
  type ArchivedFile,
  type Upload,
} from './state-files/archived-file.ts';
export { loadClusterName, storeClusterName } from './state-files/cluster-file.ts';
export {
  COMMIT_FILE,
  type CommittedPosition,
  isCommitted,
} from './state-files/commit-file.ts';
export { FLOOR_FILE } from './state-files/floor-file.ts';
export { forgetNode, removeLog } from './state-files/forget.ts';
export {
  type FormatRecord,
  loadFormatRecord,
  recordOrigin,
  storeFormatRecord,
} from './state-files/format-file.ts';
export { loadFounder, storeFounder } from './state-files/founder-file.ts';
export { LAST_RECOVERY_FILE, type LastRecovery } from './state-files/last-recovery-file.ts';
export { type KnownNode, loadMembers, storeMembers } from './state-files/members-file.ts';
export { loadMismatch, storeMismatch } from './state-files/mismatch-file.ts';
export { finishRecovery, loadRecovery, withoutReplacedLog } from './state-files/recovery-file.ts';
export {
  loadAnyStarts,
  loadStarts,
  type StartHistory,
  storeStarts,
} from './state-files/start-file.ts';
