export { DatabaseGuard } from './database-guard.ts';
export { DeletionRecord } from './deletion-record.ts';
export { historyReadBy } from './migration-history.ts';
