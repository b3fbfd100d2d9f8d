/* What the modules `drop-in` and `cli` build on. Each tool's own entry point is in its folder. */
export {
  AdapterDatabase,
  checkWrites,
  claimWrites,
  type ExecuteOptions,
  type ExternalStatement,
  type ExternalWrite,
  hasUnknownOutcome,
  hasUnversionedMarkers,
  isFailover,
  isStreamable,
  MARKER_TABLE,
  Marker,
  mayWrite,
  ObjectsLostError,
  RECORD_BYTES_MAX,
  recordedBytes,
  repeating,
  runScript,
  type TransactionCheck,
  type WriteCheck,
  writeWithToken,
} from './connection/index.ts';
export {
  DriverConnection,
  type GuardedConnection,
  type OpenedDatabase,
  openInMemory,
  pragmaTablesIn,
  type StatementGuard,
  withoutFileSetting,
  withoutInternalTables,
  withPragmaAnswers,
  writeCopy,
} from './driver/index.ts';
export { rejectFailedCommits } from './knex/failed-commits.ts';
export { cachedOf } from './sqlite3/cached.ts';
export { CallbackDatabase, OPEN_MODES } from './sqlite3/callback-database.ts';
export { asRegistered } from './sqlite3/package-defaults.ts';
