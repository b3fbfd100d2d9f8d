import type { Value } from '../../../../common/base/index.ts';
import { quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { expressionOf, type OpenChange } from './open-change.ts';
import { refusal } from './refusal.ts';
import { matchExpressions, newNames } from './sync-triggers.ts';

const REMEDY = 'Correct the expressions, or update such rows and repair the migration';
/** Maximum number of characters of a value in an error message. */
const SHOWN_CHARACTERS = 60;

/**
 * Throws PRECHECK_FAILED if one of the rows that `where` selects would lose something with its old columns, has NULL in
 * a new NOT NULL column, or has a value that is not of its new column's type.
 */
export function checkValues(
  sql: InternalSql,
  change: OpenChange,
  where: string,
  ...values: Value[]
): void {
  const faults = [...wrongValues(sql, change), ...lostValues(change)];
  const fault = `case ${faults.map(({ when }, i) => `when ${when} then ${i}`).join(' ')} end`;
  const from = `from ${quoteIdentifier(change.table)}`;
  const found = sql.first(
    `select rowid, ${fault} ${from} where ${where} and ${fault} is not null limit 1`,
    ...values,
  );
  if (found === undefined) return;
  const [rowid, at] = found;
  const shown = (expression: string): string => {
    const query = `select substr(quote(${expression}), 1, ${SHOWN_CHARACTERS}) ${from} where rowid = ?1`;
    return sql.texts(query, rowid)[0][0];
  };
  const listed = (columns: readonly string[]): string =>
    columns.map((each) => `${each} = ${shown(quoteIdentifier(each))}`).join(', ');
  const becomes = change.kind === 'require' ? '' : `${listed(change.old)} becomes `;
  const what = faults[Number(at)].describe(shown);
  const why = `in the row with rowid ${rowid}, ${becomes}${listed(newNames(change))}, ${what}. ${REMEDY}`;
  throw refusal(change, why);
}

interface Fault {
  /** An SQL condition. */
  readonly when: string;
  /** `shown` returns the value of an SQL expression in the faulty row. */
  describe(shown: (expression: string) => string): string;
}

function lostValues(change: OpenChange): Fault[] {
  if (change.kind === 'require') return [];
  return change.old.map((column) => ({
    when: `not ${matchExpressions(change, [column])}`,
    describe: (shown) =>
      `which converts back to ${column} = ${shown(expressionOf(change, column))}`,
  }));
}

function wrongValues(sql: InternalSql, { kind, table, fresh }: OpenChange): Fault[] {
  return fresh.flatMap(({ name, isRequired }) => {
    const column = quoteIdentifier(name);
    const type = kind === 'require' ? undefined : numberType(sql, table, name);
    const isNull = { when: `${column} is null`, describe: () => `but ${name} is NOT NULL` };
    const isOtherType = {
      when: `typeof(${column}) not in ('${type}', 'null')`,
      describe: () => `but ${name} must be of type ${type}`,
    };
    return [...(isRequired ? [isNull] : []), ...(type === undefined ? [] : [isOtherType])];
  });
}

/** Returns the type of a column with INTEGER or REAL affinity, which silently stores values that do not fit it. */
function numberType(
  sql: InternalSql,
  table: string,
  column: string,
): 'integer' | 'real' | undefined {
  const [[type]] =
    sql.texts`select type from pragma_table_info(${table}) where name = ${column} collate nocase`;
  if (type === '') return undefined;
  const typeOf = (text: string): string => `typeof(cast('${text}' as ${quoteIdentifier(type)}))`;
  const [[ofWhole, ofFraction]] = sql.texts(`select ${typeOf('1')}, ${typeOf('1.5')}`);
  return ofFraction === 'integer' ? 'integer' : ofWhole === 'real' ? 'real' : undefined;
}
