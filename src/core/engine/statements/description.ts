import { must, utf8 } from '../../../common/base/index.ts';
import {
  type ColumnOrigin,
  classify,
  DESCRIPTION_COLUMN,
  describedSql,
  EXPLAIN,
  formatLiteral,
  type StatementDescription,
} from '../../../common/sql/index.ts';
import type { DoubleQuotes } from './exact-names.ts';
import type { Statement } from './statement.ts';

interface Compiler {
  prepare(sql: string, quotes: DoubleQuotes): Statement | undefined;
  prepareAtAsIs(text: Uint8Array, offset: number): Statement | undefined;
}

/** If `sql` is a `descriptionQuery`, compiles a query that returns it. */
export function prepareDescription(
  connection: Compiler,
  sql: string,
  quotes: DoubleQuotes,
): Statement | undefined {
  const asked = describedSql(sql);
  if (asked === undefined || classify(sql).kind !== 'explain') return undefined;
  const { kind, isDml, pragma } = classify(asked);
  // A pragma may act while it is compiled, so the caller must get that statement itself.
  if (pragma !== undefined) return undefined;
  // EXPLAIN keeps the checks of a definition from running. It does not change `sqlite3_stmt_readonly`.
  const mayHaveColumns = kind === 'select' || kind === 'explain' || isDml;
  const prefix = mayHaveColumns ? '' : EXPLAIN;
  const described = must(connection.prepare(prefix + asked, quotes));
  const written = sql.slice(0, -asked.length) + described.sql.slice(prefix.length);
  const json = JSON.stringify({
    readonly: described.readonly,
    parameters: described.parameterNames,
    columns: mayHaveColumns ? originsOf(described) : [],
  } satisfies StatementDescription);
  described.release();
  const answer = must(connection.prepareAtAsIs(utf8(`SELECT ${formatLiteral(json)}`), 0));
  answer.standFor({ sql: written, tail: utf8(written).length, columnNames: [DESCRIPTION_COLUMN] });
  return answer;
}

export function originsOf(statement: Statement): ColumnOrigin[] {
  const { names, types } = statement.columns;
  return names.map((name, at) => {
    const [database, table, column] = statement.originOf(at).map((each) => each || null);
    return { name, column, table, database, type: types[at] || null };
  });
}
