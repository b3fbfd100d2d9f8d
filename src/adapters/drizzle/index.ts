/**
 * Drizzle on a Quorate database.
 * @module quorate/drizzle
 */
export { type Config, drizzle, type QuorateDrizzle, type Tables } from './drizzle.ts';
export { type MigrateConfig, migrate } from './migrate.ts';
