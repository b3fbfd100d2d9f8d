import type { ColumnChange, ColumnDefinition } from '../common/migration-rules/index.ts';
import { quoteIdentifier, quoteText, wordsOf } from '../common/sql/index.ts';
import type { Check } from './steps.ts';

/*
 * Shared by `changeColumns` and `stored/column-change-steps.ts`. Databases have recorded checksums of the SQL that `plainParts`
 * and `textOf` help to generate, so their results must not change.
 */

/** Returns a check that a renamed column keeps its type and NOT NULL, since both names are in use for a while. */
export function shapeCheck({ table, old }: ColumnChange, fresh: ColumnDefinition): Check {
  const { name, isRequired } = fresh;
  const type = plainParts(fresh)?.type ?? '';
  const [column = ''] = old;
  const shape = `type || iif("notnull", ' not null', '')`;
  const given = `${type}${isRequired ? ' not null' : ''}`;
  const bare = (text: string): string => `replace(lower(${text}), ' ', '')`;
  return {
    sql: `select ${shape} as "is" from pragma_table_info(${quoteText(table)}) where name = ${quoteText(column)} collate nocase and ${bare(shape)} <> ${bare(quoteText(given))}`,
    message: `a rename cannot change the column's type or NOT NULL, so define ${name} exactly as ${table}.${column} is defined`,
  };
}

/** Returns a check that no earlier change of these columns is pending, whose DROP COLUMN new triggers would block. */
export function unfinishedCheck({ table, old }: ColumnChange): Check {
  const uses = old.map((column) => `instr(sql, ${quoteText(quoteIdentifier(column))}) > 0`);
  return {
    sql: `select name from sqlite_schema where type = 'trigger' and tbl_name = ${quoteText(table)} collate nocase and name like '%\\_old\\_row' escape '\\' and (${uses.join(' or ')})`,
    message:
      `an earlier column change of ${table}.${old.join(', ')} is not complete: ` +
      'stop the older instances that it is waiting for, then repair this migration',
  };
}

const COLLATED = /^(?<type>.*?)(?<collation> ?\bcollate \w+)?$/i;
const CONSTRAINT = /\b(?:default|check|references|primary|collate|generated|as|null|unique)\b/i;

/** Returns the type and the COLLATE clause (with a leading space) of a column; undefined if it has other constraints. */
export function plainParts({
  sql,
}: ColumnDefinition): { type: string; collation: string } | undefined {
  const words = wordsOf(sql).map(({ written }) => written);
  const { type = '', collation = '' } = COLLATED.exec(words.join(' '))?.groups ?? {};
  if (CONSTRAINT.test(type)) return undefined;
  return {
    type: type.replaceAll(/ ?([(),]) ?/g, '$1').trim(),
    collation: collation === '' ? '' : ` ${collation.trim()}`,
  };
}

export function textOf(statements: readonly string[]): string {
  return `${statements.join(';\n')};\n`;
}
