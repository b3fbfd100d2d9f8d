import { RESERVED_PREFIX } from '../../common/migration-rules/index.ts';
import { quoteIdentifier } from '../../common/sql/index.ts';
import { scratchFailure } from '../../host/index.ts';

/**
 * Returns SQLite's error if ALTER TABLE ADD COLUMN fails on a table that has rows, whatever these rows are. SQLite accepts
 * some of these statements if the table is empty, so a replay does not show the problem.
 */
export function whyCannotAdd(
  table: string,
  statement: string,
  foreignKeysOff: boolean,
): string | undefined {
  const failure = scratchFailure(
    `PRAGMA foreign_keys = ${foreignKeysOff ? 'OFF' : 'ON'};
    CREATE TABLE ${quoteIdentifier(table)} AS SELECT 1 AS ${RESERVED_PREFIX}scratch`,
    statement,
  );
  // The scratch table lacks the other columns. A constraint that reads them depends on the rows, and needs a dry run.
  return failure?.includes('no such column') ? undefined : failure;
}
