import type { CodeMigrationOptions } from '../steps.ts';

/** The settings of any migration in a folder. A file has them in its header, and a module exports them. */
export const SETTINGS = [
  'kind',
  'mayLoseRows',
  'stallMs',
  'after',
  'soakMs',
  'checks',
  'recreate',
] as const satisfies readonly (keyof CodeMigrationOptions)[];
