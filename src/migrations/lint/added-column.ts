import { RESERVED_PREFIX } from '../../common/migration-rules/index.ts';
import { quoteIdentifier } from '../../common/sql/index.ts';
import { scratchFailure } from '../../host/index.ts';

/**
 * Returns SQLite's error if ALTER TABLE ADD COLUMN fails on a table that has rows, whatever these rows are. SQLite accepts
 * some of these statements if the table is empty, so a dry run without rows does not show the problem. If `isStrict` is unknown, the
 * statement must fail on both kinds of table.
 */
export function whyCannotAdd(
  table: string,
  isStrict: boolean | undefined,
  statement: string,
  foreignKeysOff: boolean,
): string | undefined {
  const name = quoteIdentifier(table);
  const failureOn = (strict: boolean): string | undefined => {
    const failure = scratchFailure(
      `PRAGMA foreign_keys = ${foreignKeysOff ? 'OFF' : 'ON'};
      CREATE TABLE ${name} (${RESERVED_PREFIX}scratch INT PRIMARY KEY) WITHOUT ROWID${strict ? ', STRICT' : ''};
      INSERT INTO ${name} VALUES (1)`,
      statement,
    );
    // The scratch table lacks the other columns and the rowid. A constraint that reads them depends on the rows, and needs a dry run.
    return failure?.includes('no such column') ? undefined : failure;
  };
  return isStrict === undefined ? failureOn(true) && failureOn(false) : failureOn(isStrict);
}
