import { createsFromQuery, firstKeyword, foldCase } from '../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest, type InternalSql } from '../../engine/index.ts';
import type { Catalog } from './catalog.ts';
import { accessRequests } from './judgement/compile.ts';
import type { TableTracker, TrackedTable } from './table-tracker.ts';

/** A table of the main database, or the name of a temporary one. */
type Holder = TrackedTable | string;

/** The columns that one statement reads, and those of the tables that it writes to. Their names are folded. */
interface Copy {
  readonly sources: ReadonlyMap<Holder, ReadonlySet<string>>;
  readonly targets: ReadonlyMap<Holder, ReadonlySet<string>>;
}

const WRITING = new Set(['INSERT', 'REPLACE', 'UPDATE', 'WITH']);
const FILLING: readonly number[] = [
  ACTION.INSERT,
  ACTION.UPDATE,
  ACTION.CREATE_TABLE,
  ACTION.CREATE_TEMP_TABLE,
];

/**
 * Finds the columns whose values a rebuild leaves behind, in whatever order it creates, copies, drops and renames. SQLite's
 * authorizer says which columns each statement reads. Values that reach a remaining table under any name are not lost.
 */
export class LostColumns {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  readonly #tracker: TableTracker;
  readonly #old: ReadonlyMap<string, TrackedTable | undefined>;
  readonly #copies: Copy[] = [];

  /** Call this before the migration's statements. `names` include those of the tables to watch. */
  constructor(
    sql: InternalSql,
    before: Catalog,
    tracker: TableTracker,
    names: ReadonlySet<string>,
  ) {
    this.#sql = sql;
    this.#before = before;
    this.#tracker = tracker;
    const tables = [...names].filter((name) => before.tables.has(name));
    this.#old = new Map(tables.map((name) => [name, tracker.named(name)]));
  }

  /** Runs one statement with `execute`, and notes what it copies. */
  follow(statement: string, execute: () => void): void {
    const keyword = firstKeyword(statement);
    const fills = WRITING.has(keyword) || (keyword === 'CREATE' && createsFromQuery(statement));
    const matters = fills && this.#old.size > 0;
    const requests = matters ? accessRequests(this.#sql.connection, statement) : [];
    execute();
    const sources = new Map<Holder, Set<string>>();
    const targets = new Map<Holder, Set<string>>();
    for (const request of requests) {
      const table = this.#holderOf(request);
      if (table === undefined) continue;
      if (request.action === ACTION.READ) {
        const read = sources.get(table) ?? new Set<string>();
        sources.set(table, read.add(formerName(table, request.second ?? '')));
      } else if (FILLING.includes(request.action)) targets.set(table, this.#columnsOf(request));
    }
    if (sources.size > 0) this.#copies.push({ sources, targets });
  }

  /** Returns the lost columns of an old table, as they are written. Empty unless some of its values are kept. */
  of(name: string): string[] {
    const table = this.#old.get(name);
    if (table === undefined) return [];
    const columns = [...(this.#before.tables.get(name)?.columns ?? [])];
    const lost = columns.filter(([column]) => !this.#survives(table, column, 0));
    if (lost.length === columns.length) return [];
    return lost.flatMap(([, { written, formula }]) => (formula === undefined ? written : []));
  }

  /** Returns the columns that an old table still has, but without their values: not copied, or dropped and added again. */
  emptied(name: string, after: Catalog): string[] {
    const table = this.#old.get(name);
    if (table === undefined) return [];
    const columns = [...(this.#before.tables.get(name)?.columns ?? [])];
    return columns.flatMap(([column, { written, formula }]) => {
      if (formula !== undefined || !after.tables.get(name)?.columns.has(column)) return [];
      const isDropped = table.origin?.columns?.has(written) === false;
      const isRead = this.#copies.some(({ sources }) => sources.get(table)?.has(column));
      return this.#survives(table, column, 0) && (isRead || !isDropped) ? [] : written;
    });
  }

  /** `column` is undefined once the values have got another name. Only the copies from position `first` on count. */
  #survives(table: Holder, column: string | undefined, first: number): boolean {
    if (typeof table !== 'string' && this.#tracker.named(table.name) === table) return true;
    return this.#copies.some(({ sources, targets }, at) => {
      const read = sources.get(table);
      if (at < first || read === undefined) return false;
      if (column !== undefined && !read.has(column)) return false;
      return [...targets].some(([target, columns]) => {
        const keepsName = column !== undefined && columns.has(column);
        return this.#survives(target, keepsName ? column : undefined, at + 1);
      });
    });
  }

  #holderOf({ first = '', schema }: AuthorizerRequest): Holder | undefined {
    const name = foldCase(first);
    if (name.startsWith('sqlite_')) return undefined;
    return schema === 'temp' ? name : this.#tracker.named(name);
  }

  #columnsOf({ first = '', schema = 'main' }: AuthorizerRequest): Set<string> {
    const rows = this.#sql.texts`select name from pragma_table_xinfo(${first}, ${schema})`;
    return new Set(rows.map(([name]) => foldCase(name)));
  }
}

/** Returns the folded name that a column had before the migration. */
function formerName(table: Holder, column: string): string {
  const names = typeof table === 'string' ? [] : [...(table.origin?.columns ?? [])];
  return foldCase(names.find(([, current]) => current === column)?.[0] ?? column);
}
