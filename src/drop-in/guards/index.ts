export { DatabaseGuard } from './database-guard.ts';
export { historyReadBy } from './migration-history.ts';
