import {
  type BatchStatement,
  type BeginOptions,
  databaseHandleOf,
  isMissingInternalTable,
  isTransient,
  type ResultSet,
  type Transaction,
  type Transactional,
} from '../../client/index.ts';
import { QuorateError, randomId, sharedValue, type Value } from '../../common/base/index.ts';
import { NOW_MS } from '../../common/sql/index.ts';
import { repeating, withoutEffect } from './failover.ts';
import { perDatabase } from './per-database.ts';
import { writeOrderOf } from './write-order.ts';

/** A marker's row is deleted after this long without a write, unless it is among the `MARKERS_MIN` newest. */
const RETENTION_MS = 24 * 3_600_000;
const MARKERS_MIN = 1_000;

/**
 * Leaders let clients write only to some internal tables, among them `__quorate_key_…`. Without a
 * rowid, the table leaves `last_insert_rowid()` alone. `changes` is NULL if write `number` was cancelled. Otherwise it
 * has both `changes()` and `total_changes()`, or the write's encrypted results. Only its writer reads a row.
 */
const TABLE = '__quorate_key_marker';

export { TABLE as MARKER_TABLE };

/** Part of the table's stored definition, unless 0.1.0 build 6 has created it. The columns are the same. */
export const MARKER_VERSION = '/* version 2 */';
const CREATE = `create table if not exists ${TABLE} ( ${MARKER_VERSION}
  id text primary key, number integer not null, changes integer, last_rowid integer, at_ms integer not null
) without rowid`;
/** The row 'claim' has the fencing token of the instance that may write. Its time keeps it from expiring. */
const CLAIM = `replace into ${TABLE} values ('claim', ?, null, null, ${Number.MAX_SAFE_INTEGER})`;
const OWN_CLAIM = `select 1 from ${TABLE} where id = 'claim' and number = ?`;
const LATER_CLAIM = `select 1 from ${TABLE} where id = 'claim' and number > ?`;
/** Violates NOT NULL, and so fails the whole write, if that write has been cancelled. */
const recordOf = (
  number: string,
  kept: string,
): string => `insert into ${TABLE} values (?, ${number}, ${kept}, ${NOW_MS})
  on conflict (id) do update set number = case when number < excluded.number then excluded.number end,
  changes = excluded.changes, last_rowid = excluded.last_rowid, at_ms = excluded.at_ms`;
const recordsOf = (kept: string): Records => ({
  always: recordOf('?', kept),
  unlessClaimed: recordOf(`(select ? where not exists (${LATER_CLAIM}))`, kept),
});
const COUNTERS = "changes() || ' ' || total_changes()";
const RESULTS = 'quorate_batch_results(?)';
/** The SQL function that fails if the leader refuses a batch of a round, and otherwise returns NULL. */
export const CHECK_RESULTS = 'quorate_check_results';
const checked = (kept: string): string => `coalesce(${CHECK_RESULTS}(?), ${kept})`;
const RECORDS = {
  counters: recordsOf(`${COUNTERS}, last_insert_rowid()`),
  results: recordsOf(`${RESULTS}, null`),
};
const RECORDS_IN_ROUND = {
  counters: recordsOf(`${checked(COUNTERS)}, last_insert_rowid()`),
  results: recordsOf(`${checked(RESULTS)}, null`),
};
const DROP_RESULTS = `update ${TABLE} set changes = '' where id = ? and number = ?`;
const CANCEL = `insert into ${TABLE} values (?, ?, null, null, ${NOW_MS})
  on conflict (id) do update set number = excluded.number, changes = null, at_ms = excluded.at_ms
  where number < excluded.number`;
const READ = `select changes, last_rowid from ${TABLE} where id = ?`;
const EXPIRE = `delete from ${TABLE} where at_ms < ${NOW_MS} - ${RETENTION_MS}
  and id not in (select id from ${TABLE} order by at_ms desc limit ${MARKERS_MIN})`;

