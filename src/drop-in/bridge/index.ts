export { Bridge, resultOf } from './bridge.ts';
export { fileOf } from './file-uri.ts';
export { refusal, type SqliteFailure } from './sqlite-failure.ts';
export { expanded, parameterNames } from './statement-text.ts';
export type { Steps } from './stepped-copy.ts';
export {
  admitBackup,
  bytesOf,
  NO_ROWS,
  processSettings,
  replicatedFile,
  SyncConnection,
} from './sync-connection.ts';
