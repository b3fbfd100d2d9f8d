import type { Database } from '../../../src/client/index.ts';
import { must, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { checkOutcomes, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { pick } from '../online/plan.ts';
import type { Feature, Swarm } from '../profile/swarm.ts';
import { refuse } from '../workloads/expected-errors.ts';
import type { Actor } from '../workloads/workload.ts';
import type { World } from '../world/world.ts';
import { Instance, SHOP, SHOP_AND_TENANTS } from './instance.ts';
import { FIND_INDEX, FIRST_RELEASE, type Release, secondRelease } from './releases.ts';
import { auditOf, checkAudit, Visit } from './visit.ts';

const TENANTS = ['shop-1', 'shop-2'];
const INSTANCES = 3;
const VISITS_AT_ONCE = 5;
/** Share of the steps that go to the workloads of other profiles, if the seed has drawn any. */
const MIX_SHARE = 0.4;
const POLL_MS = 50;

/** A shop with several instances, which uses the features that the seed has drawn, and gets a new release meanwhile. */
export class SwarmRun {
  readonly #world: World;
  readonly #swarm: Swarm;
  readonly #random: Random;
  readonly #areFaultsOver: () => boolean;
  readonly #second: Release;
  /** For each database, what clients were told of its sales. */
  readonly #told: ReadonlyMap<string, Map<number, Outcome>>;
  /** The instances that get visits. */
  readonly #serving: Instance[] = [];
  #token: string | undefined;
  #deployed: Promise<unknown> | undefined;
  #starts = 0;

  constructor(world: World, swarm: Swarm, areFaultsOver: () => boolean) {
    this.#world = world;
    this.#swarm = swarm;
    this.#areFaultsOver = areFaultsOver;
    this.#random = world.stream('shop');
    this.#second = secondRelease(swarm.features);
    const names = this.#has('tenants') ? TENANTS : [SHOP];
    this.#told = new Map(names.map((name) => [name, new Map()]));
  }

  get acknowledged(): number {
    const outcomes = [...this.#told.values()].flatMap((told) => [...told.values()]);
    return outcomes.filter((outcome) => outcome === 'ok').length + this.#world.mix.acknowledged;
  }

  #has(feature: Feature): boolean {
    return this.#swarm.features.includes(feature);
  }

  /** Starts the instances of the first release. */
  async prepare(): Promise<void> {
    if (this.#has('tokens')) {
      const { tokens } = this.#world.admin.cluster;
      const rights = { databases: SHOP_AND_TENANTS };
      let attempts = 0;
      this.#token = await this.#world.persist(() => tokens.add(`shop ${++attempts}`, rights));
    }
    while (this.#serving.length < INSTANCES) {
      const instance = this.#start(FIRST_RELEASE);
      await instance.schema.ready();
      this.#serving.push(instance);
    }
    if (this.#has('tenants')) for (const name of TENANTS) await this.#serving[0].createTenant(name);
  }

  /** Replaces all instances but the first with the second release, at any times within `durationMs`. */
  deploy(durationMs: number): void {
    if (!this.#has('renames') && !this.#has('online')) return;
    const beginMs = this.#random.float() * durationMs * 0.7;
    const replacements = this.#serving.slice(1).map(async (old) => {
      await this.#world.sleep(beginMs + this.#random.float() ** 4 * (durationMs - beginMs));
      await this.#replace(old);
    });
    this.#deployed = Promise.all(replacements).catch((error: unknown) => this.#world.fail(error));
  }

  async #replace(old: Instance): Promise<void> {
    const next = this.#start(this.#second);
    await next.schema.ready();
    this.#serving[this.#serving.indexOf(old)] = next;
    if (this.#has('faults') && this.#random.float() < 0.5) return old.crash();
    while (old.visits > 0) await this.#world.sleep(POLL_MS);
    await old.stop();
  }

  /** An instance runs in the process of a node, or on a host of its own, where it may have a token. */
  #start(release: Release): Instance {
    const world = this.#world;
    const id = `instance-${++this.#starts}`;
    const place = randomBelow(this.#random, 3);
    const client =
      world.onReplica(id, this.#areFaultsOver) ??
      (place === 0
        ? world.program(id, this.#areFaultsOver)
        : world.client(id, { token: place === 1 ? this.#token : undefined }));
    return new Instance(world, id, client, release, this.#has('tenants'));
  }

  async step(actor: Actor): Promise<void> {
    const { random } = actor;
    const { mix, profile } = this.#world;
    if (profile.only !== undefined) return mix.step(actor);
    if (this.#swarm.workloads.length > 0 && random.float() < MIX_SHARE) return mix.step(actor);
    const length = 1 + randomBelow(random, VISITS_AT_ONCE);
    const instance = pick(random, this.#serving);
    await Promise.all(Array.from({ length }, () => this.#visit(actor, instance)));
  }

  async #visit(actor: Actor, instance: Instance): Promise<void> {
    const [name, told] = pick(actor.random, [...this.#told]);
    instance.visits++;
    await new Visit({ features: this.#swarm.features, told }, actor, instance, name).run();
    instance.visits--;
  }

  /** Resolves when the migrations are applied. Call it when the faults have ended. */
  async finish(): Promise<void> {
    await this.#deployed;
  }

  /** Each release must find exactly the sales that were confirmed, in intact databases with all migrations. */
  async check(database: Database, now: () => number): Promise<void> {
    const world = this.#world;
    await world.mix.check(database, now);
    for (const [name, told] of this.#told) {
      for (const instance of this.#serving) {
        const { sales, mark } = instance.release;
        const queries = [
          auditOf(instance.release),
          `SELECT ${mark} FROM ${sales} WHERE ${mark} > 0`,
        ];
        const [audit, marks] = await world.persist(() =>
          instance.database(name).batch(queries, 'read'),
        );
        checkAudit(audit.rows);
        const stored = marks.rows.map((row) => Number(row[0]));
        refuse(name, checkOutcomes(told, stored));
      }
      await this.#checkIntegrity(must(this.#serving.at(-1)).database(name));
    }
    await Promise.all(this.#serving.map((instance) => instance.stop()));
  }

  async #checkIntegrity(database: Database): Promise<void> {
    const [[verdict]] = await this.#world.persist(() => database.query('PRAGMA integrity_check'));
    if (verdict !== 'ok') throw new Violation('MI17', `${database.name}: ${verdict}`);
    if (!this.#has('online')) return;
    const index = await this.#world.persist(() => database.first(FIND_INDEX));
    if (index === undefined) throw new Violation('ML1', `${database.name} lacks its new index`);
  }
}
