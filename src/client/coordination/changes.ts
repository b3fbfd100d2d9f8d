import { onAbort, QuorateError } from '../../common/base/index.ts';
import type { Call } from '../call.ts';
import { hasCode, invalidArgument } from '../errors.ts';
import { rowsAs } from '../rows/results.ts';
import type {
  Args,
  CallOptions,
  Change,
  ChangesOptions,
  Consistency,
  ResultSet,
  Session,
} from '../types.ts';
import { FeedNames } from './feed-names.ts';
import type { Site } from './lease.ts';
import {
  checkTableNames,
  SCHEMA,
  SCHEMA_ROWS,
  type ToldBy,
  tableNames,
  withoutSchema,
} from './table-names.ts';
import { mayPass } from './tables.ts';

/** Pause in ms before retrying after a node did not answer or was behind. */
const LOOK_MS = 100;
/**
 * Query for the tables changed since a log index. Nodes define the SQL function `quorate_changes` in
 * `machine/reader/changed-tables.ts`. Its second argument lists the name and root page of each table and index.
 */
const LOOK = `
  select quorate_changes(?, (select json_group_array(json_array(tbl_name, rootpage)) from sqlite_schema where rootpage > 0)) as answer`;
const NO_CHANGE_YET = Number.MAX_SAFE_INTEGER;
const CHANGES_OPTIONS = ['tables', 'rows', 'after', 'signal'];

type LiveOptions = CallOptions & Pick<ChangesOptions, 'tables'>;

/** Checks what the two forms of `changes()` have in common. Throws INVALID_ARGUMENT. */
export function checkChangesOptions(options: ChangesOptions, { context }: Site): void {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    throw invalidArgument("changes() takes an object, such as { tables: ['item'] }");
  }
  const { signal } = options;
  if (signal !== undefined && typeof Object(signal).addEventListener !== 'function') {
    throw invalidArgument('signal: expected an AbortSignal');
  }
  for (const name of Object.keys(options).filter((each) => !CHANGES_OPTIONS.includes(each))) {
    const text = `changes() ignores the unknown option ${name}; the valid options are ${CHANGES_OPTIONS.join(', ')}`;
    context.warn?.(invalidArgument(text));
  }
}

