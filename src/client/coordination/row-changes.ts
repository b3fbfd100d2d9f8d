import { QuorateError } from '../../common/base/index.ts';
import {
  LOGGED,
  NOW_MS,
  quoteIdentifier,
  ROW_LOG,
  ROW_LOG_TABLES,
} from '../../common/sql/index.ts';
import { invalidArgument } from '../call-errors.ts';
import type {
  CallOptions,
  RowChange,
  RowChangesOptions,
  Session,
  Transactional,
} from '../types/index.ts';
import { FeedNames, type WatchedDatabase } from './feed-names.ts';
import type { FeedReads } from './feed-reads.ts';
import { createTables } from './internal-tables.ts';
import type { CoordinationDatabase } from './lease.ts';
import {
  type LoggedChange,
  PLAIN,
  positionAt,
  type RowLogPosition,
  RowReader,
  reportedChange,
} from './row-reader.ts';
import { cancellable } from './table-changes.ts';
import { checkTableNames, withoutSchema } from './table-names.ts';

const FIND_TABLE = `
  select name from sqlite_schema where type = 'table' and rootpage > 0 and lower(name) = lower(?1)`;
const IS_LOGGED = `select 1 from sqlite_schema where type = 'trigger' and lower(tbl_name) = lower(?1) and name glob '${ROW_LOG}_*'`;
const FIRST_ENTRY = `
  insert into ${ROW_LOG} (number, offset, name, columns) select ${NOW_MS} * 1000, 0, '', '[]'
  where not exists (select 1 from ${ROW_LOG})`;

type Shape = Pick<LoggedChange, 'table' | 'columns'>;

/** Turns on logging of changed rows for these tables. Returns the `after` for the changes that follow from now on. */
export async function logRows(
  database: WatchedDatabase,
  names: readonly string[],
): Promise<number> {
  const { anchor } = await startLogging(database, names.map(withoutSchema));
  return anchor;
}

/** Turns on logging of changed rows for these tables, and returns the position at the end of the log. */
async function startLogging(
  database: WatchedDatabase,
  given: readonly string[],
  session: Transactional = database,
  call: CallOptions = {},
): Promise<RowLogPosition> {
  const names = await FeedNames.read(database, session, call);
  const tables = given.map((table) => names.stored(table));
  for (const table of tables) {
    const isLogged = async () => (await session.first(IS_LOGGED, [table], call)) !== undefined;
    if (await isLogged()) continue;
    const found = await session.first<{ name: string }>(FIND_TABLE, [table], call);
    if (found === undefined) {
      throw new QuorateError(
        'NO_SUCH_TABLE',
        `cannot capture row changes of ${table}: there is no table with this name`,
      );
    }
    // Request logging by creating a dummy view named after the table. The leader then adds the table's triggers.
    const view = quoteIdentifier(LOGGED + found.name);
    const begin = [`drop view if exists ${view}`, `create view ${view} as select 1`];
    // Two transactions, since a release that lacks a rename may be unable to write to a table that it has just created.
    await createTables(session, ROW_LOG_TABLES, call);
    await createTables(session, [FIRST_ENTRY, ...begin], call);
    if (!(await isLogged())) {
      const text =
        'the leader does not support change data capture, because it runs C dqlite: replace it with a Quorate node';
      throw new QuorateError('NOT_SUPPORTED', text);
    }
  }
  return await positionAt(session, tables, call);
}

