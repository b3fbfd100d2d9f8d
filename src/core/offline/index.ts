export {
  DirectoryView,
  entryChecksum,
  LATE_RUN_MS,
  type LogRun,
  loadAnyStarts,
  readRuns,
  removeLog,
} from '../log/index.ts';
export { databaseImages } from './database-images.ts';
export { LogApplier } from './log-applier.ts';
export { ScratchSpace } from './overlay.ts';
export {
  type DirectoryContent,
  hasLog,
  type MissingEntries,
  missingText,
  readDirectory,
} from './read-directory.ts';
export { rebuildCluster } from './rebuild-cluster.ts';
export { type DirectoryOwner, type DirectoryReport, inspectDirectory } from './report.ts';
export { newestSurvivor, refused, type Survivor } from './survivors.ts';
