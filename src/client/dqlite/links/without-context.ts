import { QuorateError } from '../../../common/base/index.ts';
import { classify, findOutside, wordsOf } from '../../../common/sql/index.ts';
import type { StatementText } from '../../../common/wire/index.ts';

/* Serves C dqlite: its nodes take no context with a statement. */

/** Returns the statement for such a server, which uses its own time zone. Throws SESSION_STATE if it needs the counters. */
export function withoutContext(statement: StatementText): StatementText {
  const { context } = statement.parameters;
  if (context === undefined) return statement;
  if (context.counters !== undefined && classify(statement.sql).readsCounters()) {
    const text =
      'C dqlite cannot be told the values of last_insert_rowid() and changes(): replace it with a Quorate node';
    throw new QuorateError('SESSION_STATE', text);
  }
  return {
    sql: context.firstRowOnly === true ? limitedToOneRow(statement.sql) : statement.sql,
    parameters: { ...statement.parameters, context: undefined },
  };
}

function limitedToOneRow(sql: string): string {
  if (classify(sql).kind !== 'select') return sql;
  const words = wordsOf(sql);
  // VALUES takes no LIMIT.
  if (findOutside(words, ['limit', 'values']) >= 0) return sql;
  return `${sql.slice(0, words.at(-1)?.end)} LIMIT 1`;
}
