import { insertValues } from '../../../common/sql/index.ts';

const OWN = /^(?:create\s+(?:table|index)|insert\s+into)\s+["'`[]?__quorate_schema_/i;
const HISTORY = /^["'`[]?__quorate_schema_history\b/i;
/** Matches the start of a row of the migration history (seq, ns, version, name) and captures the name. */
const APPLIED = /^\(\s*\d+\s*,\s*'(?:[^']|'')*'\s*,\s*\d+\s*,\s*'([^']+)'/;

/** Whether a statement of a dump creates or fills a table of migrations. Only the engine may write these. */
export function isOfMigrations(sql: string): boolean {
  return OWN.test(sql);
}

/**
 * Returns the name of the highest-numbered migration: `before`, or the one that this INSERT adds to the history table.
 * The last row is not always the highest, because a contract migration may be applied after higher-numbered ones.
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