/** Yields changed rows, which the leader logs in the transactions that change them (`core/engine/row-log/row-log.ts`). */
export function followRows(
  database: CoordinationDatabase,
  reads: FeedReads,
  options: RowChangesOptions,
): AsyncIterableIterator<RowChange> {
  const { rows, after } = options;
  checkTableNames('rows', rows);
  if (rows.length === 0)
    throw invalidArgument(
      'the option rows must name at least one table whose changed rows you want to receive',
    );
  if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0)) {
    throw invalidArgument(
      `the option after must be 0 or the index of an earlier row change, not ${after}`,
    );
  }
  const given = rows.map(withoutSchema);
  // Start logging now, so that changes made before the caller first reads the iterator are reported too.
  const started = reads.retry(options.signal, () =>
    startLogging(database, given, database.feedStartSession(), { signal: options.signal }),
  );
  if (after === undefined) database.context.feedStarts.add(database.name, started);
  started.catch(() => undefined);

  async function* follow(signal: AbortSignal): AsyncGenerator<RowChange, void, undefined> {
    let position = await started;
    // Get the current commit index, so that later reads use only nodes that have the entry at the position.
    const start = await reads.retry(signal, () =>
      database.execute('select 1', [], { consistency: 'linearizable', signal }),
    );
    let seen: number = start.index;
    const readNames = (): Promise<FeedNames> =>
      reads.retry(signal, () => FeedNames.read(database, reads.sessionAt(seen), { signal }));
    let names = await readNames();
    const tables = given.map((table) => names.stored(table));
    const shapes = new Set<string>();
    let last: Shape | undefined;
    const noteShape = async (next: Shape): Promise<void> => {
      // A row with other columns than those before may be the first after a rename.
      const shape = JSON.stringify([next.table, next.columns]);
      if (!shapes.has(shape)) names = await readNames();
      shapes.add(shape);
      last = next;
    };
    const mayBeNewShape = ({ table, columns }: Shape): boolean =>
      table !== last?.table || columns !== last.columns;
    const translated = ({ index, table, old, new: fresh }: LoggedChange): RowChange =>
      reportedChange({
        index,
        table: names.nameOf(table, given),
        old: names.row(table, old),
        new: names.row(table, fresh),
      });
    const session = reads.sessionAt(seen);
    if (after === 0) {
      const existing = existingRows(session, names, tables, position.anchor, noteShape, signal);
      for await (const change of existing) {
        if (mayBeNewShape(change)) await noteShape(change);
        yield translated(change);
      }
    } else if (after !== undefined) {
      position = await reads.retry(signal, () => positionAt(session, tables, { signal }, after));
    }
    const reader = new RowReader(reads, tables, position, (warning) =>
      database.context.warn?.(warning),
    );
    for (;;) {
      const page = await reader.next(seen, signal);
      seen = page.index;
      for (const change of page.changes) {
        if (mayBeNewShape(change)) await noteShape(change);
        yield translated(change);
      }
      // Wait for any write, not only for one that changes the pages of these tables: a row that is inserted and deleted
      // again, or updated to the same values, has entries too.
      if (!page.isFull) seen = await reads.changeAfter(seen, signal);
    }
  }

  return cancellable(follow, options.signal);
}

/** Yields all existing rows as inserts. Only the last gets a resume position (`index`): a scan cannot be resumed. */
async function* existingRows(
  session: Session,
  names: FeedNames,
  tables: readonly string[],
  index: number,
  noteShape: (shape: Shape) => Promise<void>,
  signal: AbortSignal,
): AsyncGenerator<LoggedChange, void, undefined> {
  let before: LoggedChange | undefined;
  for (const wanted of tables) {
    // Report the table's name as the schema spells it, like later changes do, even if the caller used another case.
    const { name: table = wanted } =
      (await session.first<{ name: string }>(FIND_TABLE, [wanted], { signal })) ?? {};
    const all = `select * from ${quoteIdentifier(names.nameOf(table, []))}`;
    // A new shape needs a query. During their scans, listeners could take all reader connections and wait for another.
    const sample = await session.first(all, [], { ...PLAIN, signal });
    if (sample !== undefined) await noteShape({ table, columns: Object.keys(sample) });
    let columns: readonly string[] | undefined;
    for await (const row of session.stream(all, [], { ...PLAIN, signal })) {
      if (before !== undefined) yield before;
      columns ??= Object.keys(row);
      before = { index: 0, table, columns, old: null, new: row };
    }
  }
  if (before !== undefined) yield { ...before, index };
}
