import { type Database, databaseHandleOf } from '../../../src/client/index.ts';
import { randomBelow } from '../../../src/common/base/index.ts';
import { expectQuorateError, refuse } from './expected-errors.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

/** Few steps use each database, because a later change would hide that an earlier one was not reported. */
const STEPS_PER_DATABASE = 4;
const DATABASES_AT_ONCE = 3;
const DATABASES_MAX = 24;
const LISTENERS_PER_DATABASE = 3;
/** Time in ms that a listener has, once the cluster is healthy, to show the last change. */
const CATCH_UP_MS = 20_000;

const CREATE = 'CREATE TABLE IF NOT EXISTS note (n)';
const NOTES = 'SELECT count(*) AS n FROM note';
const OBJECTS = 'SELECT count(*) AS n FROM sqlite_schema';

interface Listener {
  readonly actor: Actor;
  readonly database: Database;
  readonly sql: string;
  shown: number;
}

/** Live queries on many small databases, which stay open through all faults. Each must end with the true result (TOLD). */
export class Listeners implements Workload {
  readonly name = 'listeners';
  readonly tables = '';
  acknowledged = 0;
  #steps = 0;
  readonly #created = new Set<string>();
  readonly #listeners: Listener[] = [];
  #failure: { readonly error: unknown } | undefined;

  async step(actor: Actor): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.error;
    const { random } = actor;
    const step = this.#steps++;
    const number = Math.floor(step / STEPS_PER_DATABASE) + randomBelow(random, DATABASES_AT_ONCE);
    // One digit or letter, since no name may be a prefix of another beside a C node.
    const name = `listened-${(number % DATABASES_MAX).toString(36)}`;
    const database = databaseHandleOf(actor.database).observer(name);
    const listeners = this.#listeners.filter((each) => each.database.name === name);
    const change =
      random.float() < 0.7 ? 'INSERT INTO note VALUES (1)' : `CREATE VIEW v${step} AS SELECT 1`;
    try {
      if (listeners.length < LISTENERS_PER_DATABASE) await this.#listen(actor, database);
      await database.batch([CREATE, change], 'write', { timeoutMs: CALL_MS });
      this.#created.add(name);
      this.acknowledged++;
    } catch (error) {
      expectQuorateError(error);
    }
  }

  async #listen(actor: Actor, database: Database): Promise<void> {
    const [sql, table] = this.#created.has(database.name)
      ? [NOTES, 'note']
      : [OBJECTS, 'sqlite_schema'];
    const results = database.live<{ n: number }>(sql, [], { tables: [table], timeoutMs: CALL_MS });
    const [{ n }] = (await results.next()).value;
    const listener = { actor, database, sql, shown: n };
    this.#listeners.push(listener);
    this.#follow(listener, results).catch((error: unknown) => {
      this.#failure ??= { error };
    });
  }

  async #follow(listener: Listener, results: AsyncIterable<{ n: number }[]>): Promise<void> {
    for await (const [{ n }] of results) {
      if (n <= listener.shown) {
        const detail = `${listener.database.name} shows ${n} after ${listener.shown}`;
        refuse(this.name, { name: 'change told twice', detail });
      }
      listener.shown = n;
    }
  }

  async check(healthy: Database, now: () => number): Promise<void> {
    const deadline = now() + CATCH_UP_MS;
    for (const listener of this.#listeners) {
      const { actor, database, sql } = listener;
      const [{ n }] = await databaseHandleOf(healthy).observer(database.name).query(sql);
      while (listener.shown !== n && now() < deadline) await actor.pause(100);
      if (this.#failure !== undefined) throw this.#failure.error;
      if (listener.shown !== n) {
        const detail = `${sql} in ${database.name} shows ${listener.shown} instead of ${n}`;
        refuse(this.name, { name: 'change left out', detail });
      }
      await database.close();
    }
  }
}