/** Reports table changes to the listeners of one database handle. They share one request that waits for changes. */
export class TableChanges {
  readonly #site: Site;
  /** `#newest` is the log index of the database's latest known change. `#seen` is the index up to which we checked. */
  #newest = 0;
  #seen = 0;
  #asking: Promise<void> | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /**
   * Yields the table changes after the log index `after`. The default is the moment of this call, not the moment when
   * the iterator is first read.
   */
  follow({ after, tables, signal }: ChangesOptions): AsyncIterableIterator<Change> {
    if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0)) {
      throw invalidArgument(
        `after must be the index of an earlier change or query result, not ${after}`,
      );
    }
    if (tables !== undefined) checkTableNames('tables', tables);
    const began = after ?? this.#now();
    return endable((ended) => this.#follow(began, tables, ended), signal);
  }

  /**
   * Returns a log index that precedes all future writes, or 0 if no node answers. Any replica can supply the index,
   * since a replica is never ahead of the cluster.
   */
  async #now(): Promise<number> {
    const answer = this.#site.execute('select 1', [], { consistency: 'local' });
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
  ): AsyncGenerator<Change, void, undefined> {
    const session = this.sessionAt(typeof began === 'number' ? began : 0);
    let after = await began;
    let toldBy: ToldBy | undefined;
    for (;;) {
      const change = await this.#look(session, after, signal);
      if (toldBy === undefined || change.tables.includes(SCHEMA)) {
        toldBy = await this.#namesOf(wanted, session, signal);
      }
      const tables = toldBy(change.tables);
      const isNews = change.index > after;
      if (isNews) after = change.index;
      if (tables.length > 0) yield { index: change.index, tables };
      // No new change: this replica may lag behind the one that announced a change. Pause to avoid a busy loop.
      if (!isNews) await this.#rest(signal);
      await this.newerThan(after, signal);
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
  ): Promise<ToldBy> {
    const read = async (consistency: Consistency): Promise<ReturnType<typeof tableNames>> => {
      const call = { signal, consistency };
      const names = await this.patiently(signal, () => FeedNames.read(this.#site, session, call));
      if (wanted === undefined) {
        return { unknown: [], toldBy: (changed) => changed.flatMap((each) => names.namesOf(each)) };
      }
      const given = wanted.map(withoutSchema);
      const rows = await this.patiently(signal, () => session.query(SCHEMA_ROWS, [], call));
      const { unknown, toldBy } = tableNames(
        given.map((each) => names.stored(each)),
        rows,
      );
      return {
        unknown,
        toldBy: (changed) => toldBy(changed).map((each) => names.nameOf(each, given)),
      };
    };
    const seen = await read('session');
    // Check unknown names again with a linearizable read: a lagging replica may lack a newly created table.
    const { unknown, toldBy } = seen.unknown.length === 0 ? seen : await read('linearizable');
    if (unknown.length > 0) {
      const text = `cannot report changes to ${unknown.join(', ')}: the database ${this.#site.name} has no such table`;
      this.#site.context.warn?.(new QuorateError('NO_SUCH_TABLE', text));
    }
    return toldBy;
  }

  /** Waits for a write to any table after the log index `after`, and returns the index of the newest known one. */
  async newerThan(after: number, signal: AbortSignal): Promise<number> {
    while (this.#newest <= after) {
      this.#asking ??= this.#ask();
      const asking = this.#asking;
      // Avoid an unhandled rejection: all listeners may be gone by the time the request fails.
      asking.catch(() => undefined);
      await this.#within(signal, (call) => call.race(asking));
    }
    return this.#newest;
  }

  async #ask(): Promise<void> {
    const { context, name } = this.#site;
    try {
      const news = (call: Call): Promise<number> => context.news.after(this.#seen, name, call);
      this.#seen = await this.#within(undefined, news);
      this.#newest = (await this.#look(this.sessionAt(this.#seen), NO_CHANGE_YET)).index;
    } finally {
      this.#asking = undefined;
    }
  }

  async #look(session: Session, after: number, signal?: AbortSignal): Promise<Change> {
    for (;;) {
      const row = await this.patiently(signal, () =>
        session.first<{ answer: string | null }>(LOOK, [after], { signal }),
      );
      // `quorate_changes` returns NULL if the node applied another change during the query. Ask again then.
      if (typeof row?.answer === 'string') return JSON.parse(row.answer) as Change;
    }
  }

  /** Yields the rows of a query, and yields them again whenever they have changed. */
  live<R extends object>(
    sql: string,
    args: Args | undefined,
    options: LiveOptions,
  ): AsyncIterableIterator<R[]> {
    if (options.tables !== undefined) checkTableNames('tables', options.tables);
    return endable((signal) => this.#live<R>(sql, args, { ...options, signal }), options.signal);
  }

  async *#live<R extends object>(
    sql: string,
    args: Args | undefined,
    { tables, ...options }: LiveOptions & { readonly signal: AbortSignal },
  ): AsyncGenerator<R[], void, undefined> {
    const { signal } = options;
    // Only the first read uses the caller's consistency options. Later ones accept any replica that has the change.
    const { consistency: _, maxStaleness: __, ...later } = options;
    let shown: string | undefined;
    let result: ResultSet = await this.#site.execute(sql, args, options);
    const news = this.#follow(result.index, tables, signal);
    for (;;) {
      const text = JSON.stringify(result);
      if (text !== shown) yield rowsAs<R>(result.rows);
      shown = text;
      const change = await news.next();
      if (change.done) return;
      const session = this.sessionAt(change.value.index);
      result = await this.patiently(signal, () => session.execute(sql, args, later));
    }
  }

  sessionAt(index: number): Session {
    return this.#site.session(`1.${index.toString(36)}`);
  }

  /** Repeats a read until a node answers. */
  async patiently<T>(signal: AbortSignal | undefined, read: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (!(error instanceof QuorateError) || !mayPass(error)) throw explained(error);
      }
      await this.#rest(signal);
    }
  }

  #rest(signal: AbortSignal | undefined): Promise<void> {
    return this.#within(signal, (call) => call.sleep(LOOK_MS));
  }

  #within<T>(signal: AbortSignal | undefined, wait: (call: Call) => Promise<T>): Promise<T> {
    return this.#site.within({ signal, timeoutMs: Number.POSITIVE_INFINITY }, wait);
  }
}

function explained(error: unknown): unknown {
  if (!(error instanceof QuorateError) || !error.message.includes('quorate_changes')) return error;
  const text =
    'the node does not support change notifications, because it runs an older release of Quorate or C dqlite: upgrade it';
  return new QuorateError('NOT_SUPPORTED', text, { cause: error });
}

/**
 * Wraps a generator in an iterator that can be ended even while it waits. The iteration ends normally when the database
 * is closed, since programs do that when they exit. It throws when the caller's own signal is aborted.
 */
export function endable<T>(
  generate: (signal: AbortSignal) => AsyncGenerator<T, void, undefined>,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<T> {
  const controller = new AbortController();
  const abort = (): void => controller.abort(signal?.reason);
  if (signal?.aborted) abort();
  const unlisten = onAbort(signal, abort);
  const values = generate(controller.signal);
  let isLeft = false;
  const end = (): IteratorReturnResult<undefined> => {
    isLeft = true;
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
        if (!isLeft && !hasCode(error, 'CLOSED')) throw error;
        return end();
      }
    },
    return: async () => end(),
  };
}
