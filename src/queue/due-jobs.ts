import { type Call, type DatabaseHandle, isTransient } from '../client/index.ts';
import { pause } from '../common/base/index.ts';
import { NOW_MS } from '../common/sql/index.ts';
import { AT_LEADER, jobsIn, type Tables } from './tables.ts';

/** The longest wait for a delayed job before the leader's clock is read again, in case that clock has been changed. */
const CLOCK_POLL_MS = 60_000;
const RETRY_MS = 100;

/** For those of the queues ?1 that have waiting jobs: the ms until the first one is due. */
const WAITS = `
  select queue, ms from (
    select value as queue, iif(
      exists (select 1 from ${jobsIn('ready')} and queue = value), 0,
      (select min(due_ms) from ${jobsIn('delayed')} and queue = value) - ${NOW_MS}
    ) as ms from json_each(?)
  ) where ms is not null`;

interface Waits {
  readonly index: number;
  readonly msByQueue: ReadonlyMap<string, number>;
}

/** Lets workers wait for jobs without writing. A change of the database wakes them all together, so they share one query (STEADY). */
export class DueJobs {
  readonly #database: DatabaseHandle;
  readonly #tables: Tables;
  /** The query that has not been sent yet. */
  #next: { readonly queues: Set<string>; readonly waits: Promise<Waits> } | undefined;

  constructor(database: DatabaseHandle, tables: Tables) {
    this.#database = database;
    this.#tables = tables;
  }

  /** Resolves when a job of the queue is due. */
  async untilDue(queue: string, call: Call): Promise<void> {
    const { context, name } = this.#database;
    for (let seen = 0; ;) {
      try {
        const { index, msByQueue } = await call.race(this.#ask(queue));
        const ms = msByQueue.get(queue);
        if (ms !== undefined && ms <= 0) return;
        const limitMs = ms && Math.min(ms, CLOCK_POLL_MS);
        // The results of C dqlite have no index.
        seen = await context.logWatcher.after(index || seen, name, call, limitMs);
      } catch (error) {
        if (!isTransient(error)) throw error;
        await call.sleep(RETRY_MS);
      }
    }
  }

  #ask(queue: string): Promise<Waits> {
    if (this.#next === undefined) {
      const queues = new Set<string>();
      this.#next = { queues, waits: this.#read(queues) };
    }
    this.#next.queues.add(queue);
    return this.#next.waits;
  }

  async #read(queues: ReadonlySet<string>): Promise<Waits> {
    await pause(this.#database.context.clock, 0);
    this.#next = undefined;
    const { index, rows } = await this.#tables.use(() =>
      this.#database.execute(WAITS, [JSON.stringify([...queues])], AT_LEADER),
    );
    return { index, msByQueue: new Map(rows.map((row) => [String(row.queue), Number(row.ms)])) };
  }
}
