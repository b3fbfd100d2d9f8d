import { type Database, schemaAccess } from '../../../src/client/index.ts';
import { type Random, randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { Engine, InternalSql } from '../../../src/core/engine/index.ts';
import { PageStore, SlotArena, sizeAfterUpdate } from '../../../src/core/pages/index.ts';
import { Violation } from '../invariants/violation.ts';
import { around } from '../profile/fault-plan.ts';
import type { SimulatedProcess } from '../world/process.ts';
import { DATABASE, type World } from '../world/world.ts';

/**
 * - 'dry run': a reader has been asked for it.
 * - 'created': the shadow is committed, and has no row.
 * - 'copying', 'comparing': the leader has asked for another batch, or for a query on a reader.
 * - 'ready': the copy is recorded as complete and compared.
 * - 'switching': the leader has run the switch, which is not committed yet.
 * - 'freeing': the migration is committed, and old rows are left.
 */
const PHASES = [
  'dry run',
  'created',
  'copying',
  'comparing',
  'ready',
  'switching',
  'freeing',
] as const;
export type Phase = (typeof PHASES)[number];

/** Share of the phases that get a second kill, up to `EVENTS_MAX` events after the leader is back in that phase. */
const AGAIN_SHARE = 0.25;
const EVENTS_MAX = 60;
const SHADOWS =
  "select name from sqlite_schema where type = 'table' and name glob '__quorate_online_*'";

/** What the committed entries have made of the database. */
interface Committed {
  readonly isApplied: boolean;
  readonly hasShadow: boolean;
  readonly hasCopiedRows: boolean;
  readonly isReady: boolean;
}

/** Kills the leader in each phase of an online migration. It follows the log on a replica of its own. */
export class PhaseKiller {
  kills = 0;
  /** When an instance was last told to go on copying or comparing. */
  batchAt = Number.NEGATIVE_INFINITY;
  readonly #world: World;
  readonly #random: Random;
  readonly #store = new PageStore(new SlotArena());
  readonly #sql: InternalSql;
  readonly #migration: string;
  #committed: Committed = {
    isApplied: false,
    hasShadow: false,
    hasCopiedRows: false,
    isReady: false,
  };
  /** What the last answer to the migrating instance has asked for. */
  #told: Phase | undefined;
  #dryRunAt: SimulatedProcess | undefined;
  readonly #hit = new Set<Phase>();
  /** For each phase, the number of its events after which the next kill comes. */
  readonly #due = new Map<Phase, number>();

  constructor(world: World, module: WebAssembly.Module, migration: string) {
    this.#world = world;
    this.#migration = migration;
    this.#random = world.stream('kills in phases');
    const engine = new Engine(module, { clock: { wallMs: () => 0 }, random: new SeededRandom(1) });
    this.#sql = new InternalSql(engine.open(this.#store, { readOnly: true }));
    world.invariants.onCommand = (index, command) => {
      if (command.database !== DATABASE) return;
      const { schema, pages } = this.#store.published;
      this.#store.apply(command, sizeAfterUpdate(command, pages).pages, index);
      if (this.#due.size === 0) return;
      this.#look();
      if (this.#store.published.schema !== schema) this.#checkIntegrity();
    };
    world.afterEvent = () => this.#strike();
  }

  /** Whether the migration is committed, and nothing of it is left. */
  get isOver(): boolean {
    return this.#committed.isApplied && !this.#committed.hasShadow;
  }

  hasHit(phase: Phase): boolean {
    return this.#hit.has(phase);
  }

  /** Call this before the first instance with the migration starts. */
  begin(): void {
    for (const phase of PHASES) this.#due.set(phase, 0);
    for (const member of this.#world.fleet.processes) {
      member.onDryRun = () => {
        this.#dryRunAt = member;
      };
    }
  }

  /** Throws Violation unless a leader was killed in every phase. A copy is 'ready' only if something keeps it waiting. */
  end(): void {
    const missed = PHASES.filter((phase) => phase !== 'ready' && !this.#hit.has(phase));
    if (missed.length > 0) {
      throw new Violation('ONLINE', `${this.#migration} had no kill in: ${missed.join(', ')}`);
    }
    this.#due.clear();
  }

  /** Observes the answers to an instance's migrations. */
  watch(database: Database): void {
    const access = schemaAccess(database);
    const send = access.schemaRequest.bind(access);
    access.schemaRequest = async (json, options) => {
      const answer = await send(json, options);
      const { complete, compare, isReady } = JSON.parse(answer);
      if (complete === false && !isReady) {
        this.#told = compare ? 'comparing' : 'copying';
        this.batchAt = this.#world.scheduler.now();
      }
      return answer;
    };
  }

  #look(): void {
    const sql = this.#sql;
    const shadows = sql.texts(SHADOWS).flat();
    this.#committed = {
      isApplied: sql.has`select 1 from __quorate_schema_history where name = ${this.#migration}`,
      hasShadow: shadows.length > 0,
      isReady: sql.has`select 1 from __quorate_schema_job where x ->> '$.online.isReady'`,
      hasCopiedRows: shadows.some((name) => sql.has(`select 1 from ${name} limit 1`)),
    };
  }

  #checkIntegrity(): void {
    const [[verdict]] = this.#sql.texts('pragma integrity_check');
    if (verdict === 'ok') return;
    throw new Violation('MI17', `entry ${this.#store.published.index} has caused: ${verdict}`);
  }

  #phase(leaders: readonly SimulatedProcess[]): Phase | undefined {
    const { isApplied, hasShadow, hasCopiedRows, isReady } = this.#committed;
    if (isApplied) return hasShadow ? 'freeing' : undefined;
    if (!hasShadow) return this.#dryRunAt && 'dry run';
    if (!hasCopiedRows) return 'created';
    const changesSchema = leaders.some(({ threads }) => {
      const store = threads?.machine.directory.find(DATABASE);
      return store !== undefined && store.head.schema !== store.published.schema;
    });
    if (changesSchema) return 'switching';
    return isReady ? 'ready' : this.#told;
  }

  #strike(): void {
    const world = this.#world;
    const leaders = world.fleet.processes.filter(({ node }) => node?.isLeader() === true);
    const phase = this.#phase(leaders);
    const victims = phase === 'dry run' ? [this.#dryRunAt ?? []].flat() : leaders;
    this.#dryRunAt = undefined;
    const due = phase && this.#due.get(phase);
    if (phase === undefined || due === undefined || victims.length === 0) return;
    this.#due.set(phase, due - 1);
    if (due !== 0) return;
    const random = this.#random;
    if (!this.#hit.has(phase) && random.float() < AGAIN_SHARE) {
      this.#due.set(phase, randomBelow(random, EVENTS_MAX));
    }
    this.#hit.add(phase);
    this.#told = undefined;
    for (const victim of victims) {
      this.kills++;
      world.say(`${this.#migration}: ${victim.address} is killed in the phase ${phase}`);
      victim.stop(random.float() < 0.5);
      world.scheduler.after(around(random, world.profile.downMs), () => {
        if (!victim.running) void victim.start('resume');
      });
    }
  }
}
