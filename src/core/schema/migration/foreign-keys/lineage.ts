import { DEFINING } from '../../../../common/migration-rules/index.ts';
import {
  type Change,
  changeOf,
  find,
  firstKeyword,
  foldCase,
  nameAt,
  type Word,
  wordsOf,
} from '../../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest, type InternalSql } from '../../../engine/index.ts';
import { accessRequests } from '../judgement/compile.ts';
import type { ScriptCursor } from '../run-script.ts';
import { passes } from './passes.ts';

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
  #tables = new Map<string, Rows>();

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
   * Whether the rows of `dropped`, which a file is about to drop, get into `table`. To let SQLite compile the later
   * statements, the file's definitions are tried out.
   */
  willReturn(sql: InternalSql, dropped: string, table: string, cursor: ScriptCursor): boolean {
    const future = new Lineage();
    future.#tables = structuredClone(this.#tables);
    const rows = future.of(dropped);
    const hasReturned = (): boolean => future.of(table).sources.has(rows);
    if (hasReturned()) return true;
    cursor.tryRest((statement, execute) => {
      if (hasReturned()) return;
      const words = wordsOf(statement);
      future.follow(changeOf(words), sourcesOf(sql, statement, words));
      if (!DEFINING.has(firstKeyword(statement))) return;
      // A failure is ignored: a unique index, for example, may need the changes of rows that are left out here.
      passes(sql, () => sql.connection.withoutForeignKeys(execute));
    });
    return hasReturned();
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

/** Returns the tables whose values a statement selects. */
export function sourcesOf(sql: InternalSql, statement: string, words: readonly Word[]): string[] {
  if (find(words, ['select']) < 0) return [];
  const read = tablesRead(accessRequests(sql.connection, statement));
  // The authorizer misses what `INSERT … SELECT * FROM` copies as a whole.
  const all = find(words, ['*', 'from']);
  return [...new Set(all < 0 ? read : [...read, nameAt(words, all + 2).name])];
}

export function tablesRead(requests: readonly AuthorizerRequest[]): string[] {
  return requests.flatMap(({ action, first = '', second }) =>
    action === ACTION.READ && second ? foldCase(first) : [],
  );
}
