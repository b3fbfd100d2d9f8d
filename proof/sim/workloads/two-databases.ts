import { type Database, databaseHandleOf } from '../../../src/client/index.ts';
import { expectQuorateError } from './expected-errors.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

const SECOND_SHARE = 0.25;

/** The handle of the second database, by that of the first. */
const secondHandles = new WeakMap<Database, Database>();

/**
 * Runs a workload twice, with separate histories: in the database of the run, and in a second one. Both share the log
 * and the threads of a node, so a slow statement in one holds up the other without holding its write lock.
 */
export class InTwoDatabases implements Workload {
  readonly name: string;
  readonly tables: string;
  readonly #first: Workload;
  readonly #second: Workload;
  #hasTables = false;

  constructor(first: Workload, second: Workload) {
    this.#first = first;
    this.#second = second;
    this.name = this.#first.name;
    this.tables = this.#first.tables;
  }

  get acknowledged(): number {
    return this.#first.acknowledged + this.#second.acknowledged;
  }

  get undecided(): number {
    return (this.#first.undecided ?? 0) + (this.#second.undecided ?? 0);
  }

  async step(actor: Actor): Promise<void> {
    if (actor.random.float() >= SECOND_SHARE) return this.#first.step(actor);
    const database = secondOf(actor.database);
    if (!this.#hasTables) return this.#createTables(database);
    const { number, random, isConcurrent } = actor;
    const now = (): number => actor.now();
    return this.#second.step({
      number,
      random,
      isConcurrent,
      database,
      now,
      pause: () => actor.pause(),
    });
  }

  async #createTables(database: Database): Promise<void> {
    try {
      await database.executeMultiple(this.tables, { timeoutMs: CALL_MS });
      this.#hasTables = true;
    } catch (error) {
      expectQuorateError(error);
    }
  }

  async check(database: Database, now: () => number): Promise<void> {
    await this.#first.check(database, now);
    if (this.#hasTables) await this.#second.check(secondOf(database), now);
  }
}

function secondOf(database: Database): Database {
  const second =
    secondHandles.get(database) ?? databaseHandleOf(database).observer(`second-${database.name}`);
  secondHandles.set(database, second);
  return second;
}
