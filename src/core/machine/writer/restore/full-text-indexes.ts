import { QuorateError, SQLITE, shellCommand } from '../../../../common/base/index.ts';
import {
  fts5ContentOption,
  outdatedFullTextIndexes,
  quoteIdentifier,
  sameName,
} from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { isUnreadable } from './live-state.ts';

const ELSEWHERE = 'or restore into a new database with the "as" option (--as)';

/**
 * Returns the full-text indexes that must be rebuilt once the tables `restored` are replaced. Throws SCHEMA_UNUSABLE if
 * one is not simply an index of its content: a rebuild would make rows searchable that the application leaves out.
 */
export function indexesToRebuild(
  source: InternalSql,
  target: InternalSql,
  restored: readonly string[],
): string[] {
  const isRestored = (name: string): boolean => restored.some((each) => sameName(each, name));
  const earlier = tablesAndViews(source);
  const schema = [
    ...tablesAndViews(target).filter(({ name }) => !isRestored(name)),
    ...earlier.filter(({ name }) => isRestored(name)),
  ];
  const outdated = outdatedFullTextIndexes(schema, restored);
  for (const index of outdated) {
    // The source is the better witness, since the accident that led to this restore may have upset the live index.
    const isSaved = earlier.some(
      ({ name, sql }) => sameName(name, index) && fts5ContentOption(sql),
    );
    if (!differsFromContent(isSaved ? source : target, index)) continue;
    const remedy = isSaved
      ? `To get the index as it was, restore it (${shellCommand`--table ${index}`}) together with all the tables that it indexes`
      : 'Drop the index first and fill a new one afterwards';
    throw new QuorateError(
      'SCHEMA_UNUSABLE',
      `the full-text index ${index} does not match its content table${isSaved ? ' in the backup' : ''}, for example because triggers leave out some rows, so rebuilding it would change what searches find. ${remedy}, ${ELSEWHERE}`,
    );
  }
  return outdated;
}

/** Makes a full-text index with external content match that content. Throws SCHEMA_UNUSABLE. */
export function rebuildIndex(target: InternalSql, name: string): void {
  const index = quoteIdentifier(name);
  try {
    target.rows(`insert into ${index} (${index}) values ('rebuild')`);
  } catch (error) {
    if (!(error instanceof QuorateError) || error.rawCode !== SQLITE.ERROR) throw error;
    throw new QuorateError(
      'SCHEMA_UNUSABLE',
      `the full-text index ${name} cannot be rebuilt after this restore (${error.message}): restore it together with all the tables that it indexes, or drop it first, ${ELSEWHERE}`,
    );
  }
}

function tablesAndViews(database: InternalSql): { type: string; name: string; sql: string }[] {
  return database
    .texts("select type, name, sql from sqlite_schema where type in ('table', 'view')")
    .map(([type, name, sql]) => ({ type, name, sql }));
}

/** False also if the content cannot be read: a table that is dropped or damaged is the usual reason for a restore. */
function differsFromContent(database: InternalSql, name: string): boolean {
  const index = quoteIdentifier(name);
  try {
    database.rows(`insert into ${index} (${index}, rank) values ('integrity-check', 1)`);
    return false;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return error.rawCode === SQLITE.CORRUPT_VTAB;
  }
}
