import { QuorateError, SQLITE, type Value } from '../../../../common/base/index.ts';
import { quoteIdentifier } from '../../../../common/sql/index.ts';
import { type Connection, InternalSql } from '../../../engine/index.ts';
import { SchemaStore } from '../../../schema/index.ts';

/*
 * Locks and the runs of scheduled jobs describe running instances, not data, so a restore must not take them back in
 * time. Otherwise a former holder of a lock could write again (LOCK), the present holder would share the lock with the
 * next one, and a job would run twice for the same time (ONCE). Idempotency keys and the row log do describe the data,
 * and are restored with it.
 */

const LOCKS = '__quorate_lock';
const UNFINISHED_RUNS = '__quorate_job_unfinished';
const OBJECTS = `
  select name, type, sql from sqlite_schema where sql is not null
  and (name glob '${LOCKS}*' or name glob '__quorate_fence*' or name glob '__quorate_job*') order by rowid`;
const LAST_TOKEN = `select seq from sqlite_sequence where name = '${LOCKS}'`;
const NODES = "select id from __quorate_schema_member where kind = 'node' and state = 'active'";
/** The result codes of a database that SQLite cannot read. */
const UNREADABLE: ReadonlySet<number> = new Set([SQLITE.ERROR, SQLITE.CORRUPT, SQLITE.NOTADB]);

/** What a restore needs to know of the database that it replaces. */
export interface LiveState {
  /** The SQL of all objects of the schema. */
  readonly definitions: ReadonlySet<string>;
  /** The SQL of the tables, indexes, views and triggers of locks and jobs, by name, in the order of their creation. */
  readonly objects: ReadonlyMap<string, string>;
  /** The rows of these tables. */
  readonly rows: ReadonlyMap<string, readonly Value[][]>;
  /** The ids of the nodes that take part in the database's migrations. */
  readonly nodes: readonly string[];
  /** The highest token that a lock has had; 0 = none. */
  readonly lastToken: number;
}

const NOTHING: LiveState = {
  definitions: new Set(),
  objects: new Map(),
  rows: new Map(),
  nodes: [],
  lastToken: 0,
};

/** Reads the state of locks and jobs. A damaged database has none, since it must be possible to restore over it. */
export function readLiveState(open: () => Connection): LiveState {
  return readLive(open, liveStateOf) ?? NOTHING;
}

/** Reads from the database that a restore replaces. Returns undefined if SQLite cannot. */
export function readLive<T>(open: () => Connection, read: (live: InternalSql) => T): T | undefined {
  let live: InternalSql | undefined;
  try {
    live = new InternalSql(open());
    return read(live);
  } catch (error) {
    if (isUnreadable(error)) return undefined;
    throw error;
  } finally {
    live?.connection.close();
  }
}

function liveStateOf(live: InternalSql): LiveState {
  const objects = live.texts(OBJECTS);
  const tables = objects.filter(([, type]) => type === 'table').map(([name]) => name);
  return {
    definitions: new Set(definitionsOf(live)),
    objects: new Map(objects.map(([name, , sql]) => [name, sql])),
    rows: new Map(tables.map((table) => [table, rowsOf(live, table)])),
    nodes: registeredNodes(live),
    lastToken: tables.includes(LOCKS) ? live.count(LAST_TOKEN) : 0,
  };
}

export function isUnreadable(error: unknown): error is QuorateError {
  return error instanceof QuorateError && UNREADABLE.has((error.rawCode ?? 0) & 255);
}

export function definitionsOf(database: InternalSql): string[] {
  return database.texts('select sql from sqlite_schema where sql is not null').flat();
}

/** Gives the restored content the locks and jobs of the live database. Writes nothing if they are the same already. */
export function keepLiveState(restored: InternalSql, live: LiveState): void {
  restored.transaction(() => {
    const present = new Set(restored.texts(OBJECTS).map(([name]) => name));
    for (const [name, sql] of live.objects) if (!present.has(name)) restored.rows(sql);
    for (const [table, type] of restored.texts(OBJECTS)) {
      const rows = live.rows.get(table) ?? (startsEmpty(table) ? [] : undefined);
      if (type === 'table' && rows !== undefined) setRows(restored, table, rows);
    }
    forgetNodes(restored, live.nodes);
    if (live.lastToken === 0 || restored.count(LAST_TOKEN) >= live.lastToken) return;
    restored.rows`delete from sqlite_sequence where name = ${LOCKS}`;
    restored.rows`insert into sqlite_sequence values (${LOCKS}, ${live.lastToken})`;
  });
}

/**
 * In a new database nobody holds or awaits a lock, and no job has failed: without its lock, a run that was in progress in
 * the source would count as failed. The source's record of begun runs stays, since it only prevents runs.
 */
function startsEmpty(table: string): boolean {
  return table.startsWith(LOCKS) || table === UNFINISHED_RUNS;
}

function registeredNodes(database: InternalSql): string[] {
  return SchemaStore.exist(database) ? database.texts(NODES).flat() : [];
}

/**
 * A node that was registered in the source only, such as in the template of a copy, would never renew that
 * registration. It would stay there with its old release, and migrations would wait for it for ever.
 */
function forgetNodes(restored: InternalSql, kept: readonly string[]): void {
  const gone = registeredNodes(restored).filter((id) => !kept.includes(id));
  for (const id of gone) restored.rows`delete from __quorate_schema_member where id = ${id}`;
  if (gone.length > 0) SchemaStore.touch(restored);
}

function rowsOf(database: InternalSql, table: string): Value[][] {
  return database.rows(`select * from ${quoteIdentifier(table)}`);
}

function setRows(database: InternalSql, table: string, rows: readonly Value[][]): void {
  const present = rowsOf(database, table);
  const isSame = (row: readonly Value[], at: number): boolean =>
    row.every((value, column) => value === present[at][column]);
  if (rows.length === present.length && rows.every(isSame)) return;
  const name = quoteIdentifier(table);
  database.rows(`delete from ${name}`);
  for (const row of rows) {
    database.rows(`insert into ${name} values (${row.map(() => '?').join(', ')})`, ...row);
  }
}
