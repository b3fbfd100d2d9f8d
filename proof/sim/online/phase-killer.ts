import { type Database, schemaAccess } from '../../../src/client/index.ts';
import { type Random, randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { Engine, InternalSql } from '../../../src/core/engine/index.ts';
import { PageStore, SlotArena, sizeAfterUpdate } from '../../../src/core/pages/index.ts';
import { Violation } from '../invariants/violation.ts';
import { around } from '../profile/fault-plan.ts';
import type { SimulatedProcess } from '../world/process.ts';
import { DATABASE, type World } from '../world/world.ts';

const FILL_PHASES = ['filling', 'handing over', 'catching up'] as const;

/**
 * - 'dry run': a reader has been asked for it.
 * - 'created': the shadow is committed, and has no row.
 * - 'copying', 'comparing': the leader has asked for another batch, or for a query on a reader.
 * - 'filling': an index has some of its keys, in the table in which it is filled.
 * - 'handing over': the leader has given that table's b-tree to the shadow, which is not committed yet.
 * - 'catching up': that is committed, and the leader has asked for another batch.
 * - 'ready': the copy is recorded as complete and compared.
 * - 'switching': the leader has run the switch, which is not committed yet.
 * - 'freeing': the migration is committed, and old rows are left.
 */
const PHASES = [
  'dry run',
  'created',
  'copying',
  'comparing',
  ...FILL_PHASES,
  'ready',
  'switching',
  'freeing',
] as const;
export type Phase = (typeof PHASES)[number];

/** Share of the phases that get a second kill, up to `EVENTS_MAX` events after the leader is back in that phase. */
const AGAIN_SHARE = 0.25;
const EVENTS_MAX = 60;
const SHADOWS =
  "select name from sqlite_schema where type = 'table' and name glob '__quorate_online*'";
const KEYS = '__quorate_onlinekeys';

/** What the committed entries have made of the database. */
interface Committed {
  readonly isApplied: boolean;
  readonly hasShadow: boolean;
  readonly hasCopiedRows: boolean;
  readonly hasKeys: boolean;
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
    hasKeys: false,
    isReady: false,
  };
  /** Whether an index was filled in key order. */
  #hasFilled = false;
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
    const optional: readonly Phase[] = ['ready', ...(this.#hasFilled ? [] : FILL_PHASES)];
    const missed = PHASES.filter((phase) => !optional.includes(phase) && !this.#hit.has(phase));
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
    const withRows = shadows.filter((name) => sql.has(`select 1 from ${name} limit 1`));
    this.#committed = {
      isApplied: sql.has`select 1 from __quorate_schema_history where name = ${this.#migration}`,
      hasShadow: shadows.length > 0,
      isReady: sql.has`select 1 from __quorate_schema_job where x ->> '$.online.isReady'`,
      hasCopiedRows: withRows.length > 0,
      hasKeys: withRows.some((name) => name.startsWith(KEYS)),
    };
    this.#hasFilled ||= this.#committed.hasKeys;
  }

  #checkIntegrity(): void {
    const [[verdict]] = this.#sql.texts('pragma integrity_check');
    if (verdict === 'ok') return;
    throw new Violation('MI17', `entry ${this.#store.published.index} has caused: ${verdict}`);
  }

  #phase(leaders: readonly SimulatedProcess[]): Phase | undefined {
    const { isApplied, hasShadow, hasCopiedRows, hasKeys, isReady } = this.#committed;
    if (isApplied) return hasShadow ? 'freeing' : undefined;
    if (!hasShadow) return this.#dryRunAt && 'dry run';
    if (!hasCopiedRows) return 'created';
    const changesSchema = leaders.some(({ threads }) => {
      const store = threads?.machine.directory.find(DATABASE);
      // A leader may learn later than the log that its last change of the schema is committed.
      const { schema } = this.#store.published;
      return store?.published.schema === schema && store.head.schema !== schema;
    });
    if (hasKeys) return changesSchema ? 'handing over' : 'filling';
    if (changesSchema) return 'switching';
    if (isReady) return 'ready';
    return this.#hasFilled && this.#told === 'copying' ? 'catching up' : this.#told;
  }

  #strike(): void {
    const world = this.#world;
    // Replicas come and go by faults of their own, so a dry run on one of them loses its leader instead.
    for (const replica of world.replicas.fleet.processes) {
      replica.onDryRun ??= () => {
        this.#dryRunAt = world.fleet.leader;
      };
    }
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
