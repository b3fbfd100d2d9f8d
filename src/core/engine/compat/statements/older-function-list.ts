import { must, utf8 } from '../../../../common/base/index.ts';
import { withoutQuotedStrings } from '../../../../common/sql/index.ts';
import type { PlainConnection } from '../../statements/plain-connection.ts';
import type { Statement } from '../../statements/statement.ts';

/*
 * Serves old programs: the drop-in drivers up to 0.6.0 refuse to register a function whose name this query returns. Many
 * programs register `regexp` when they start, and would stop there as soon as the nodes are upgraded.
 */

const COLUMN = 'lower(name)';
const QUERY = `SELECT ${COLUMN} FROM pragma_function_list`;

/** If `sql` is that query, compiles one that leaves REGEXP out. */
export function prepareOlderFunctionList(on: PlainConnection, sql: string): Statement | undefined {
  if (withoutQuotedStrings(sql) !== QUERY) return undefined;
  const statement = must(on.prepareAtAsIs(utf8(`${QUERY} WHERE name <> 'regexp'`), 0, 'names'));
  statement.standFor({ sql, tail: sql.length, columnNames: [COLUMN] });
  return statement;
}
