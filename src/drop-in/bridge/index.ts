export { parameterNames } from '../../common/sql/index.ts';
export { Bridge, resultOf } from './bridge.ts';
export { noteDeletion } from './deleted-files.ts';
export { fileOf } from './file-uri.ts';
export { isLocal, withLocalDatabases } from './local-databases.ts';
export { hasOpened, noteOpened } from './opened-flag.ts';
export { activity, ownLineage, standBy } from './process-identity.ts';
export { processSettings, replicatedFile } from './process-settings.ts';
export { type DriverName, realDrivers } from './real-drivers.ts';
export { refusal, type SqliteFailure } from './sqlite-failure.ts';
export { expanded } from './statement-text.ts';
export type { Steps } from './stepped-copy.ts';
export {
  admitBackup,
  bytesOf,
  localBackup,
  NO_ROWS,
  SyncConnection,
} from './sync-connection.ts';
