import { foldCase, quoteIdentifier } from '../../../common/sql/index.ts';
import { NestedQuery, type RawConnection, SqlError } from '../nested-query.ts';

const CHECKS: ReadonlySet<string> = new Set([
  'integrity_check',
  'quick_check',
  'pragma_integrity_check',
  'pragma_quick_check',
]);

const VIRTUAL_TABLES = "SELECT name FROM main.sqlite_schema WHERE type = 'table' AND rootpage = 0";

/** Whether a pragma, or a table that a statement reads, checks the integrity of the database. */
export function isIntegrityCheck(name: string): boolean {
  return CHECKS.has(foldCase(name));
}

/**
 * Reads a row of each virtual table. Call this before an integrity check (M23). FTS5 keeps the structure of its index
 * in the connection, and notices writes of other connections when it is queried, but not when it is checked. It would
 * compare the old structure with the new pages, and report corruption.
 */
export function refreshVirtualTables(connection: RawConnection): void {
  for (const name of textsOrNone(connection, VIRTUAL_TABLES)) {
    textsOrNone(connection, `SELECT 1 FROM main.${quoteIdentifier(name)} LIMIT 1`);
  }
}

/** Ignores errors, because it is the check that reports what is wrong with a table. */
function textsOrNone(connection: RawConnection, sql: string): string[] {
  try {
    return NestedQuery.texts(connection, sql);
  } catch (error) {
    if (error instanceof SqlError) return [];
    throw error;
  }
}
