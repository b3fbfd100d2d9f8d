import { randomUUID } from 'node:crypto';
import { mayWrite, type TransactionCheck, type WriteCheck } from '../../adapters/index.ts';
import type { Args, Database, Transaction } from '../../client/index.ts';
import { type Clock, QuorateError } from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { type Activity, IN_TURN, STARTED } from '../activity.ts';
import {
  historyReadBy,
  historyWrittenBy,
  isHarmlessTwice,
  mayBeOrdinaryTable,
  USER_VERSION,
} from './migration-history.ts';
import { addRecords, foreignRecords, keyOf, latestRecord } from './migration-records.ts';

/** Bounds the different statements that are remembered of one migration, and the different queries of histories. */
const STATEMENTS_MAX = 64;
/** How long after its first write another instance gets to record that write as a migration, in ms. */
const RECORDING_MS = 3_000;
/** A query of a history that does not compile has told the program that there is none. */
const COMPILING = 'EXPLAIN QUERY PLAN ';

/** What one transaction has written. */
interface Writes {
  /** The key of each statement that is not a write to a history, by its SQL. */
  readonly statements: Map<string, string>;
  readonly histories: Set<string>;
  /** For the keys of both, the latest record that the program can have known of when it wrote. */
  readonly since: Map<string, number>;
}

/** Rolls back a write that is run again after `waitMs`. */
class Postponed extends QuorateError {
  readonly waitMs: number;

  constructor(waitMs: number) {
    super('SQLITE_BUSY', 'another instance may be migrating', { outcome: 'rolled-back' });
    this.waitMs = waitMs;
  }
}

/** Keeps a thread that is still starting from repeating a migration that another has applied to a database. DESIGN.md has the rules. */
export class MigrationFence {
  readonly #clock: Clock;
  readonly #activity: Activity;
  readonly #author = randomUUID();
  /** The latest record before the program's first query of a history. */
  #firstRead = 0;
  /** For each query of a history, the latest record before its last run. */
  readonly #reads = new Map<string, { readonly history: string; readonly latest: number }>();
  /** The statements that were committed since this thread last changed a history, as in `Writes`. */
  readonly #statements = new Map<string, string>();
  /** The keys of the first statements that this thread has committed. Running one again is its routine. */
  readonly #routine = new Set<string>();
  #awaitsFirstWrite = false;
  /** The write that `run` is ready to run again. */
  #postponable: string | undefined;

  constructor(clock: Clock, activity: Activity) {
    this.#clock = clock;
    this.#activity = activity;
  }

