import type { Database, Transaction } from '../../../src/client/index.ts';
import { QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import { checkOutcomes, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { outcomeOf, refuse } from './expected-errors.ts';
import { type Actor, CALL_MS, type TransactionalWorkload, type Workload } from './workload.ts';

const TRANSACTIONS_MAX = 8;
/** Too long for the application's thread, so the transaction moves to the SQL thread. */
const LARGE_BYTES = 70_000;
const COUNTERS = 'SELECT last_insert_rowid() + changes() + total_changes() AS sum';

/** What a transaction does besides its work. Most are plain, so that pipelines grow long. */
const HABITS = [
  'rolls back',
  'is closed',
  'fails a statement',
  'is large',
  'sleeps',
  'aborts its commit',
  'grows',
] as const;
type Habit = (typeof HABITS)[number] | 'plain';
const HABIT_SHARE = 0.3;
/** The share of transactions that add their row inside a savepoint, after an attempt that they roll back (M34). */
const SAVEPOINT_SHARE = 0.3;
/** More than a small entry holds, so that the transaction is sent in parts. */
const GROWN_BYTES = 40_000;
/** Every third row is also in a full-text index. */
const TABLES = `
  CREATE TABLE IF NOT EXISTS piped (id INTEGER PRIMARY KEY, filler BLOB);
  CREATE VIRTUAL TABLE IF NOT EXISTS piped_word USING fts5 (body);`;
const isIndexed = (id: number): boolean => id % 3 === 0;

/**
 * Starts several pipelined transactions at once (M30). Each adds a row of its own, and does the work of another
 * workload, whose checker judges it together with that workload's ordinary reads and writes.
 */
export class Pipelines implements Workload {
  readonly name = 'pipelines';
  readonly tables = TABLES;
  readonly #others: readonly TransactionalWorkload[];
  readonly #told = new Map<number, Outcome>();
  #lastId = 0;

  constructor(others: readonly TransactionalWorkload[]) {
    this.#others = others;
  }

  get acknowledged(): number {
    return [...this.#told.values()].filter((outcome) => outcome === 'ok').length;
  }

  async step(actor: Actor): Promise<void> {
    const { random, pipelined = actor.database } = actor;
    const other = this.#others[randomBelow(random, this.#others.length)];
    if (random.float() < 0.4) return other.step(actor);
    const count = 1 + randomBelow(random, TRANSACTIONS_MAX);
    await Promise.all(
      Array.from({ length: count }, () => this.#transaction(actor, pipelined, other)),
    );
  }

  async #transaction(
    actor: Actor,
    database: Database,
    other: TransactionalWorkload,
  ): Promise<void> {
    const { random } = actor;
    const habit: Habit =
      random.float() < HABIT_SHARE ? HABITS[randomBelow(random, HABITS.length)] : 'plain';
    const id = ++this.#lastId;
    const part = other.part(actor);
    const abort = new AbortController();
    let committing = false;
    let outcome: Outcome = 'failed';
    let isConfirmed = false;
    try {
      const transaction = await database.transaction('write', {
        timeoutMs: CALL_MS,
        signal: abort.signal,
      });
      try {
        await checkCounters(transaction, id);
        const add = (row: number): Promise<void> => this.#addRow(transaction, row, habit, actor);
        if (random.float() < SAVEPOINT_SHARE) {
          await transaction.execute('SAVEPOINT whole');
          await part.run(transaction);
          await transaction.execute('SAVEPOINT attempt');
          this.#told.set(-id, 'failed');
          await add(-id);
          await transaction.execute('ROLLBACK TO attempt');
          await add(id);
          if (random.float() < 0.5) await transaction.execute('RELEASE whole');
        } else {
          await add(id);
          await part.run(transaction);
        }
        if (habit === 'rolls back') await transaction.rollback();
        else if (habit !== 'is closed') {
          committing = true;
          const committed = transaction.commit();
          if (habit === 'aborts its commit') abort.abort();
          await committed;
          outcome = 'ok';
        }
        isConfirmed = habit !== 'is closed';
      } finally {
        transaction.close();
      }
    } catch (error) {
      outcome = abort.signal.aborted ? outcomeOfAbort(error) : outcomeOf(error, committing);
    }
    this.#told.set(id, outcome);
    part.end(outcome, isConfirmed);
  }

  async #addRow(transaction: Transaction, id: number, habit: Habit, actor: Actor): Promise<void> {
    if (isIndexed(id)) {
      await transaction.execute("INSERT INTO piped_word (rowid, body) VALUES (?, 'piped')", [id]);
    }
    const filler = habit === 'is large' ? new Uint8Array(LARGE_BYTES) : null;
    await transaction.execute('INSERT INTO piped VALUES (?, substr(?, 1, 100))', [id, filler]);
    if (habit === 'grows') {
      await transaction.execute('UPDATE piped SET filler = zeroblob(?) WHERE id = ?', [
        GROWN_BYTES,
        id,
      ]);
    }
    if (habit === 'sleeps') await actor.pause();
    if (habit !== 'fails a statement') return;
    const failure = await transaction
      .execute('INSERT INTO piped VALUES (?, NULL)', [id])
      .catch((error: unknown) => error);
    if (failure instanceof QuorateError && failure.code === 'SQLITE_CONSTRAINT') return;
    throw failure instanceof Error
      ? failure
      : new Violation('TX', `pipelines: row ${id} is added twice`);
  }

  async check(database: Database): Promise<void> {
    const results = await database.batch(
      ['SELECT id FROM piped ORDER BY 1', "SELECT rowid FROM piped_word('piped') ORDER BY 1"],
      'read',
    );
    const [ids, found] = results.map(({ rows }) => rows.map((row) => Number(row[0])));
    refuse(this.name, checkOutcomes(this.#told, ids));
    const expected = ids.filter(isIndexed);
    if (found.join() === expected.join()) return;
    throw new Violation('TX', `pipelines: the full-text index has ${found}, not ${expected}`);
  }
}

async function checkCounters(transaction: Transaction, id: number): Promise<void> {
  if ((await transaction.first(COUNTERS))?.sum === 0) return;
  throw new Violation('M11', `pipelines: transaction ${id} begins with the counters of another`);
}

function outcomeOfAbort(error: unknown): Outcome {
  if (!(error instanceof QuorateError) || error.code !== 'ABORTED') return outcomeOf(error);
  return error.outcome === 'rolled-back' ? 'failed' : 'unknown';
}
