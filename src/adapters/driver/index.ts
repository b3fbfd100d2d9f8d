export { DriverConnection } from './driver-connection.ts';
export { withoutFileSetting, writeCopy } from './files.ts';
export { type OpenedDatabase, openInMemory } from './in-memory.ts';
export { withoutInternalTables } from './internal-tables.ts';
