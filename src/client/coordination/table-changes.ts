import { logIndex, onAbort, QuorateError, refuseUnknownOptions } from '../../common/base/index.ts';
import { sameName } from '../../common/sql/index.ts';
import { hasCode, invalidArgument } from '../call-errors.ts';
import { isRow, rowsAs } from '../rows/results.ts';
import { copyOfArgs } from '../rows/values.ts';
import type {
  Args,
  CallOptions,
  Change,
  ChangesOptions,
  Consistency,
  ResultSet,
  Session,
  Statement,
} from '../types/index.ts';
import { FeedNames } from './feed-names.ts';
import type { FeedReads } from './feed-reads.ts';
import type { CoordinationDatabase } from './lease.ts';
import { packValue } from './packed-value.ts';
import {
  type AffectedBy,
  checkTableNames,
  SCHEMA,
  SCHEMA_ROWS,
  tableNames,
  withoutSchema,
} from './table-names.ts';

/**
 * Query for the tables changed since a log index. Nodes define the SQL function `quorate_changes` in
 * `machine/reader/changed-tables.ts`. Its second argument lists the name and root page of each table and index.
 */
const CHANGED_TABLES = `
  select quorate_changes(:after, (select json_group_array(json_array(tbl_name, rootpage)) from sqlite_schema where rootpage > 0)) as answer`;
const CHANGES_OPTIONS = ['tables', 'rows', 'after', 'signal'];

interface ChangedTables extends Change {
  /** True if `sqlite_schema` has got a row for the table of statistics, which concerns only those who read that catalog. */
  readonly addsStatistics?: boolean;
}

interface LiveOptions<R> extends CallOptions, Pick<ChangesOptions, 'tables'> {
  /** For an adapter, which needs the columns too: returns what is yielded in place of a result's rows. */
  readonly mapResult?: (result: ResultSet) => Promise<R[]>;
}

/** Checks what the two forms of `changes()` have in common. Throws INVALID_ARGUMENT. */
export function checkChangesOptions(options: ChangesOptions): void {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    throw invalidArgument("changes() takes an object, such as { tables: ['item'] }");
  }
  const { signal } = options;
  if (signal !== undefined && typeof Object(signal).addEventListener !== 'function') {
    throw invalidArgument('signal: expected an AbortSignal');
  }
  refuseUnknownOptions('changes()', options, CHANGES_OPTIONS);
}

/** Reports table changes to the listeners of one database handle. */
export class TableChanges {
  readonly #database: CoordinationDatabase;
  readonly #reads: FeedReads;

  constructor(database: CoordinationDatabase, reads: FeedReads) {
    this.#database = database;
    this.#reads = reads;
  }