/** The SQL that records a write of a handle without a fencing token, and with one. */
interface Records {
  readonly always: string;
  readonly unlessClaimed: string;
}

/** The row of a committed write, and the answer that has brought it. */
export interface MarkerRow {
  readonly changes: Value;
  readonly rowid: Value;
  readonly read: ResultSet<object>;
}

const tableCreations = sharedValue('marker-tables', () => new WeakMap<object, Promise<unknown>>());

/**
 * Called before a concurrent transaction. If its commit created the table, that change of the schema would make all
 * others conflict. After an error, as for a client that may only read, the table is left to the first recorded write.
 */
export function createMarkerTable(database: Transactional<object>): Promise<unknown> {
  const handle = databaseHandleOf(database);
  const creation =
    tableCreations.get(handle) ??
    handle
      .first('select 1 from sqlite_schema where name = ?', [TABLE])
      .then((found) => (found ? undefined : handle.execute(CREATE)))
      .catch(() => undefined);
  tableCreations.set(handle, creation);
  return creation;
}

/** What a client has for one database. */
interface Markers {
  /** Those that no write is using. */
  readonly idle: Marker[];
  /** Whether a write has been recorded, so that the table is known to exist. */
  hasTable: boolean;
  /** Whether a batch has deleted expired rows. If each new marker did so, a burst of writes would take quadratic time. */
  hasExpired: boolean;
}

const markersOf = perDatabase<Markers>('markers', () => ({
  idle: [],
  hasTable: false,
  hasExpired: false,
}));

/** The fencing token with which each database handle writes, if any. */
const tokens = sharedValue('fencing-tokens', () => new WeakMap<object, number>());

/** Makes the recorded writes of a new handle fail with LOCK_LOST once a greater token has claimed the database. */
export function writeWithToken(database: Transactional, token: number): void {
  tokens.set(databaseHandleOf(database), token);
}

/**
 * Like `writeWithToken`, and claims the database. `confirm` must throw unless the token is still valid. It runs under the
 * write lock, so a successor's claim comes later. Keeping the greater token instead would lock everybody out of a
 * database that was restored from another cluster.
 */
export async function claimWrites(
  database: Transactional,
  token: number,
  confirm: () => Promise<void>,
): Promise<void> {
  writeWithToken(database, token);
  // A child process must not need the write lock, which its parent may have.
  const own = await database.first(OWN_CLAIM, [token]).catch(() => undefined);
  if (own !== undefined) return;
  const options: BeginOptions = { isInternal: true };
  await repeating(database, isTransient, undefined, () =>
    database.transaction(async (transaction) => {
      await transaction.batch([CREATE, [CLAIM, [token]]]);
      await confirm();
    }, options),
  );
}

/**
 * A row in the database that records the number of its latest write, in that write's own commit. If the answer to a
 * write is lost, the row tells whether it was committed. A marker serves one write at a time, so a process has as many
 * rows as it has had concurrent writes.
 */
export class Marker {
  readonly #id: string;
  readonly #markers: Markers;
  #token: number | undefined;
  #number = 0;

  private constructor(id: string, markers: Markers) {
    this.#id = id;
    this.#markers = markers;
  }

  /** Runs one write with a marker of its own. */
  static async use<T>(
    database: Transactional<object>,
    write: (marker: Marker) => Promise<T>,
  ): Promise<T> {
    const handle = databaseHandleOf(database);
    const markers = markersOf(handle);
    const { random } = handle.context;
    const marker =
      markers.idle.pop() ??
      new Marker(`${randomId(random).toString(36)}-${randomId(random).toString(36)}`, markers);
    marker.advance(tokens.get(handle));
    try {
      return await write(marker);
    } finally {
      markers.idle.push(marker);
    }
  }

  /** Begins the next write. Not private, since an idle marker may come from another copy of the package. */
  advance(token: number | undefined): void {
    this.#token = token;
    this.#number++;
  }

