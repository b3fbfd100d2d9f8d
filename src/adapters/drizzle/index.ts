/**
 * Drizzle on a Quorate database.
 * @module quorate/drizzle
 */
export {
  type Config,
  type DrizzleTransaction,
  drizzle,
  type LiveOptions,
  type QuorateDrizzle,
  type TransactionConfig,
} from './drizzle.ts';
export { type MigrateConfig, migrate } from './migrate.ts';
export type { DrizzleDatabase, Tables } from './versions.ts';
