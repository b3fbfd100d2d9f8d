import type { Database, DatabaseConnection, ResultSet } from '../../../src/client/index.ts';
import { QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import { checkOutcomes, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError, outcomeOf, refuse } from './expected-errors.ts';
import {
  type Actor,
  CALL_MS,
  type Statements,
  type TransactionalWorkload,
  type Workload,
} from './workload.ts';

const TRANSACTIONS_MAX = 4;
const OPTIONS = { timeoutMs: CALL_MS };
/** Created on first use, since most runs leave this workload out. */
const TABLE = 'CREATE TABLE IF NOT EXISTS drafted (id INTEGER PRIMARY KEY, token UNIQUE, drawn)';
const COUNTING_TABLE = TABLE.replace('KEY', 'KEY AUTOINCREMENT');
const ADD = 'INSERT INTO drafted (token, drawn) VALUES (?, random() % 1000000) RETURNING drawn';
/** Too long for a fast path, so the draft is built again on a reader. */
const LARGE_BYTES = 70_000;
/** An abort comes within `CALL_MS`, halved up to this many times. */
const HALVINGS = 12;

/** What a transaction does besides its work. */
const HABITS = [
  'gives up',
  'is aborted',
  'fails a statement',
  'is large',
  'sleeps',
  'takes the lock',
  'reads its id',
  'undoes a row',
] as const;
type Habit = (typeof HABITS)[number] | 'plain';
const HABIT_SHARE = 0.6;
const GIVEN_UP = new Error('the application gives up');

/** One run of a transaction's code. */
interface Attempt {
  readonly token: number;
  readonly part: ReturnType<TransactionalWorkload['part']>;
  /** The result of adding its row, and the id if it was read before the commit. */
  added?: ResultSet;
  id?: ResultSet['lastInsertRowid'];
}

/**
 * Starts several concurrent transactions at once (M35), with and without retries, also on dedicated connections and in
 * SQL. Each adds a row with a generated id and a random value, and does the work of another workload, whose checker
 * judges it. Further workloads run in between.
 */
export class Concurrent implements Workload {
  readonly name = 'concurrent';
  readonly tables = '';
  readonly #parts: readonly TransactionalWorkload[];
  readonly #others: readonly Workload[];
  readonly #told = new Map<number, Outcome>();
  /** The id and the random value that each committed transaction was told, by its token. */
  readonly #shown = new Map<number, string>();
  #hasTable = false;
  #lastToken = 0;

  constructor(parts: readonly TransactionalWorkload[], others: readonly Workload[]) {
    this.#parts = parts;
    this.#others = others;
  }

  get acknowledged(): number {
    return this.#shown.size;
  }

  async step(actor: Actor): Promise<void> {
    const { random, database } = actor;
    if (!this.#hasTable) {
      const sql = random.float() < 0.5 ? TABLE : COUNTING_TABLE;
      const outcome = await database.execute(sql, [], OPTIONS).then(() => 'ok', outcomeOf);
      this.#hasTable ||= outcome === 'ok';
    } else if (random.float() < 0.6) {
      await this.#others[randomBelow(random, this.#others.length)].step(actor);
    } else {
      const other = this.#parts[randomBelow(random, this.#parts.length)];
      const length = 1 + randomBelow(random, TRANSACTIONS_MAX);
      const ends = await Promise.allSettled(
        Array.from({ length }, () => this.#transaction(actor, other)),
      );
      for (const end of ends) if (end.status === 'rejected') throw end.reason;
    }
  }

  async #transaction(actor: Actor, other: TransactionalWorkload): Promise<void> {
    const { random, database } = actor;
    const habit: Habit =
      random.float() < HABIT_SHARE ? HABITS[randomBelow(random, HABITS.length)] : 'plain';
    const way = random.float();
    const retries = way < 0.15 || random.float() < 0.5 ? 0 : 1 + randomBelow(random, 3);
    // Drawn beforehand, since a transaction may read a version as old as its BEGIN. Conflicts have retries of their own.
    const attempts = Array.from(
      { length: 2 * retries + 1 },
      (): Attempt => ({ token: ++this.#lastToken, part: other.part(actor) }),
    );
    const caller = new AbortController();
    if (habit === 'is aborted') {
      const abortMs = (random.float() * CALL_MS) / (1 << randomBelow(random, HALVINGS));
      void actor.pause(abortMs).then(() => caller.abort());
    }
    let begun = 0;
    let committing: Attempt | undefined;
    const run = async (transaction: Statements): Promise<void> => {
      const attempt = attempts[begun++];
      committing = undefined;
      await this.#work(transaction, attempt, habit, actor);
      committing = attempt;
    };
    const options = { ...OPTIONS, mode: 'concurrent', retries, signal: caller.signal } as const;
    let outcome: Outcome = 'failed';
    let connection: DatabaseConnection | undefined;
    try {
      if (way < 0.3) connection = await database.connection(OPTIONS);
      if (connection !== undefined && way < 0.15) await inSql(connection, run);
      else await (connection ?? database).transaction(run, options);
      outcome = 'ok';
    } catch (error) {
      outcome = claimOf(error, caller.signal);
    } finally {
      for (const each of attempts) this.#end(each, each === committing ? outcome : 'failed');
      await connection?.close();
    }
    if (outcome === 'ok' && committing !== undefined && random.float() < 0.5)
      await readBack(database, committing.token).catch(expectQuorateError);
  }

  async #work(
    transaction: Statements,
    attempt: Attempt,
    habit: Habit,
    actor: Actor,
  ): Promise<void> {
    const { token, part } = attempt;
    if (habit === 'undoes a row') {
      this.#told.set(-token, 'failed');
      await transaction.execute('SAVEPOINT attempt');
      await transaction.execute(ADD, [-token]);
      await transaction.execute('ROLLBACK TO attempt');
    }
    attempt.added = await transaction.execute(ADD, [token]);
    if (habit === 'reads its id') attempt.id = attempt.added.lastInsertRowid;
    if (habit === 'fails a statement') await addAgain(transaction, token);
    await part.run(transaction);
    if (habit === 'sleeps' || actor.random.float() < 0.2) await actor.pause();
    if (habit === 'takes the lock') await transaction.execute(TABLE);
    if (habit === 'is large')
      await transaction.execute('SELECT length(?)', [new Uint8Array(LARGE_BYTES)]);
    if (habit === 'gives up') throw GIVEN_UP;
  }

  /** A draft reads only committed rows, so its reads count also if it fails. */
  #end({ token, part, added, id }: Attempt, outcome: Outcome): void {
    this.#told.set(token, outcome);
    part.end(outcome, true);
    if (outcome === 'ok')
      this.#shown.set(token, `${id ?? added?.lastInsertRowid} ${added?.rows[0].drawn}`);
  }

  async check(database: Database): Promise<void> {
    if (!this.#hasTable) return;
    const rows = await database.query('SELECT id, token, drawn FROM drafted');
    const tokens = rows.map(({ token }) => Number(token));
    refuse(this.name, checkOutcomes(this.#told, tokens));
    for (const { id, token, drawn } of rows) {
      const stored = `${id} ${drawn}`;
      const shown = this.#shown.get(Number(token)) ?? stored;
      if (shown !== stored)
        throw new Violation('M35', `concurrent: ${token} has seen ${shown}, but stored ${stored}`);
    }
  }
}

/** After an error, closing the connection rolls the transaction back. */
async function inSql(
  connection: DatabaseConnection,
  run: (transaction: Statements) => Promise<void>,
): Promise<void> {
  await connection.execute('BEGIN CONCURRENT', [], OPTIONS);
  await run(connection);
  await connection.execute('COMMIT', [], OPTIONS);
}

/** A draft must see the commit that has just been acknowledged, although the replica in its process may not have it yet. */
async function readBack(database: Database, token: number): Promise<void> {
  const row = await database.transaction(
    (transaction) => transaction.first('SELECT 1 FROM drafted WHERE token = ?', [token]),
    { ...OPTIONS, mode: 'concurrent' },
  );
  if (row === undefined) throw new Violation('LIN', `concurrent: a draft lacks row ${token}`);
}

async function addAgain(transaction: Statements, token: number): Promise<void> {
  try {
    await transaction.execute(ADD, [token]);
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'SQLITE_CONSTRAINT') return;
    throw error;
  }
  throw new Violation('TX', `concurrent: row ${token} is added twice`);
}

/** An error that does not admit a possible commit counts as a denial. */
function claimOf(error: unknown, signal: AbortSignal): Outcome {
  if (error === GIVEN_UP) return 'failed';
  const isAbort = error instanceof QuorateError && error.code === 'ABORTED' && signal.aborted;
  const { outcome } = isAbort ? error : expectQuorateError(error);
  return outcome === 'unknown' ? 'unknown' : 'failed';
}
