import type { Database } from '../../../src/client/index.ts';
import {
  LIMITS,
  must,
  QuorateError,
  type Random,
  randomBelow,
  SeededRandom,
} from '../../../src/common/base/index.ts';
import { Aborts } from './aborts.ts';
import { Bank } from './bank.ts';
import { Cancellations } from './cancellations.ts';
import { Claims } from './claims.ts';
import { Concurrent } from './concurrent.ts';
import { Connections } from './connections.ts';
import { Coordination } from './coordination.ts';
import { Copies } from './copies.ts';
import { Counter } from './counter.ts';
import { Elements } from './elements.ts';
import { Foreign } from './foreign.ts';
import { Gauges } from './gauges.ts';
import { LargeValues } from './large-values.ts';
import { Ledger } from './ledger.ts';
import { Listeners } from './listeners.ts';
import { Lists } from './lists.ts';
import { Pipelines } from './pipelines.ts';
import { Registers } from './registers.ts';
import { Replacements } from './replacements.ts';
import { Rows } from './rows.ts';
import { SchemaUpgrades } from './schema-upgrades.ts';
import { Schemas } from './schemas.ts';
import { Sizes } from './sizes.ts';
import { InTwoDatabases } from './two-databases.ts';
import { Versions } from './versions.ts';
import type { Actor, Workload } from './workload.ts';
import { History } from './write-history.ts';

/** Runs all workloads at once, with shares that are drawn beforehand. */
export class Mix {
  readonly history = new History();
  readonly workloads: readonly Workload[];
  readonly #weights: readonly number[];
  readonly #total: number;
  readonly #drift: number;

  /**
   * `drift`: how much slower or faster than true time the clocks of servers may run. `only`: workloads that share the
   * time equally. `hasLargeValues`: that workload gets a share too.
   */
  constructor(random: Random, drift: number, only?: readonly string[], hasLargeValues = false) {
    const [lists, bank] = [new Lists(), new Bank()];
    const [rows, counter, schemas] = [new Rows(this.history), new Counter(), new Schemas()];
    const [foreign, ledger, gauges] = [new Foreign(), new Ledger(), new Gauges()];
    const replacements = new Replacements();
    const besideConcurrent = [
      rows,
      counter,
      schemas,
      foreign,
      ledger,
      gauges,
      replacements,
      lists,
      bank,
    ];
    const weighted: readonly (readonly [Workload, readonly number[]])[] = [
      [rows, [0.3, 0.5, 0.7]],
      [counter, [0, 0.1]],
      [new InTwoDatabases(bank, new Bank()), [0, 0.2]],
      [new InTwoDatabases(lists, new Lists()), [0, 0.2, 0.4]],
      [new InTwoDatabases(new Registers(), new Registers()), [0, 0.2, 0.4]],
      [new Versions(drift), [0, 0.2]],
      [new Claims(), [0, 0.1]],
      [schemas, [0, 0.05]],
      [new Sizes(), [0, 0.02]],
      [new InTwoDatabases(new Elements(), new Elements()), [0, 0, 0.2]],
      [foreign, [0, 0, 0.2]],
      // Never beside the other workloads, which know nothing of migrations and policies: profile `migrations`.
      [new SchemaUpgrades(), [0]],
      [new Connections(), [0, 0, 0.1]],
      [new Coordination(), [0, 0, 0.2]],
      [ledger, [0, 0.2, 0.5]],
      [new InTwoDatabases(gauges, new Gauges()), [0, 0.2]],
      // It writes to other databases, which the checks of the others know nothing of: profile `swarm`.
      [new Copies(), [0]],
      [new Pipelines([lists, bank]), [0, 0.1]],
      [new Aborts(), [0, 0, 0.2]],
      // It would cancel the statements of the others, which do not expect that: `--only cancellations`.
      [new Cancellations(), [0]],
      [new Listeners(), [0, 0.1]],
      // Only in the profiles `concurrent` and `swarm`.
      [new Concurrent([lists, bank], besideConcurrent), [0]],
      [replacements, [0]],
      [new LargeValues(), hasLargeValues ? [0.2, 0.4] : [0]],
    ];
    this.#drift = drift;
    this.workloads = weighted.map(([workload]) => workload);
    this.#weights = weighted.map(([{ name }, choices]) => {
      const weight = choices[randomBelow(random, choices.length)];
      return only === undefined ? weight : Number(only.includes(name));
    });
    this.#total = this.#weights.reduce((sum, weight) => sum + weight, 0);
  }

  /** Writes of all workloads that clients were told are committed. */
  get acknowledged(): number {
    return this.workloads.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  }

  /** Number of histories that a checker could not decide. */
  get undecided(): number {
    return this.workloads.reduce((sum, { undecided = 0 }) => sum + undecided, 0);
  }

  /** Runs one operation of one workload. Equal values of `choice`, below 1, choose the same workload. */
  step(actor: Actor, choice = actor.random.float()): Promise<void> {
    let draw = choice * this.#total;
    const chosen = this.#weights.findIndex((weight) => {
      draw -= weight;
      return draw < 0;
    });
    return this.#step(this.workloads[Math.max(0, chosen)], actor);
  }

  /** Runs one operation of the workload with this name. */
  stepOf(name: string, actor: Actor): Promise<void> {
    return this.#step(must(this.workloads.find((workload) => workload.name === name)), actor);
  }

  async #step(workload: Workload, actor: Actor): Promise<void> {
    const beganAt = actor.now();
    try {
      await workload.step(actor);
    } catch (error) {
      if (!this.#wasIdle(error, actor.now() - beganAt)) throw error;
    }
  }

  /**
   * A node that was frozen for longer than a transaction may be idle ends the transaction before it reads the waiting
   * statement. A transaction that has not lasted for so long cannot have been idle.
   */
  #wasIdle(error: unknown, lastedMs: number): boolean {
    if (!(error instanceof QuorateError) || error.code !== 'TRANSACTION_IDLE') return false;
    return (
      error.outcome === 'rolled-back' && lastedMs >= LIMITS.transactionIdleMs * (1 - this.#drift)
    );
  }

  /** Removes obstacles that would keep clients from the database. */
  async heal(database: Database): Promise<void> {
    for (const workload of this.workloads) await workload.heal?.(database);
  }

  /** Checks all histories. */
  async check(database: Database, now: () => number): Promise<void> {
    for (const workload of this.workloads) await workload.check(database, now);
  }
}

/** Names of all workloads. */
export const WORKLOAD_NAMES: readonly string[] = new Mix(new SeededRandom(0), 0).workloads.map(
  ({ name }) => name,
);

/** The tables of all workloads. May be repeated. */
export async function createTables(
  database: Database,
  workloads: readonly Workload[],
): Promise<void> {
  await database.executeMultiple(
    workloads
      .map(({ tables }) => tables)
      .join('\n')
      .trimEnd(),
  );
}
