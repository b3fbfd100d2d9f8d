import {
  createsFromQuery,
  findOutside,
  firstKeyword,
  foldCase,
  wordsOf,
} from '../../../../common/sql/index.ts';
import {
  ACTION,
  type AuthorizerRequest,
  type InternalSql,
  tablesLosingRows,
} from '../../../engine/index.ts';
import { type Catalog, columnsOf } from '../catalog.ts';
import { accessRequests } from '../judgement/compile.ts';
import type { TableTracker, TrackedTable } from '../table-tracker.ts';

/** A table of the main database, or the name of a temporary one. */
type Holder = TrackedTable | string;

/** What one statement may do to rows, with its triggers. The names of columns are folded. */
interface Write {
  /** The columns from which it computes the values that it stores. */
  readonly sources: ReadonlyMap<Holder, ReadonlySet<string>>;
  /** The columns that it may store values in, each with the name that it has by now; undefined = it is dropped. */
  readonly targets: ReadonlyMap<Holder, Map<string, string | undefined>>;
  readonly inserts: readonly (Holder | undefined)[];
  readonly deletes: readonly (Holder | undefined)[];
}

/** Whether values are safe once the statement at position `at` has stored them in `holder`. */
type IsSafe = (holder: Holder, at: number) => boolean;

const WRITING = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE', 'WITH']);
const FILLING: readonly number[] = [
  ACTION.INSERT,
  ACTION.UPDATE,
  ACTION.CREATE_TABLE,
  ACTION.CREATE_TEMP_TABLE,
];

/**
 * Finds the columns whose values a migration leaves behind, in whatever order it creates, copies, deletes, drops and renames.
 * SQLite says which columns each statement reads, and where it deletes rows. It does not say which rows these are, nor what an
 * expression keeps of a value, so a column counts as copied as soon as a stored value depends on it.
 */
export class LostColumns {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  readonly #tracker: TableTracker;
  readonly #old: ReadonlyMap<string, TrackedTable | undefined>;
  readonly #writes: Write[] = [];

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

  /** Runs one statement with `execute`, and notes what it copies and deletes. */
  follow(statement: string, execute: () => void): void {
    const keyword = firstKeyword(statement);
    if (keyword === 'ALTER') {
      this.#followColumns(execute);
      return;
    }
    const isQuery = keyword === 'CREATE' && createsFromQuery(statement);
    if (this.#old.size === 0 || !(WRITING.has(keyword) || isQuery)) {
      execute();
      return;
    }
    const { connection } = this.#sql;
    const requests = accessRequests(connection, statement);
    const unfiltered = withoutChoiceOfRows(statement);
    const storing = unfiltered === statement ? [] : accessRequests(connection, unfiltered);
    execute();
    const filling = requests.filter(({ action }) => FILLING.includes(action));
    const inserting = filling.filter(({ action }) => action === ACTION.INSERT);
    const deleted = isQuery ? [] : tablesLosingRows(connection, statement, 'names-and-texts');
    this.#writes.push({
      sources: this.#sourcesOf(storing.length > 0 ? storing : requests),
      targets: this.#targetsOf(filling),
      inserts: inserting.map((request) => this.#holderOf(request)),
      deletes: deleted.map((name) => this.#tracker.named(name)),
    });
  }

