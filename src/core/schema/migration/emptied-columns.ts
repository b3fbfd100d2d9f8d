import { must } from '../../../common/base/index.ts';
import { changeOf, formatLiteral, quoteIdentifier, wordsOf } from '../../../common/sql/index.ts';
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
 * Finds the columns that a migration empties by replacing rows. It counts their values, because the statements cannot tell: a
 * REPLACE may meet no conflict, and a function may carry values in its variables.
 */
export class EmptiedColumns {
  readonly #sql: InternalSql;
  readonly #before: ReadonlyMap<TableColumn, Counts>;
  /** The tables that may have got new rows. In the others, values were only deleted or updated, as the migration has asked. */
  readonly #refilled = new Set<string>();

  /** Call this before the migration's statements. */
  constructor(sql: InternalSql, before: Catalog, watched: readonly TableColumn[]) {
    this.#sql = sql;
    this.#before = new Map(watched.map((place) => [place, must(countsOf(sql, before, place))]));
  }

  note(statement: string): void {
    if (this.#before.size === 0) return;
    const change = changeOf(wordsOf(statement));
    if (change.kind === 'insert') this.#refilled.add(change.table);
    else if (change.kind === 'rename-table') this.#refilled.add(change.to);
  }

  find(after: Catalog): TableColumn[] {
    return [...this.#before].flatMap(([place, old]) => {
      if (!this.#refilled.has(place.table)) return [];
      const now = countsOf(this.#sql, after, place);
      return now !== undefined && isEmptied(old, now) ? place : [];
    });
  }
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
  const query = `select count(*), count(${name}) filter (where ${name} collate binary is not ${defaultOf(sql, column)})
    from main.${quoteIdentifier(place.table)}`;
  const [rows, filled] = must(sql.first(query)).map(Number);
  return { filled, blank: rows - filled };
}

/** Returns the default as a literal. One that is no expression is a name, which stands for a string there. */
function defaultOf(sql: InternalSql, { fallback = 'null' }: Column): string {
  const literal = orSqlError(() => sql.texts(`select quote(${fallback}\n)`)[0][0]);
  return typeof literal === 'string' ? literal : formatLiteral(wordsOf(fallback)[0].written);
}
