import type { Database, Schema, SchemaEvent } from '../../../src/client/index.ts';
import { type Random, SeededRandom } from '../../../src/common/base/index.ts';
import { IS_AUTOMATIC_STATISTICS } from '../../../src/common/sql/index.ts';
import { Engine, InternalSql } from '../../../src/core/engine/index.ts';
import { PageStore, SlotArena } from '../../../src/core/pages/index.ts';
import { defineMigrations, openSchema, sqlMigration } from '../../../src/migrations/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { Actor } from '../workloads/workload.ts';
import { DATABASE, type World } from '../world/world.ts';
import { PhaseKiller } from './phase-killer.ts';
import { drawPlan, type Plan } from './plan.ts';
import { Writes } from './writes.ts';

const POLL_MS = 100;
/** Mean time for which the old release runs beside the new one. */
const OVERLAP_MS = 4_000;
/** Share of the deployments in which the instance that migrates ends without notice, and another starts. */
const CRASH_SHARE = 0.3;
/** Clients go on writing for this long after the new release has begun to serve. */
const AFTERWARDS_MS = 1_000;
/** Most time goes into elections and waits. Clients write at their full rate only shortly after a batch, else this share. */
const BUSY_MS = 100;
const IDLE_SHARE = 0.05;
const USER_TABLES = ['article', 'part', 'owner'];
/** What the two databases must agree on. Rowids of the schema, and root pages, may differ. */
const COMPARED = [
  `SELECT type, name, tbl_name, sql FROM sqlite_schema
    WHERE tbl_name NOT GLOB '__quorate_schema_*' AND NOT ${IS_AUTOMATIC_STATISTICS} ORDER BY name`,
  ...USER_TABLES.map((table) => `SELECT * FROM ${table} ORDER BY 1`),
  'PRAGMA integrity_check',
  'PRAGMA foreign_key_check',
];

/** One start of the application. */
interface Instance {
  readonly database: Database;
  readonly schema: Schema;
  stop(): Promise<void>;
  crash(): Promise<void>;
}

/** Deploys a release whose migration is too large for one transaction, while clients write and nodes are killed. */
export class OnlineRun {
  isOver = false;
  readonly #world: World;
  readonly #module: WebAssembly.Module;
  readonly #random: Random;
  readonly #plan: Plan;
  readonly #writes = new Writes();
  readonly #killer: PhaseKiller;
  #serving: Instance | undefined;
  #starts = 0;

  constructor(world: World, module: WebAssembly.Module) {
    this.#world = world;
    this.#module = module;
    this.#random = world.stream('deployments');
    this.#plan = drawPlan(world.stream('online plan'));
    this.#killer = new PhaseKiller(world, module, this.#plan.migration.name);
  }

  get acknowledged(): number {
    return this.#writes.acknowledged;
  }

  get kills(): number {
    return this.#killer.kills;
  }

  /** Starts the first release, and fills its tables. */
  async prepare(): Promise<void> {
    const first = this.#start(1);
    await first.schema.ready();
    this.#serving = first;
    for (const sql of this.#plan.fill) await this.#world.persist(() => first.database.execute(sql));
  }

  /** Starts the second release, and stops the first. The old rows may still be there afterwards. */
  async deploy(): Promise<void> {
    const [old, killer] = [this.#serving, this.#killer];
    killer.begin();
    // The copy for a breaking migration must become ready while the old release serves.
    const stays = this.#plan.migration.isBreaking && this.#random.float() < 0.5;
    const oldEnds = this.#until(() => !stays || killer.hasHit('ready')).then(() => {
      return this.#afterAWhile(async () => await old?.stop());
    });
    let next = this.#start(2);
    if (this.#random.float() < CRASH_SHARE) {
      await this.#afterAWhile(() => next.crash());
      next = this.#start(2);
    }
    await Promise.all([next.schema.ready(), oldEnds]);
    this.#serving = next;
    await this.#world.sleep(AFTERWARDS_MS);
    this.isOver = true;
  }

  async step(actor: Actor): Promise<void> {
    const isBusy = actor.now() < this.#killer.batchAt + BUSY_MS;
    if (!isBusy && actor.random.float() >= IDLE_SHARE) return;
    await this.#writes.step(actor, this.#serving?.database ?? actor.database);
  }

  /** Compares the database with one in which the same writes, and then the migration, have run directly. */
  async check(database: Database): Promise<void> {
    await this.#until(() => this.isOver && this.#killer.isOver);
    this.#killer.end();
    const writes = await this.#world.persist(() => this.#writes.committed(database));
    const found = await this.#world.persist(() => database.batch(COMPARED, 'read'));
    for (const [i, rows] of this.#expected(writes).entries()) {
      const actual = found[i].rows.map((row) => lineOf(Array.from(row)));
      const expected = rows.map(lineOf);
      if (actual.join('\n') === expected.join('\n')) continue;
      const only = (these: string[], others: string[]): string =>
        these.find((line) => !others.includes(line)) ?? 'nothing';
      const difference = `has ${only(actual, expected)}, and lacks ${only(expected, actual)}`;
      throw new Violation('MI17', `${COMPARED[i]} ${difference}`);
    }
    await this.#serving?.stop();
  }

  #expected(writes: readonly string[]): unknown[][][] {
    const { tables, fill, migration } = this.#plan;
    const engine = new Engine(this.#module, {
      clock: { wallMs: () => 0 },
      random: new SeededRandom(1),
    });
    const connection = engine.open(new PageStore(new SlotArena()));
    connection.pinPolicy = 'head';
    try {
      const others = this.#world.tableOwners.map((workload) => workload.tables);
      const scripts = [...others, 'PRAGMA foreign_keys = ON', tables, ...fill, ...writes];
      for (const sql of [...scripts, migration.sql]) connection.execute(sql);
      return COMPARED.map((query) => new InternalSql(connection).rows(query));
    } finally {
      connection.close();
    }
  }

  /** Starts an instance of the release that knows this many migrations. */
  #start(known: number): Instance {
    const world = this.#world;
    const id = `instance-${++this.#starts}`;
    const planned = [{ name: '1_tables', sql: this.#plan.tables }, this.#plan.migration];
    const entries = planned
      .slice(0, known)
      .map(({ name, sql }) => sqlMigration(name, sql, { kind: 'auto' }));
    const client = world.onReplica(id) ?? world.client(id);
    const database = client.database(DATABASE);
    this.#killer.watch(database);
    const onEvent = (event: SchemaEvent): void =>
      world.note(
        `${event.kind}: ${'error' in event ? event.error.message : JSON.stringify(event)}`,
        id,
      );
    const schema = openSchema(
      database,
      { migrations: defineMigrations({ entries }), release: id, onEvent },
      { id, kind: 'client' },
      { clock: world.scheduler, random: world.stream(`runs of ${id}`) },
    );
    return {
      database,
      schema,
      stop: () => schema.close().then(() => client.close()),
      crash: () => client.close().then(() => schema.close()),
    };
  }

  async #afterAWhile(act: () => Promise<void>): Promise<void> {
    await this.#world.sleep(this.#random.float() * 2 * OVERLAP_MS);
    await act();
  }

  async #until(isReached: () => boolean): Promise<void> {
    while (!isReached()) await this.#world.sleep(POLL_MS);
  }
}

function lineOf(row: readonly unknown[]): string {
  return JSON.stringify(row).replaceAll(/ +/g, (spaces) =>
    spaces.length > 9 ? `<${spaces.length}>` : spaces,
  );
}
