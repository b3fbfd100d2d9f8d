import { must, utf8 } from '../../common/base/index.ts';
import {
  type ColumnOrigin,
  classify,
  DESCRIPTION_COLUMN,
  describedSql,
  formatLiteral,
} from '../../common/sql/index.ts';
import type { DoubleQuotes } from './exact-names.ts';
import type { Statement } from './statement.ts';

interface Compiler {
  prepare(sql: string, quotes: DoubleQuotes): Statement | undefined;
  prepareAtAsIs(text: Uint8Array, offset: number): Statement | undefined;
}

/** If `sql` asks for the description of a query or a write of rows (`DESCRIBE`), compiles a query that returns it. */
export function prepareDescription(
  connection: Compiler,
  sql: string,
  quotes: DoubleQuotes,
): Statement | undefined {
  const asked = describedSql(sql);
  if (asked === undefined) return undefined;
  // Other statements may act while they are compiled.
  const { kind, isDml } = classify(asked);
  const described = kind === 'select' || isDml ? connection.prepare(asked, quotes) : undefined;
  if (described === undefined) return undefined;
  const written = sql.slice(0, -asked.length) + described.sql;
  const json = JSON.stringify(originsOf(described));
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
