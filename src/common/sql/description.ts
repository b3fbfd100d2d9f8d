import { withoutQuotedStrings } from './quoted-strings.ts';

/**
 * The words with which a client asks for the columns of the statement after them. Unlike the request Describe, this runs
 * wherever a statement does, and so sees what its transaction and connection have created. Earlier releases ignore the
 * comment, and return the query plan.
 */
export const DESCRIBE = 'EXPLAIN QUERY PLAN /*quorate:describe*/';
/** The answer's only column. Its one row has a list of `ColumnOrigin` as JSON. */
export const DESCRIPTION_COLUMN = 'quorate_description';

/** A result column. What SQLite does not know, as for an expression, is null. */
export interface ColumnOrigin {
  readonly name: string;
  readonly column: string | null;
  readonly table: string | null;
  readonly database: string | null;
  readonly type: string | null;
}

/** Returns the statement whose description `sql` asks for, if it does. */
export function describedSql(sql: string): string | undefined {
  const text = withoutQuotedStrings(sql);
  return text.startsWith(DESCRIBE) ? text.slice(DESCRIBE.length) : undefined;
}
