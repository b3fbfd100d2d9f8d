import { must } from '../../../common/base/index.ts';
import { formatLiteral, quoteIdentifier, wordsOf } from '../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../engine/index.ts';
import type { Catalog, Column } from './catalog.ts';

/** The names are folded. */
export interface TableColumn {
  readonly table: string;
  readonly column: string;
}

/** The numbers of rows in which a column has a value of its own, and in which it is NULL or has its default. */
interface Counts {
  readonly filled: number;
  readonly blank: number;
}

/**
 * Counts the values in `columns`, and returns a function that says which of them a migration has emptied since. Only the rows
 * can tell: a REPLACE may meet no conflict, and a function may carry values in its variables.
 */
export function watchValues(
  sql: InternalSql,
  before: Catalog,
  columns: readonly TableColumn[],
): (after: Catalog) => TableColumn[] {
  const counted = columns.map((place) => ({ place, old: must(countsOf(sql, before, place)) }));
  return (after) =>
    counted.flatMap(({ place, old }) => {
      const now = countsOf(sql, after, place);
      return now !== undefined && isEmptied(old, now) ? place : [];
    });
}

/** Rows may be deleted with their values, unless blank rows have come instead, or are all that is left. */
function isEmptied(old: Counts, now: Counts): boolean {
  if (now.filled >= old.filled) return false;
  return now.blank > old.blank || (now.filled === 0 && now.blank > 0);
}

/** Returns undefined if there is no such column. */
function countsOf(sql: InternalSql, { tables }: Catalog, place: TableColumn): Counts | undefined {
  const column = tables.get(place.table)?.columns.get(place.column);
  if (column === undefined) return undefined;
  const name = quoteIdentifier(place.column);
  const query = `select count(*), count(${name}) filter (where ${name} is not ${defaultOf(sql, column)})
    from main.${quoteIdentifier(place.table)}`;
  const [rows, filled] = must(sql.first(query)).map(Number);
  return { filled, blank: rows - filled };
}

/** Returns the default as a literal. One that is no expression is a name, which stands for a string there. */
function defaultOf(sql: InternalSql, { fallback = 'null' }: Column): string {
  const literal = orSqlError(() => sql.texts(`select quote(${fallback})`)[0][0]);
  return typeof literal === 'string' ? literal : formatLiteral(wordsOf(fallback)[0].written);
}
