import { fromHexadecimal, QuorateError, type Value } from '../../common/base/index.ts';
import {
  LOGGED,
  NOW_MS,
  quoteIdentifier,
  ROW_LOG,
  ROW_LOG_TABLES,
} from '../../common/sql/index.ts';
import { invalidArgument } from '../errors.ts';
import type { Database, PlainRow, RowChange, RowChangesOptions } from '../types.ts';
import { endable, type TableChanges } from './changes.ts';
import { createTables } from './tables.ts';

/** Number of changed rows that one query reads from the internal table in which triggers log them. */
const ENTRIES = 200;
const PLAIN = { rows: 'plain', integers: 'auto' } as const;
const FOUND = `
  select name from sqlite_schema where type = 'table' and rootpage > 0 and lower(name) = lower(?1)`;
const IS_LOGGED = `select 1 from sqlite_schema where type = 'trigger' and lower(tbl_name) = lower(?1) and name glob '${ROW_LOG}_*'`;
const FIRST_ENTRY = `
  insert into ${ROW_LOG} (number, offset, name, columns) select ${NOW_MS} * 1000, 0, '', '[]'
  where not exists (select 1 from ${ROW_LOG})`;
const NEWEST = `select max(number) as number from ${ROW_LOG}`;
const READ = `select number, name, columns, old, new from ${ROW_LOG} where number >= ? order by number limit ${ENTRIES}`;

interface Entry extends PlainRow {
  readonly number: number;
  readonly name: string;
  readonly columns: string;
  readonly old: string | null;
  readonly new: string | null;
}

/** Turns on logging of changed rows for these tables. Returns the sequence number of the newest logged change. */
export async function logRows(
  database: Pick<Database, 'first' | 'batch'>,
  tables: readonly string[],
): Promise<number> {
  for (const table of tables) {
    const isLogged = async () => (await database.first(IS_LOGGED, [table])) !== undefined;
    if (await isLogged()) continue;
    const found = await database.first<{ name: string }>(FOUND, [table]);
    if (found === undefined) {
      throw new QuorateError('NO_SUCH_TABLE', `rows of ${table}: there is no table with this name`);
    }
    // Request logging by creating a dummy view named after the table. The node then adds triggers that log its rows.
    const view = quoteIdentifier(LOGGED + found.name);
    const begin = [`drop view if exists ${view}`, `create view ${view} as select 1`];
    await createTables(database, [...ROW_LOG_TABLES, FIRST_ENTRY, ...begin]);
    if (!(await isLogged())) {
      const text =
        'the leader does not log changed rows: it runs an earlier release, or is a C node';
      throw new QuorateError('NOT_SUPPORTED', text);
    }
  }
  const newest = await database.first<{ number: number | null }>(NEWEST);
  return newest?.number ?? 0;
}

/** Yields changed rows, which triggers log in the transactions that change them (`core/engine/row-triggers.ts`). */
export function followRows(
  database: Database,
  changes: TableChanges,
  options: RowChangesOptions,
): AsyncIterableIterator<RowChange> {
  const { rows, after } = options;
  if (!Array.isArray(rows) || rows.length === 0) {
    throw invalidArgument('rows: name the tables whose rows are to be told');
  }
  if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0)) {
    throw invalidArgument(`after: ${after} is no index of a changed row`);
  }
  const tables = rows.map((name: string) => name.replace(/^main\./i, ''));
  // Start logging now, so that changes made before the caller first reads the iterator are reported too.
  const newest = changes.patiently(options.signal, () => logRows(database, tables));
  newest.catch(() => undefined);

  async function* follow(signal: AbortSignal): AsyncGenerator<RowChange, void, undefined> {
    let last = await newest;
    const news = changes.follow({ tables, signal });
    if (after === 0) yield* present(database, tables, last, signal);
    else last = after ?? last;
    const wanted = new Set(tables.map((name) => name.toLowerCase()));
    // Get the current commit index, so that later reads use only replicas that have the logged change `last`.
    const { index } = await changes.patiently(signal, () =>
      database.execute('select 1', [], { consistency: 'linearizable', signal }),
    );
    let session = changes.sessionAt(index);
    for (;;) {
      let entries: readonly Entry[];
      do {
        entries = await changes.patiently(signal, () =>
          session.query<Entry>(READ, [last], { ...PLAIN, signal }),
        );
        if (entries[0]?.number !== last) throw lost(last);
        for (const entry of entries.slice(1)) {
          last = entry.number;
          if (wanted.has(entry.name.toLowerCase())) yield changeOf(entry);
        }
      } while (entries.length === ENTRIES);
      const change = await news.next();
      if (change.done === true) return;
      session = changes.sessionAt(change.value.index);
    }
  }

  return endable(follow, options.signal);
}

/** Yields all existing rows as inserts. Only the last gets a resume position (`index`): a scan cannot be resumed. */
async function* present(
  database: Database,
  tables: readonly string[],
  index: number,
  signal: AbortSignal,
): AsyncGenerator<RowChange, void, undefined> {
  let before: RowChange | undefined;
  for (const wanted of tables) {
    // Report the table's name as the schema spells it, like later changes do, even if the caller used another case.
    const { name: table = wanted } =
      (await database.first<{ name: string }>(FOUND, [wanted])) ?? {};
    const all = `select * from ${quoteIdentifier(table)}`;
    for await (const row of database.stream(all, [], { ...PLAIN, signal })) {
      if (before !== undefined) yield before;
      before = { index: 0, table, old: null, new: row };
    }
  }
  if (before !== undefined) yield { ...before, index };
}

function lost(after: number): QuorateError {
  return new QuorateError(
    'CHANGES_LOST',
    `changed rows behind ${after} are not known: there were too many since, or the database was restored from a backup. Begin anew with after: 0`,
  );
}

function changeOf({ number, name, columns, old, new: fresh }: Entry): RowChange {
  const names = JSON.parse(columns) as string[];
  return { index: number, table: name, old: rowOf(names, old), new: rowOf(names, fresh) };
}

/** Decodes a row that `core/engine/row-triggers.ts` has written. */
function rowOf(names: readonly string[], text: string | null): PlainRow | null {
  if (text === null) return null;
  const values = text.split('\n').flatMap((part) => JSON.parse(part) as string[]);
  const known = names.flatMap((name, i) => (values[i] === '?' ? [] : [[name, decoded(values[i])]]));
  return Object.fromEntries(known) as PlainRow;
}

function decoded(text: string): Value {
  if (text.startsWith('t')) return text.slice(1);
  if (text === 'NULL') return null;
  if (text.startsWith('X')) return fromHexadecimal(text.slice(2, -1));
  const number = Number(text);
  return /^-?\d+$/.test(text) && !Number.isSafeInteger(number) ? BigInt(text) : number;
}
