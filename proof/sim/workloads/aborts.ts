import type { CallOptions, Database } from '../../../src/client/index.ts';
import { QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import { checkOutcomes, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { isExpected, refuse } from './expected-errors.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

export const INSERT = 'INSERT INTO aborted VALUES (?)';
/** An abort comes within `CALL_MS`, halved up to this many times. */
const HALVINGS = 12;

type Write = (database: Database, id: number, options: CallOptions) => Promise<unknown>;

/** Ways to store the row `id`. Together they pass through the loops in which the client repeats a write. */
export const ABORTABLE_WRITES: Readonly<Record<string, Write>> = {
  'a statement': (database, id, options) => database.execute(INSERT, [id], options),
  'a script': (database, id, options) =>
    database.executeMultiple(`INSERT INTO aborted VALUES (${id}); SELECT 1`, options),
  'a transaction with retries': (database, id, options) =>
    database.transaction((tx) => tx.execute(INSERT, [id]), { ...options, retries: 2 }),
  'a statement with a key': (database, id, options) =>
    database.execute(INSERT, [id], { ...options, key: `aborted ${id}` }),
  'a statement with a key and rows': (database, id, options) =>
    database.execute(`${INSERT} RETURNING id`, [id], { ...options, key: `aborted ${id}` }),
};

/** Writes whose callers give up at any moment, also during a retry. The outcome must be true of all attempts (DEF). */
export class Aborts implements Workload {
  readonly name = 'aborts';
  readonly tables = 'CREATE TABLE IF NOT EXISTS aborted (id INTEGER);';
  readonly #told = new Map<number, Outcome>();
  #lastId = 0;

  get acknowledged(): number {
    return [...this.#told.values()].filter((outcome) => outcome === 'ok').length;
  }

  async step(actor: Actor): Promise<void> {
    const { random, database, pipelined = database } = actor;
    const writes = Object.values(ABORTABLE_WRITES);
    const write = writes[randomBelow(random, writes.length)];
    // All orders of magnitude are equally likely, since a hop takes microseconds and an election takes seconds.
    const abortMs = (random.float() * CALL_MS) / (1 << randomBelow(random, HALVINGS));
    const caller = new AbortController();
    void actor.pause(abortMs).then(() => caller.abort());
    await this.write(write, random.float() < 0.5 ? database : pipelined, caller.signal);
  }

  /** Stores a new row, and records what the caller was told. */
  async write(write: Write, database: Database, signal: AbortSignal): Promise<Outcome> {
    const id = ++this.#lastId;
    const outcome = await write(database, id, { signal, timeoutMs: CALL_MS }).then(
      (): Outcome => 'ok',
      (error: unknown) => claimOf(error, signal),
    );
    this.#told.set(id, outcome);
    return outcome;
  }

  async check(database: Database): Promise<void> {
    const rows = await database.query<{ id: number }>('SELECT id FROM aborted');
    const stored = rows.map(({ id }) => id);
    refuse(this.name, checkOutcomes(this.#told, stored));
  }
}

/** An error that does not admit a possible commit counts as a denial, even if it has no `outcome` at all. */
function claimOf(error: unknown, signal: AbortSignal): Outcome {
  if (!(error instanceof QuorateError)) throw error;
  const { code, outcome, retryable } = error;
  const isAbort = code === 'ABORTED' && signal.aborted;
  if (!isAbort && !isExpected(error)) throw error;
  if (outcome !== 'unknown') return 'failed';
  if (retryable) throw new Violation('DEF', `aborts: ${code} invites a retry of a write in doubt`);
  return 'unknown';
}