  /** Returns the stored columns of an old table that lose their values, at least in some rows, as they are written. */
  of(name: string): string[] {
    const table = this.#old.get(name);
    if (table === undefined) return [];
    const columns = [...(this.#before.tables.get(name)?.columns ?? [])];
    return columns.flatMap(([column, { written, formula }]) => {
      return formula !== undefined || this.#isKept(table, column, written) ? [] : written;
    });
  }

  /** Runs an ALTER TABLE, which may rename or drop a column in which earlier statements have stored values. */
  #followColumns(execute: () => void): void {
    const filled = new Set(this.#writes.flatMap(({ targets }) => [...targets.keys()]));
    const before = new Map([...filled].map((holder) => [holder, this.#columnsOf(holder)]));
    execute();
    for (const [holder, then] of before) {
      const now = this.#columnsOf(holder);
      const gone = then.findIndex((name) => !now.includes(name));
      if (gone < 0) continue;
      const to = now.length === then.length ? now[gone] : undefined;
      for (const columns of this.#writes.flatMap(({ targets }) => targets.get(holder) ?? [])) {
        for (const [name, current] of columns) if (current === then[gone]) columns.set(name, to);
      }
    }
  }

  /** Returns the folded names of the columns; none if the table is dropped. */
  #columnsOf(holder: Holder): string[] {
    const [name, schema] = typeof holder === 'string' ? [holder, 'temp'] : [holder.name, 'main'];
    if (schema === 'main' && this.#tracker.named(name) !== holder) return [];
    return columnsOf(this.#sql, name, schema);
  }

  /**
   * The values of a dropped table or column must reach a table that remains. Those of rows that are deleted and inserted
   * again, as by REPLACE, must have been copied before, and must come back.
   */
  #isKept(table: TrackedTable, column: string, written: string): boolean {
    const remains = (holder: Holder): boolean =>
      typeof holder !== 'string' && this.#tracker.named(holder.name) === holder;
    if (!remains(table) || table.origin?.columns?.has(written) === false)
      return this.#reaches(table, column, remains);
    const lastInsert = this.#writes.findLastIndex(({ inserts }) => inserts.includes(table));
    return this.#writes.slice(0, lastInsert + 1).every(({ deletes }, deletion) => {
      const isBack: IsSafe = (holder, at) => holder === table && at >= deletion;
      return !deletes.includes(table) || this.#reaches(table, column, isBack, 0, deletion);
    });
  }

  /** Only the statements from `first` to `last` find the values in `holder`. `column` is undefined once they have got another name. */
  #reaches(
    holder: Holder,
    column: string | undefined,
    isSafe: IsSafe,
    first = 0,
    last = this.#writes.length,
  ): boolean {
    return this.#writes.some(({ sources, targets }, at) => {
      const read = sources.get(holder);
      if (at < first || at > last || read === undefined) return false;
      if (column !== undefined && !read.has(column)) return false;
      return [...targets].some(([target, columns]) => {
        const name = column !== undefined && columns.has(column) ? column : undefined;
        // Values that get another name go to one of the columns that the statement does not read.
        const places = name ? [name] : [...columns.keys()].filter((each) => !read.has(each));
        const isThere = places.every((each) => columns.get(each) !== undefined);
        return (isThere && isSafe(target, at)) || this.#reaches(target, name, isSafe, at + 1);
      });
    });
  }

  #sourcesOf(requests: readonly AuthorizerRequest[]): Write['sources'] {
    const sources = new Map<Holder, Set<string>>();
    for (const request of requests) {
      const table = request.action === ACTION.READ ? this.#holderOf(request) : undefined;
      if (table === undefined) continue;
      const read = sources.get(table) ?? new Set<string>();
      sources.set(table, read.add(formerName(table, request.second ?? '')));
    }
    return sources;
  }

  #targetsOf(requests: readonly AuthorizerRequest[]): Write['targets'] {
    const targets = new Map<Holder, Map<string, string | undefined>>();
    for (const request of requests) {
      const table = this.#holderOf(request);
      if (table === undefined) continue;
      const names =
        request.action === ACTION.UPDATE
          ? [foldCase(request.second ?? '')]
          : this.#columnsOf(table);
      const columns = targets.get(table) ?? new Map<string, string | undefined>();
      for (const name of names) columns.set(name, name);
      targets.set(table, columns);
    }
    return targets;
  }

  #holderOf({ first = '', schema }: AuthorizerRequest): Holder | undefined {
    const name = foldCase(first);
    if (name.startsWith('sqlite_')) return undefined;
    return schema === 'temp' ? name : this.#tracker.named(name);
  }
}

/**
 * Returns a statement without its outermost WHERE and ORDER BY clauses. The authorizer does not say what a column is read
 * for, so it is asked about this statement instead, provided that it compiles.
 */
function withoutChoiceOfRows(statement: string): string {
  const words = wordsOf(statement);
  const start = findOutside(words, ['where', 'order']);
  if (start < 0) return statement;
  const end = findOutside(words, ['group', 'window', 'union', 'intersect', 'except'], start);
  const rest = end < 0 ? '' : withoutChoiceOfRows(statement.slice(words[end].start));
  return statement.slice(0, words[start].start) + rest;
}

/** Returns the folded name that a column had before the migration. */
function formerName(table: Holder, column: string): string {
  const names = typeof table === 'string' ? [] : [...(table.origin?.columns ?? [])];
  return foldCase(names.find(([, current]) => current === column)?.[0] ?? column);
}
