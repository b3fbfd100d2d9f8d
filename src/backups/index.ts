export { replaceStatistics } from '../core/machine/index.ts';
export { checkFiles } from './files/check-files.ts';
export { EmptyFileError } from './files/database-file.ts';
export { fileKind } from './files/file-kind.ts';
export type { FileReader } from './files/file-reader.ts';
export { openImportedFile } from './files/imported-file.ts';
export type { BackupSchedule } from './options.ts';
export { findArchiveEnd } from './restore/archive-end.ts';
export { watchArchive } from './restore/archive-watch.ts';
export { type ClusterBackups, clusterBackups, ownBackups } from './restore/backup-reports.ts';
export type { BuildProgress } from './restore/build-progress.ts';
export { EditableCopy } from './restore/editable-copy.ts';
export { describeLines, keepLine } from './restore/keep-line.ts';
export { lazyRestore } from './restore/lazy-restore.ts';
export { moveFile } from './restore/move-file.ts';
export { fillNewDirectory } from './restore/new-directory.ts';
export { type BackupChoice, withBackupReader } from './restore/read-backup.ts';
export { type RecordedBackups, recordedBackups } from './restore/recorded-destination.ts';
export { damageRefusal, restoreBackup } from './restore/restore-backup.ts';
export { restoreDatabases } from './restore/restore-databases.ts';
export { restoreFromSource, sizeRefusalBy } from './restore/restore-running.ts';
export { isFileSource, type RestoreSource, withRestoreSource } from './restore/restore-source.ts';
export { validTokenNotes } from './restore/restored-tokens.ts';
export { previewTables } from './restore/table-preview.ts';
export { workingCopy } from './restore/working-copy.ts';
export type { BackupPlatform } from './schedule/backup-platform.ts';
export { BackupTask } from './schedule/backup-task.ts';
export { DEFAULT_KEEP } from './schedule/default-keep.ts';
export { prepareFinalArchive } from './schedule/final-archive.ts';
export { hostPlatform } from './schedule/host-platform.ts';
export type { BackedUpNode, BackupContext } from './schedule/make-backup.ts';
export { listBackups, openSource, type RestoreTarget } from './storage/catalogue.ts';
export { type EarlierBackup, earlierBackup } from './storage/earlier-backup.ts';
export { backupsHolding, type HoldingBackup } from './storage/holding-backups.ts';
export { selectorOf } from './storage/lines.ts';
export { backupFileName, MANIFEST, parseManifest } from './storage/manifest.ts';
export { openStorage } from './storage/open-storage.ts';
export {
  S3Client,
  type S3Request,
  type S3Response,
  type S3Transport,
} from './storage/s3-client.ts';
export { S3_URL, s3Settings } from './storage/s3-options.ts';
export { ignoredProxyNote } from './storage/s3-proxy.ts';
export { S3Storage } from './storage/s3-storage.ts';
export type { Staging } from './storage/staging.ts';
export type { BackupStorage, StorageOptions } from './storage/storage.ts';
export {
  systemTemporaryRoot,
  temporaryFailure,
  temporaryRoot,
} from './storage/temporary-directory.ts';
