import { namesOf } from '../../../../common/migration-rules/index.ts';
import {
  type Change,
  changeOf,
  droppedTable,
  find,
  foldCase,
  wordsOf,
} from '../../../../common/sql/index.ts';

/** The rows of one table. They keep their identity when the table is renamed, and a new table of that name has others. */
export interface Rows {
  /** The rows from which statements have selected these, directly or through other tables. */
  readonly sources: Set<Rows>;
  /** Whether a query has returned values from them, which a function may keep in its variables. */
  isQueried?: boolean;
  /** Whether the table was dropped, or emptied by a DELETE without WHERE. */
  isRemoved?: boolean;
  droppedAs?: string;
  /** Whether a copy has taken the name of the dropped table. */
  isRebuilt?: boolean;
}

/**
 * Follows rows from table to table. After these statements the old rows of `role` count as rebuilt, which they would
 * not if the INSERT had VALUES:
 *
 *     CREATE TABLE saved AS SELECT * FROM role;
 *     DROP TABLE role;
 *     CREATE TABLE role (…);
 *     INSERT INTO role SELECT * FROM saved;
 */
export class Lineage {
  readonly #tables = new Map<string, Rows>();

  /** Returns the rows of the table that has this name now, in lower case. */
  of(table: string): Rows {
    const rows = this.#tables.get(table) ?? { sources: new Set() };
    this.#tables.set(table, rows);
    return rows;
  }

  /** Returns undefined if their table was dropped. */
  nameOf(rows: Rows): string | undefined {
    return [...this.#tables].find(([, each]) => each === rows)?.[0];
  }

  /**
   * Whether the rows that `drop` removes will be in `table` after a file's `statements`. The later ones cannot be compiled
   * yet, so each counts as reading all the tables that it names.
   */
  willReturn(table: string, drop: string, statements: readonly string[]): boolean {
    const rows = this.of(foldCase(droppedTable(drop) ?? ''));
    const copies = new Set(
      [...this.#tables].flatMap(([name, { sources }]) => (sources.has(rows) ? name : [])),
    );
    for (const statement of statements) {
      if (copies.has(table)) break;
      const target = namesOf(statement).some((name) => copies.has(name)) && targetOf(statement);
      if (target) copies.add(target);
    }
    return copies.has(table);
  }

  /** Call this for each statement, with the tables whose values it selects. */
  follow(change: Change, selected: readonly string[]): void {
    const sources = selected.flatMap((table) => [this.of(table), ...this.of(table).sources]);
    switch (change.kind) {
      case 'other':
        for (const source of sources) source.isQueried = true;
        break;
      case 'insert':
      case 'create-table':
        for (const source of sources) this.of(change.table).sources.add(source);
        this.#noteRebuild(change.table);
        break;
      case 'rename-table':
        this.#tables.set(change.to, this.of(change.table));
        this.#tables.delete(change.table);
        this.#noteRebuild(change.to);
        break;
      case 'delete':
        this.of(change.table).isRemoved ||= !change.where;
        break;
      case 'drop-table':
        Object.assign(this.of(change.table), { isRemoved: true, droppedAs: change.table });
        this.#tables.delete(change.table);
    }
  }

  #noteRebuild(table: string): void {
    for (const source of this.of(table).sources) source.isRebuilt ||= source.droppedAs === table;
  }
}

/** Returns the table or view to which a statement gives the rows of others, unlike a seed with VALUES. */
function targetOf(statement: string): string | undefined {
  const words = wordsOf(statement);
  const change = changeOf(words);
  if (change.kind === 'rename-table') return change.to;
  if (change.kind === 'create-view') return change.name;
  if (change.kind !== 'insert' && change.kind !== 'create-table') return undefined;
  return find(words, ['from']) >= 0 ? change.table : undefined;
}
