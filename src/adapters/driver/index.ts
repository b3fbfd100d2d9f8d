export { DriverConnection } from './driver-connection.ts';
export { withoutFileSetting, writeCopy } from './files.ts';
export {
  type GuardedConnection,
  type OpenedDatabase,
  openInMemory,
  type StatementGuard,
} from './in-memory.ts';
export { withoutInternalTables } from './internal-tables.ts';
export { pragmaTablesIn, withPragmaAnswers } from './pragma-tables.ts';