  /** Runs a statement of the program. */
  async run<T>(
    database: Database,
    sql: string,
    inTransaction: boolean,
    execute: () => Promise<T>,
  ): Promise<T> {
    if (this.#activity.phase === STARTED) return await execute();
    const query = sql.startsWith(COMPILING) ? sql.slice(COMPILING.length) : sql;
    const history = this.#asHistory(historyReadBy(query));
    if (history !== undefined) this.#noteRead(query, history, await latestRecord(database));
    try {
      return await (inTransaction || !this.#awaitsFirstWrite
        ? execute()
        : this.#runPostponable(sql, execute));
    } finally {
      // The turn may have run out during the statement.
      if (inTransaction || mayWrite(sql)) this.#activity.noteWrite();
    }
  }

  async #runPostponable<T>(sql: string, execute: () => Promise<T>): Promise<T> {
    this.#postponable = sql;
    try {
      return await execute();
    } catch (error) {
      if (!(error instanceof Postponed)) throw error;
      await sleep(this.#clock, error.waitMs);
    } finally {
      this.#postponable = undefined;
    }
    return await execute();
  }

  /** A table with an ambiguous name is a history only if the program has read it in its turn. */
  #asHistory(name: string | undefined): string | undefined {
    if (name === undefined || !mayBeOrdinaryTable(name) || this.#activity.phase === IN_TURN)
      return name;
    return [...this.#reads.values()].some(({ history }) => history === name) ? name : undefined;
  }

  #noteRead(sql: string, history: string, latest: number): void {
    if (this.#reads.size === 0) {
      this.#firstRead = latest;
      this.#awaitsFirstWrite = true;
      this.#statements.clear();
    }
    if (this.#reads.size < STATEMENTS_MAX || this.#reads.has(sql))
      this.#reads.set(sql, { history, latest });
  }

  /** Returns the check for the writes through a handle of the database. */
  checkFor(database: Database): WriteCheck {
    return { selects: (sql) => this.#selects(sql), begin: () => this.#begin(database) };
  }

  #selects(sql: string): boolean {
    if (this.#activity.phase === STARTED) return false;
    const isNew =
      this.#reads.size > 0 && this.#statements.size < STATEMENTS_MAX && !this.#statements.has(sql);
    return isNew || this.#awaitsFirstWrite
      ? !isHarmlessTwice(sql)
      : this.#asHistory(historyWrittenBy(sql)) !== undefined;
  }

  #begin(database: Database): TransactionCheck {
    const writes: Writes = { statements: new Map(), histories: new Set(), since: new Map() };
    return {
      wrote: (sql, args, rowsAffected) => this.#noteWrite(writes, sql, args, rowsAffected),
      beforeCommit: (transaction) => this.#check(writes, transaction, database),
      committed: () => {
        this.#awaitsFirstWrite = false;
        for (const [sql, key] of writes.statements) {
          this.#statements.set(sql, key);
          if (this.#routine.size < STATEMENTS_MAX) this.#routine.add(key);
        }
        if (writes.histories.size > 0) this.#statements.clear();
      },
    };
  }

  #noteWrite(
    { statements, histories, since }: Writes,
    sql: string,
    args: Args | undefined,
    rowsAffected: number,
  ): void {
    const history = this.#asHistory(historyWrittenBy(sql));
    if (history === undefined && (statements.has(sql) || statements.size === STATEMENTS_MAX))
      return;
    const key = history ?? keyOf(sql, args);
    if (history === undefined) statements.set(sql, key);
    else if (rowsAffected > 0 || history === USER_VERSION) histories.add(history);
    const reads = [...this.#reads.values()].filter(
      (read) => history === undefined || read.history === history,
    );
    if (reads.length > 0 && !since.has(key) && !this.#routine.has(key))
      since.set(key, Math.min(...reads.map(({ latest }) => latest)));
  }

  async #check(
    { statements, histories, since }: Writes,
    transaction: Transaction<object>,
    database: Database,
  ): Promise<void> {
    if (since.size > 0 && (await foreignRecords(transaction, since, this.#author)).length > 0)
      throw outdated(database.name, histories.size > 0 && this.#statements.size > 0);
    if (histories.has(USER_VERSION) && !(await changesUserVersion(transaction, database)))
      histories.delete(USER_VERSION);
    // A statement that commits together with its history needs no record: the history's refuses a repetition.
    const keys = histories.size === 0 ? [] : [...histories, ...this.#statements.values()];
    const [first] = statements;
    if (this.#awaitsFirstWrite && first !== undefined) {
      const [sql, key] = first;
      keys.push(`first ${key}`);
      if (this.#postponable === sql) await this.#postponeIfRepeated(`first ${key}`, transaction);
    }
    await addRecords(transaction, keys, this.#author);
  }

  /** Two workers may begin with the same write, as two migrators do. So that alone is no reason to refuse it. */
  async #postponeIfRepeated(key: string, transaction: Transaction<object>): Promise<void> {
    const since = new Map([[key, this.#firstRead]]);
    const [same] = await foreignRecords(transaction, since, this.#author);
    if (same !== undefined && same.ageMs < RECORDING_MS)
      throw new Postponed(RECORDING_MS - Math.max(0, same.ageMs));
  }
}

/** Many programs set their version at every start. */
async function changesUserVersion(
  transaction: Transaction<object>,
  database: Database,
): Promise<boolean> {
  const query = `PRAGMA ${USER_VERSION}`;
  const own = await transaction.first<{ user_version: number }>(query);
  // If the leader is lost, the transaction's next statement says so.
  const committed = await database
    .first(query, [], { consistency: 'linearizable' })
    .catch(() => undefined);
  return own?.user_version !== committed?.user_version;
}

/** `isPartlyRun`: the program records a migration, and has already committed statements that may belong to it. */
function outdated(name: string, isPartlyRun: boolean): QuorateError {
  const advice = isPartlyRun
    ? '. If it has already run a part of that migration outside a transaction, check the data'
    : '';
  return new QuorateError(
    'LOCK_LOST',
    `another instance has migrated "${name}" since this one read the history of migrations, so this write would repeat a migration: restart this instance${advice}`,
    { outcome: 'rolled-back' },
  );
}