  /**
   * Yields the table changes after the log index `after`. The default is the moment of this call, not the moment when
   * the iterator is first read.
   */
  follow({ after, tables, signal }: ChangesOptions): AsyncIterableIterator<Change> {
    if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0)) {
      throw invalidArgument(
        `the option after must be the index of an earlier change or query result, not ${after}`,
      );
    }
    if (tables !== undefined) checkTableNames('tables', tables);
    const began = after ?? this.#now(signal);
    return cancellable((ended) => this.#follow(began, tables, ended), signal);
  }

  /**
   * Returns a log index that precedes all future writes, or 0 if no node answers. Any node can supply the index,
   * since a node is never ahead of the cluster.
   */
  async #now(signal: AbortSignal | undefined): Promise<number> {
    const { context, name } = this.#database;
    const session = this.#database.feedStartSession();
    const answer = session.execute('select 1', [], { consistency: 'local', signal });
    context.feedStarts.add(name, answer);
    return (await answer.catch(() => undefined))?.index ?? 0;
  }

  /**
   * Yields the changes for one listener. Its reads use session consistency, so they never see an older state than
   * before, and they fail if the listener's start index is one that the cluster has never reached.
   */
  async *#follow(
    began: number | Promise<number>,
    wanted: readonly string[] | undefined,
    signal: AbortSignal,
    ifUnknown: 'report the known' | 'report all' = 'report the known',
  ): AsyncGenerator<Change, void, undefined> {
    let after = await began;
    let affectedBy: AffectedBy | undefined;
    const mayReadCatalog =
      wanted?.some((name) => sameName(withoutSchema(name), SCHEMA)) ?? ifUnknown === 'report all';
    for (let index = after; ; index = await this.#reads.changeAfter(index, signal)) {
      const change = await this.#changesAfter(after, index, signal);
      index = Math.max(index, change.index);
      if (affectedBy === undefined || change.tables.includes(SCHEMA)) {
        const names = await this.#namesOf(wanted, this.#reads.sessionAt(index), signal);
        const reportsAll = names.unknown.length > 0 && ifUnknown === 'report all';
        affectedBy = reportsAll ? (changed) => changed : names.affectedBy;
      }
      const affected = affectedBy(change.tables);
      const hasCatalogGrown = mayReadCatalog && change.addsStatistics === true;
      const tables = hasCatalogGrown ? [...new Set([...affected, SCHEMA])] : affected;
      after = Math.max(after, change.index);
      if (tables.length > 0) yield { index: change.index, tables };
    }
  }

  /**
   * Resolves the table and view names that a listener watches; undefined = it watches all. Warns of unknown names,
   * which would never match.
   */
  async #namesOf(
    wanted: readonly string[] | undefined,
    session: Session,
    signal: AbortSignal,
  ): Promise<ReturnType<typeof tableNames>> {
    const read = async (consistency: Consistency): Promise<ReturnType<typeof tableNames>> => {
      const call = { signal, consistency };
      const names = await this.#reads.retry(signal, () =>
        FeedNames.read(this.#database, session, call),
      );
      if (wanted === undefined) {
        return {
          unknown: [],
          affectedBy: (changed) => changed.flatMap((each) => names.namesOf(each)),
        };
      }
      const given = wanted.map(withoutSchema);
      const rows = await this.#reads.retry(signal, () => session.query(SCHEMA_ROWS, [], call));
      const { unknown, affectedBy } = tableNames(
        given.map((each) => names.stored(each)),
        rows,
      );
      return {
        unknown,
        affectedBy: (changed) => affectedBy(changed).map((each) => names.nameOf(each, given)),
      };
    };
    const seen = await read('session');
    // Check unknown names again with a linearizable read: a lagging node may lack a newly created table.
    const { unknown, affectedBy } = seen.unknown.length === 0 ? seen : await read('linearizable');
    if (unknown.length > 0) {
      const text = `cannot report changes to ${unknown.join(', ')}: the database ${this.#database.name} has no such table`;
      this.#database.context.warn?.(new QuorateError('NO_SUCH_TABLE', text));
    }
    return { unknown, affectedBy };
  }

  /** Returns the tables that have changed after the log index `after`, in a state at least as new as `index`. */
  async #changesAfter(after: number, index: number, signal: AbortSignal): Promise<ChangedTables> {
    const query = { sql: CHANGED_TABLES, values: { after }, index };
    for (;;) {
      const [{ answer }] = (await this.#reads.shared(query, signal)).rows;
      // `quorate_changes` returns NULL if the node applied another change during the query. Ask again then.
      if (typeof answer !== 'string') continue;
      const change = JSON.parse(answer) as ChangedTables;
      // A database that does not exist has the index 0, and no record of the tables that it had.
      const mayBeDeleted = change.index === 0 && after > 0 && index > after;
      return mayBeDeleted ? { index: logIndex(index), tables: [SCHEMA] } : change;
    }
  }

  /** Yields the rows of a query, and yields them again whenever they have changed. */
  live<R extends object>(
    statement: Statement,
    args: Args | undefined,
    options: LiveOptions<R>,
  ): AsyncIterableIterator<R[]> {
    if (options.tables !== undefined) checkTableNames('tables', options.tables);
    // `execute` takes either form of statement.
    const sql = copyOfStatement(statement) as string;
    const values = copyOfArgs(args);
    return cancellable(
      (signal) => this.#live<R>(sql, values, { ...options, signal }),
      options.signal,
    );
  }

  async *#live<R extends object>(
    sql: string,
    args: Args | undefined,
    { tables, mapResult, ...options }: LiveOptions<R> & { readonly signal: AbortSignal },
  ): AsyncGenerator<R[], void, undefined> {
    const { signal } = options;
    // Only the first read uses the caller's consistency options. Later ones accept any node that has the change.
    const { consistency: _, maxStaleness: __, ...later } = options;
    let shown: string | undefined;
    let result: ResultSet = await this.#database.execute(sql, args, options);
    // A misspelt name may stand for any table, and must not leave the result stale.
    const news = this.#follow(result.index, tables, signal, 'report all');
    for (;;) {
      const text = fingerprint(result);
      if (text !== shown) yield mapResult?.(result) ?? rowsAs<R>(result.rows);
      shown = text;
      const change = await news.next();
      if (change.done) return;
      // The last result may be newer than the change, and no node may show an older one.
      const session = this.#reads.sessionAt(Math.max(change.value.index, result.index));
      result = await this.#reads.retry(signal, () => session.execute(sql, args, later));
    }
  }
}

function copyOfStatement(statement: Statement): Statement {
  if (typeof statement === 'string' || statement?.args === undefined) return statement;
  return { sql: statement.sql, args: copyOfArgs(statement.args) };
}

/** Returns a string that differs if the results do. */
function fingerprint({ columns, columnTypes, rows }: ResultSet): string {
  const values = rows.map((row) => (isRow(row) ? [...row] : Object.values(row)).map(packValue));
  return JSON.stringify([columns, columnTypes, values]);
}

/**
 * Wraps a generator in an iterator that can be ended even while it waits. The iteration ends normally when the database
 * is closed, since applications do that when they exit. It throws when the caller's own signal is aborted.
 */
export function cancellable<T>(
  generate: (signal: AbortSignal) => AsyncGenerator<T, void, undefined>,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<T> {
  const controller = new AbortController();
  const abort = (): void => controller.abort(signal?.reason);
  if (signal?.aborted) abort();
  const unlisten = onAbort(signal, abort);
  const values = generate(controller.signal);
  let isEnded = false;
  const end = (): IteratorReturnResult<undefined> => {
    isEnded = true;
    unlisten();
    controller.abort();
    return { done: true, value: undefined };
  };
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    async next() {
      try {
        const next = await values.next();
        return next.done === true ? end() : next;
      } catch (error) {
        if (isEnded || hasCode(error, 'CLOSED')) return end();
        unlisten();
        throw error;
      }
    },
    return: async () => end(),
  };
}
