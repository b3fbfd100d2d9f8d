import { randomUUID } from 'node:crypto';
import { mayWrite, type TransactionCheck, type WriteCheck } from '../../adapters/index.ts';
import type { Args, Database, Transaction } from '../../client/index.ts';
import { type Clock, QuorateError } from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { type Activity, MAY_SERVE, STARTED, WITH_LOCK } from '../activity.ts';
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
  /** Whether the commit ends a migration that another instance has applied too. */
  isRepeated?: boolean;
}

/** Rolls back a write that is run again after `waitMs`. */
class Postponed extends QuorateError {
  readonly waitMs: number;

  constructor(waitMs: number) {
    super('SQLITE_BUSY', 'another instance may be migrating', { outcome: 'rolled-back' });
    this.waitMs = waitMs;
  }
}

/**
 * Records the migrations that a thread applies to a database, and keeps the thread from repeating those of another while it is
 * still starting. DESIGN.md has the rules.
 */
export class MigrationGuard {
  readonly #clock: Clock;
  readonly #activity: Activity;
  readonly #warn: (message: string) => void;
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
  #hasWarned = false;
  /** The write that `run` is ready to run again. */
  #postponable: string | undefined;

  constructor(clock: Clock, activity: Activity, warn: (message: string) => void) {
    this.#clock = clock;
    this.#activity = activity;
    this.#warn = warn;
  }

  /** A statement of a program that may be serving requests is not held against it, unless it writes to a history. */
  get #checksStatements(): boolean {
    return this.#activity.phase < MAY_SERVE;
  }

  /** Runs a statement of the program. */
  async run<T>(
    database: Database,
    sql: string,
    inTransaction: boolean,
    execute: () => Promise<T>,
  ): Promise<T> {
    const query = sql.startsWith(COMPILING) ? sql.slice(COMPILING.length) : sql;
    const history = this.#asHistory(historyReadBy(query));
    if (history !== undefined) this.#noteRead(query, history, await latestRecord(database));
    try {
      return await (inTransaction || !this.#awaitsFirstWrite || !this.#checksStatements
        ? execute()
        : this.#runPostponable(sql, execute));
    } finally {
      // The startup lock may have expired during the statement.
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

  /** A table with an ambiguous name is a history only if the program has read it under the startup lock. */
  #asHistory(name: string | undefined): string | undefined {
    if (name === undefined || !mayBeOrdinaryTable(name) || this.#activity.phase === WITH_LOCK)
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
        if (writes.isRepeated !== true || this.#hasWarned) return;
        this.#hasWarned = true;
        this.#warn(repeated(database.name));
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
    if (history === undefined && !this.#checksStatements) return;
    const reads = [...this.#reads.values()].filter(
      (read) => history === undefined || read.history === history,
    );
    if (reads.length > 0 && !since.has(key) && !this.#routine.has(key))
      since.set(key, Math.min(...reads.map(({ latest }) => latest)));
  }

  async #check(
    writes: Writes,
    transaction: Transaction<object>,
    database: Database,
  ): Promise<void> {
    const { statements, histories, since } = writes;
    const foreign = since.size > 0 ? await foreignRecords(transaction, since, this.#author) : [];
    if (foreign.length > 0 && this.#activity.phase !== STARTED)
      throw outdated(database.name, histories.size > 0 && this.#statements.size > 0);
    if (histories.has(USER_VERSION)) {
      const increase = await increaseOfUserVersion(transaction, database);
      if (increase === 0) histories.delete(USER_VERSION);
      const isOutdated = increase <= 0 && foreign.some(({ key }) => key === USER_VERSION);
      writes.isRepeated = isOutdated && statements.size + this.#statements.size > 0;
    }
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

/** Returns by how much a transaction raises the version; NaN if that is unknown. Many programs set the same one at every start. */
async function increaseOfUserVersion(
  transaction: Transaction<object>,
  database: Database,
): Promise<number> {
  const query = `PRAGMA ${USER_VERSION}`;
  const own = await transaction.first<{ user_version: number }>(query);
  // If the leader is lost, the transaction's next statement says so.
  const committed = await database
    .first(query, [], { consistency: 'linearizable' })
    .catch(() => undefined);
  return Number(own?.user_version) - Number(committed?.user_version);
}

function repeated(name: string): string {
  return `this instance has written to "${name}" and set a user_version that another instance had reached since this one read it, so a migration may have run twice: check the data, and use QUORATE_STANDBY=1 to prevent that`;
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
