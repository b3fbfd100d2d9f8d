import { type Database, databaseHandleOf } from '../../../src/client/index.ts';
import { QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import { checkOutcomes, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError, refuse } from './expected-errors.ts';
import { drawMode } from './ways-in.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

/** Pauses last up to this long, halved up to `HALVINGS` times. */
const PAUSE_MS = 1_500;
const HALVINGS = 10;
/** Created on first use, since most runs leave this workload out. */
const TABLE = 'CREATE TABLE IF NOT EXISTS cancelled (id INTEGER)';
const OPTIONS = { timeoutMs: CALL_MS };

/**
 * An operator cancels whatever holds or awaits the write lock. Each writer must be told the truth, a transaction must
 * stay whole, and a write whose cancellation was confirmed must not be stored (DEF).
 */
export class Cancellations implements Workload {
  readonly name = 'cancellations';
  readonly tables = '';
  #hasTable = false;
  readonly #told = new Map<number, Outcome>();
  readonly #cancelled = new Set<number>();
  #lastId = 0;

  /** Counts the confirmed cancellations, so that a run without any does not pass for a test of them. */
  get acknowledged(): number {
    return this.#cancelled.size;
  }

  async step(actor: Actor): Promise<void> {
    if (!this.#hasTable) {
      const outcome = await actor.database.execute(TABLE, [], OPTIONS).then(() => 'ok', claimOf);
      this.#hasTable ||= outcome === 'ok';
      return;
    }
    const writes = Array.from({ length: 1 + randomBelow(actor.random, 3) }, () =>
      this.#write(actor),
    );
    await Promise.all([...writes, this.#cancel(actor).catch(expectQuorateError)]);
  }

  /** Stores the rows `id` and `-id`. Its SQL has the id in a name too, since the list of activity drops values. */
  async #write(actor: Actor): Promise<void> {
    const { random, database, pipelined = database } = actor;
    const id = ++this.#lastId;
    const [first, second] = [id, -id].map(
      (value) => `INSERT INTO cancelled AS write${id} VALUES (${value})`,
    );
    const way = randomBelow(random, 4);
    const done =
      way === 0
        ? database.batch([first, second], 'write', OPTIONS)
        : (way === 1 ? database : pipelined).transaction(
            async (transaction) => {
              await transaction.execute(first);
              if (random.float() < 0.5) await pause(actor);
              // A savepoint moves the transaction to the SQL thread.
              if (random.float() < 0.2)
                await transaction.savepoint((inner) => inner.execute(second));
              else await transaction.execute(second);
              if (random.float() < 0.3) await pause(actor);
            },
            { ...OPTIONS, mode: drawMode(actor, undefined) },
          );
    this.#told.set(id, await done.then((): Outcome => 'ok', claimOf));
  }

  async #cancel(actor: Actor): Promise<void> {
    const cluster = databaseHandleOf(actor.database).context.cluster();
    await pause(actor);
    const { entries } = await cluster.activity(OPTIONS);
    if (entries.length === 0) return;
    const { id, sql } =
      entries[actor.random.float() < 0.6 ? 0 : randomBelow(actor.random, entries.length)];
    await pause(actor);
    const write = /write(\d+)/.exec(sql);
    if ((await cluster.cancel(id, OPTIONS)) && write !== null)
      this.#cancelled.add(Number(write[1]));
  }

  async check(database: Database): Promise<void> {
    if (!this.#hasTable) return;
    const stored = (await database.query<{ id: number }>('SELECT id FROM cancelled')).map(
      ({ id }) => id,
    );
    refuse(
      this.name,
      checkOutcomes(
        this.#told,
        stored.filter((id) => id > 0),
      ),
    );
    const all = new Set(stored);
    for (const id of stored) {
      if (!all.has(-id)) throw new Violation('DEF', `cancellations: half of write ${id} is stored`);
      if (this.#cancelled.has(id))
        throw new Violation('DEF', `cancellations: cancelled write ${id} is stored`);
    }
  }
}

function pause(actor: Actor): Promise<void> {
  const { random } = actor;
  return actor.pause((random.float() * PAUSE_MS) / (1 << randomBelow(random, HALVINGS)));
}

function claimOf(error: unknown): Outcome {
  const isEnded =
    error instanceof QuorateError &&
    (error.code === 'SQLITE_INTERRUPT' || error.code === 'TRANSACTION_IDLE');
  const { outcome } = isEnded ? error : expectQuorateError(error);
  return outcome === 'unknown' ? 'unknown' : 'failed';
}
