import { randomUUID } from 'node:crypto';
import type { Database } from '../../client/index.ts';
import { must, type Value } from '../../common/base/index.ts';
import type { IteratedQuery } from './iterated-query.ts';

interface Iteration {
  readonly query: IteratedQuery;
  readonly database: Database;
  /** Ends the calls on the database if `wait` takes long while there is no leader. */
  readonly watched: <T>(wait: () => Promise<T>) => Promise<T>;
}

/** The queries that iterators have not finished, by name. Like rows in memory, they outlast their connection. */
class Iterations {
  readonly #open = new Map<string, Iteration>();
  /** Those whose query may still be running. Iterators that a program has dropped stay open for much longer. */
  readonly #running = new Set<Iteration>();

  add(iteration: Iteration): string {
    const name = randomUUID();
    this.#open.set(name, iteration);
    if (iteration.query.isRunning) this.#running.add(iteration);
    return name;
  }

  /** Returns undefined, and drops the query, after the last batch. */
  async next(name: string): Promise<Value[][] | undefined> {
    const { query, watched } = must(this.#open.get(name));
    const rows = await (query.isRunning ? watched(() => query.next()) : query.next());
    if (rows === undefined) this.drop(name);
    return rows;
  }

  /** Lets the queries on a database run to their ends. Returns undefined if none is running. */
  finishOn(database: Database): Promise<unknown> | undefined {
    const ends: Promise<void>[] = [];
    for (const iteration of this.#running) {
      const { query, watched } = iteration;
      if (!query.isRunning) this.#running.delete(iteration);
      else if (iteration.database === database) ends.push(watched(() => query.runToEnd()));
    }
    return ends.length === 0 ? undefined : Promise.all(ends);
  }

  drop(name: string): void {
    const iteration = this.#open.get(name);
    if (iteration === undefined) return;
    this.#open.delete(name);
    this.#running.delete(iteration);
    iteration.query.close();
  }
}

export const iterations = new Iterations();