  /** The statement that records the write: with its results if there is a `key` for them, and else with its counters. */
  #record(key?: Uint8Array, round?: bigint): BatchStatement & { readonly sql: string } {
    const { counters, results } = round === undefined ? RECORDS : RECORDS_IN_ROUND;
    const records = key === undefined ? counters : results;
    const args: Value[] = [this.#id, this.#number];
    if (this.#token !== undefined) args.push(this.#token);
    if (round !== undefined) args.push(round);
    if (key !== undefined) args.push(key);
    return { sql: this.#token === undefined ? records.always : records.unlessClaimed, args };
  }

  /** Returns the statements that follow the write in its batch, and the position of the record among them. */
  statementsFor(
    key?: Uint8Array,
    round?: bigint,
  ): { statements: BatchStatement[]; position: number } {
    const statements: BatchStatement[] = this.#markers.hasTable ? [] : [CREATE];
    const position = statements.push(this.#record(key, round)) - 1;
    if (!this.#markers.hasExpired) statements.push(EXPIRE);
    this.#markers.hasExpired = true;
    return { statements, position };
  }

  noteRecorded(): void {
    this.#markers.hasTable = true;
  }

  /**
   * Removes the stored results in the background, unless the next write has replaced them, since SQLite reads all of a
   * row that a search passes. Delete this in 0.11.0.
   */
  dropResults(database: Transactional<object>): void {
    void databaseHandleOf(database)
      .execute(DROP_RESULTS, [this.#id, this.#number])
      .catch(() => undefined);
  }

  /**
   * Records the write in its open transaction. Returns false if the transaction can commit only without a record, as
   * under a leader of the first release or on a full database. Throws if the transaction has ended.
   */
  async recordIn(transaction: Transaction<object>): Promise<boolean> {
    try {
      await transaction.execute(this.#record()).catch(async (error: unknown) => {
        if (!isMissingInternalTable(error)) throw error;
        await transaction.execute(CREATE);
        await transaction.execute(this.#record());
      });
    } catch (error) {
      if (transaction.closed) throw error;
      await this.#checkClaim(transaction);
      return false;
    }
    // A script does not show how many rows it has deleted, so concurrent transactions do not conflict over them.
    if (this.#number === 1) await transaction.executeMultiple(EXPIRE);
    return true;
  }

  async #checkClaim(transaction: Transaction<object>): Promise<void> {
    if (this.#token === undefined) return;
    if ((await transaction.first(LATER_CLAIM, [this.#token])) === undefined) return;
    await transaction.rollback();
    const text =
      'another instance has taken over this database, so this one can no longer write: restart it';
    throw new QuorateError('LOCK_LOST', text, { outcome: 'rolled-back' });
  }

  /**
   * Finds out what became of the write, which has failed with the unknown outcome `unknown`. If it has not been
   * committed, the same transaction cancels it, since it may still be on its way to the leader.
   *
   * Returns the marker's row if the write was committed. Otherwise throws an error with the outcome 'rolled-back',
   * or `unknown` itself if no leader answers within the database's `timeoutMs`.
   */
  async settle(database: Transactional<object>, unknown: QuorateError): Promise<MarkerRow> {
    writeOrderOf(database).interrupt();
    // A dedicated connection has ended with its leader. A session must learn how far the log has got.
    const place = 'inTransaction' in database ? databaseHandleOf(database) : database;
    const statements = [CREATE, [CANCEL, [this.#id, this.#number]], [READ, [this.#id]]] as const;
    const options = { rows: 'plain', integers: 'bigint' } as const;
    const [, , read] = await repeating(database, isTransient, undefined, () =>
      place.batch(statements, 'write', options),
    ).catch(() => Promise.reject(unknown));
    const [{ changes, last_rowid: rowid }] = read.rows;
    if (changes === null) throw withoutEffect(unknown);
    return { changes, rowid, read };
  }
}
