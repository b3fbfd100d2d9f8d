export { timeLimit } from './abort.ts';
export { type ListedBackup, listBackups, openSource } from './backups/catalogue.ts';
export { backupsHolding, type HoldingBackup } from './backups/holding-backups.ts';
export { backupFileName } from './backups/manifest.ts';
export { makeTemporary } from './backups/temporary-directory.ts';
export { type ConnectOptions, connect } from './connect.ts';
export { type DumpResult, dumpDatabase } from './directories/dump.ts';
export { type InspectedDirectory, inspectDirectory } from './directories/inspect.ts';
export { planRecovery, type RecoveryPlan, recoverCluster } from './directories/recover.ts';
export {
  type EachDatabaseOptions,
  type EachDatabaseResult,
  forEachDatabase,
} from './each-database.ts';
export { fileKind, shellQuoted } from './files/file-kind.ts';
export { importModule } from './files/import-module.ts';
export { migrationFiles, migrationsFromFolder } from './files/migration-files.ts';
export { recordText } from './logging.ts';
export type { LogRecord, NodeCredentials, NodeOptions, QuorateNode, S3Options } from './options.ts';
export { restoreBackup } from './restore-backup.ts';
export { restoreCluster } from './restore-cluster.ts';
export { restoreFromSource } from './restore-running.ts';
export { isFileSource, type RestoreSource, withRestoreSource } from './restore-source.ts';
export { directoryAddress } from './start/identity.ts';
export { startingWork } from './start/starting-answer.ts';
export { startNode, startWatchingNode } from './start-node.ts';
export { PAGE_MEMORY_MIN } from './threads/page-memory.ts';
export type { CredentialSource } from './watched-credentials.ts';
