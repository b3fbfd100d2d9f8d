import { insertValues } from '../../../common/sql/index.ts';

/** Begins the names of Quorate's migration tables, which users cannot write. */
export const MIGRATION_TABLES = '__quorate_schema_';
const HISTORY = /^["'`[]?__quorate_schema_history\b/i;
/** Matches the start of a row of the migration history (seq, ns, version, name) and captures the name. */
const APPLIED = /^\(\s*\d+\s*,\s*'(?:[^']|'')*'\s*,\s*\d+\s*,\s*'([^']+)'/;

/**
 * Returns the higher-numbered of two migrations: `before`, and the one that this INSERT adds to the history table. The
 * history is not sorted by number, since a migration that breaks older code may be applied after later ones.
 */
export function furthestApplied(before: string | undefined, sql: string): string | undefined {
  const insert = insertValues(sql);
  if (insert === undefined || !HISTORY.test(insert.table)) return before;
  const name = APPLIED.exec(insert.rows.at(-1) ?? '')?.[1];
  if (name === undefined) return before;
  return before !== undefined && numberOf(before) > numberOf(name) ? before : name;
}

function numberOf(name: string): number {
  return Number(/\d+/.exec(name)?.[0] ?? 0);
}
