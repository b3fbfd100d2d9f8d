import type { Database, Schema, SchemaEvent } from '../../../src/client/index.ts';
import { ABANDONED_MS } from '../../../src/common/migration-rules/index.ts';
import {
  batchMigration,
  defineMigrations,
  openSchema,
  type Step,
  sqlMigration,
} from '../../../src/migrations/index.ts';
import { Violation } from '../invariants/violation.ts';
import { outcomeOf } from '../workloads/expected-errors.ts';
import { type Actor, CALL_MS } from '../workloads/workload.ts';
import { DATABASE, type World } from '../world/world.ts';
import { pick } from './plan.ts';

/** The writers are slower than the largest batches, so the migration must end. This is several times what it needs. */
const BATCHES_MAX = 600;
/** Writers pause once link faults have held the instance up for this long. Otherwise its work would have no bound. */
const HELD_UP_MS = 2_000;
const DEPLOYED = 'instance-2';
const FIRST_ROWS = 1_000;
/** The deployment begins when the writers are under way. */
const FIRST_WRITES = 6;
/** A slow leader is stopped for this long in every period, as under a CPU quota. */
const STOPPED_MS = 75;
const PERIOD_MS = 100;

const COLUMNS = '(id INTEGER PRIMARY KEY, code TEXT, note TEXT, size INTEGER)';
const TABLE = sqlMigration('1_visit', `CREATE TABLE visit ${COLUMNS}`);
/** No host does a migration within this `stallMs`, so it runs online. */
const ONLINE = { kind: 'expand', stallMs: 1 } as const;
const MIGRATIONS: readonly Step[] = [
  sqlMigration('2_index', 'CREATE INDEX visit_code ON visit (code)', ONLINE),
  sqlMigration(
    '2_rebuild',
    `CREATE TABLE new_visit ${COLUMNS}; INSERT INTO new_visit SELECT id, code, note, size FROM visit;
      DROP TABLE visit; ALTER TABLE new_visit RENAME TO visit`,
    ONLINE,
  ),
  batchMigration('2_backfill', {
    table: 'visit',
    key: 'id',
    rows: 50,
    run: 'UPDATE visit SET size = length(note) WHERE id > :after AND id <= :upto',
    verify: 'SELECT count(*) FROM visit WHERE size IS NULL',
  }),
];
/** Adds as many rows as its parameter says, of which four fit on a page. */
const INSERT = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ?)
  INSERT INTO visit (code, note) SELECT hex(randomblob(8)), printf('%900s', i) FROM n`;

/**
 * Deploys a migration beside writers that insert more than its first batches copy, and that hold the write lock. They go
 * on until it is applied, which must happen (ML5).
 */
export class CatchUpRun {
  readonly kills = 0;
  isOver = false;
  acknowledged = 0;
  readonly #world: World;
  readonly #migration: Step;
  readonly #rowsAtOnce: number;
  readonly #holdMs: number;
  readonly #hasSlowLeader: boolean;
  /** Number of transactions whose outcome is unknown. */
  #doubtful = 0;
  #batches = 0;
  #batchesMax = BATCHES_MAX;
  #done = 0;
  #lastBatchAt = Number.POSITIVE_INFINITY;

  constructor(world: World) {
    const random = world.stream('catch-up plan');
    this.#world = world;
    this.#migration = pick(random, MIGRATIONS);
    this.#rowsAtOnce = pick(random, [40, 60]);
    this.#holdMs = pick(random, [10, 50]);
    this.#hasSlowLeader = pick(random, [false, true]);
  }

  /** Creates and fills the table. */
  async prepare(): Promise<void> {
    await this.#withRelease([TABLE], async (schema, database) => {
      await schema.ready();
      const fill = `${INSERT} WHERE NOT EXISTS (SELECT 1 FROM visit)`;
      await this.#world.persist(() => database.execute(fill, [FIRST_ROWS]));
    });
  }

  async deploy(): Promise<void> {
    while (this.acknowledged < FIRST_WRITES) await this.#world.sleep(PERIOD_MS);
    this.#lastBatchAt = this.#world.scheduler.now();
    if (this.#hasSlowLeader) void this.#slowDownLeader();
    await this.#withRelease([TABLE, this.#migration], (schema) => schema.ready());
    this.isOver = true;
    this.#world.say(`${this.#migration.name} is applied after ${this.#batches} batches`);
  }

  async step(actor: Actor): Promise<void> {
    if (this.isOver || this.#isHeldUp(HELD_UP_MS)) return await actor.pause(PERIOD_MS);
    let isCommitting = false;
    try {
      const transaction = await actor.database.transaction('write', { timeoutMs: CALL_MS });
      try {
        await transaction.execute(INSERT, [this.#rowsAtOnce]);
        await actor.pause(this.#holdMs);
        isCommitting = true;
        await transaction.commit();
        this.acknowledged++;
      } finally {
        transaction.close();
      }
    } catch (error) {
      if (outcomeOf(error, isCommitting) !== 'failed') this.#doubtful++;
    }
  }

  /** Checks that the migration has run in batches, and has kept every row. */
  async check(database: Database): Promise<void> {
    const world = this.#world;
    const { name } = this.#migration;
    if (!this.isOver) throw new Violation('ML5', `${name} has neither ended nor failed`);
    if (this.#batches === 0) throw new Violation('ONLINE', `${name} has not run in batches`);
    const queries = ['SELECT count(*) FROM visit', 'PRAGMA integrity_check'];
    const results = await world.persist(() => database.batch(queries, 'read'));
    const [rows, verdict] = results.map((result) => result.rows[0][0]);
    const extra = (Number(rows) - FIRST_ROWS) / this.#rowsAtOnce - this.acknowledged;
    if (verdict === 'ok' && Number.isInteger(extra) && extra >= 0 && extra <= this.#doubtful)
      return;
    const found = `${rows} rows after ${this.acknowledged} transactions, and the integrity ${verdict}`;
    throw new Violation('MI17', `${name} has left ${found}`);
  }

  #observe(event: SchemaEvent): void {
    if (event.kind !== 'batch') return;
    const { name, done } = event;
    const world = this.#world;
    world.note(JSON.stringify(event), 'instance');
    // The leader removes a copy that nobody has continued for so long, and the migration begins again.
    if (this.#isHeldUp(ABANDONED_MS)) {
      this.#batchesMax = this.#batches + BATCHES_MAX;
      this.#done = 0;
    }
    this.#lastBatchAt = world.scheduler.now();
    if (++this.#batches > this.#batchesMax)
      world.fail(new Violation('ML5', `${name} has not ended after ${this.#batchesMax} batches`));
    if (done < this.#done && this.#migration.step === 'sql')
      world.fail(
        new Violation('ML5', `the progress of ${name} fell from ${this.#done} to ${done}`),
      );
    this.#done = done;
  }

  /** Whether the instance has done no batch for `ms`, and its links have had a fault in that time. */
  #isHeldUp(ms: number): boolean {
    const { scheduler, relayFaults } = this.#world;
    const since = this.#lastBatchAt;
    return scheduler.now() - since >= ms && relayFaults.hasStruck(DEPLOYED, since);
  }

  async #slowDownLeader(): Promise<void> {
    const { fleet, scheduler } = this.#world;
    while (!this.isOver) {
      fleet.leader?.pause(scheduler.now() + STOPPED_MS);
      await this.#world.sleep(PERIOD_MS);
    }
  }

  /** Runs an instance that knows these migrations, until `use` ends. */
  async #withRelease(
    entries: Step[],
    use: (schema: Schema, database: Database) => Promise<unknown>,
  ): Promise<void> {
    const world = this.#world;
    const id = `instance-${entries.length}`;
    const client = world.client(id);
    const database = client.database(DATABASE);
    const onEvent = (event: SchemaEvent): void => this.#observe(event);
    const schema = openSchema(
      database,
      { migrations: defineMigrations({ entries }), release: id, onEvent },
      { id, kind: 'client' },
      { clock: world.scheduler, random: world.stream(`runs of ${id}`) },
    );
    await use(schema, database);
    await schema.close();
    await client.close();
  }
}
