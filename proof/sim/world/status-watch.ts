import type { Database } from '../../../src/client/index.ts';
import { must, SeededRandom } from '../../../src/common/base/index.ts';
import { TABLES_EXIST } from '../../../src/common/migration-rules/index.ts';
import { Engine, InternalSql } from '../../../src/core/engine/index.ts';
import { ForkStore, PageStore, SlotArena, sizeAfterUpdate } from '../../../src/core/pages/index.ts';
import { asOperator, readOverviewWithFailures } from '../../../src/migrations/index.ts';
import { checkStatus, type RolloutStep, type Sighting } from '../checkers/index.ts';
import { overriding } from '../twins/overriding.ts';
import { expectQuorateError } from '../workloads/expected-errors.ts';
import { DATABASE, type World } from './world.ts';

type Params = readonly (string | null)[];

const CALL_MS = 5_000;
/** The operator asks this often while no attempt begins or ends. */
const PAUSE_MS = 2_000;
const NO_STEP: RolloutStep = { version: 0, applied: [], jobs: {} };
const STEP = `select json_object(
  'version', (select coalesce(max(version), 0) from __quorate_schema_state),
  'applied', json((select json_group_array(name) from __quorate_schema_history)),
  'jobs', json((select json_group_object(name, json_object('attempts', attempts, 'error', error, 'done', done,
    'isReady', json(coalesce(nullif(x, '') -> '$.online.isReady', 'false')))) from __quorate_schema_job)))`;

/**
 * Collects what the status of migrations says during a run (MI18). It reads the status from a replica of its own after
 * each entry that changes it, and an operator asks the cluster whenever an attempt begins or ends.
 */
export class StatusWatch {
  readonly #world: World;
  readonly #engine: Engine;
  readonly #store = new PageStore(new SlotArena());
  readonly #sql: InternalSql;
  readonly #steps = [NO_STEP];
  readonly #sightings: Sighting[] = [];
  #last = '';
  #wake: (() => void) | undefined;
  #isOver = false;
  #asking: Promise<void> | undefined;

  constructor(world: World, module: WebAssembly.Module) {
    this.#world = world;
    this.#engine = new Engine(module, { clock: { wallMs: () => 0 }, random: new SeededRandom(1) });
    this.#sql = new InternalSql(this.#engine.open(this.#store, { readOnly: true }));
    const { onCommand: others } = world.invariants;
    world.invariants.onCommand = (index, command) => {
      others?.(index, command);
      if (command.database !== DATABASE) return;
      const { pages } = sizeAfterUpdate(command, this.#store.published.pages);
      this.#store.apply(command, pages, index);
      this.#look();
    };
  }

  start(): void {
    this.#asking = this.#ask().catch((error: unknown) => this.#world.fail(error));
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    this.#wake?.();
    await this.#asking;
  }

  /** Throws Violation. */
  check(): void {
    for (const sighting of this.#sightings) checkStatus(this.#steps, sighting);
  }

  #look(): void {
    if (this.#sql.rows(TABLES_EXIST).length === 0) return;
    const json = String(this.#sql.rows(STEP)[0][0]);
    if (json === this.#last) return;
    const withoutRows = (text: string): string => text.replaceAll(/"done":\d+/g, '');
    if (withoutRows(json) !== withoutRows(this.#last)) this.#wake?.();
    this.#last = json;
    this.#steps.push(JSON.parse(json));
    this.#readLocally().catch((error: unknown) => this.#world.fail(error));
  }

  /** Reads the status as `--local` does, from exactly this step. */
  async #readLocally(): Promise<void> {
    const at = this.#steps.length - 1;
    const pin = this.#store.pinPublished();
    const copy = new ForkStore(this.#store.memory);
    copy.begin(pin.version, pin);
    const connection = this.#engine.open(copy, { readOnly: true });
    connection.pinPolicy = 'head';
    const sql = new InternalSql(connection);
    const query = async (text: string, params: Params): Promise<object[]> =>
      objectsOf(sql, text, params);
    const first = async (text: string): Promise<object | undefined> => (await query(text, []))[0];
    const database = overriding(this.#world.admin.database(DATABASE), {
      query: query as Database['query'],
      first: first as Database['first'],
    });
    const overview = await readOverviewWithFailures(database, undefined, { consistency: 'local' });
    this.#sightings.push({ from: at, to: at, overview });
    connection.close();
    this.#store.release(pin);
  }

  async #ask(): Promise<void> {
    const client = this.#world.client('status');
    const database = client.database(DATABASE);
    asOperator(database);
    while (!this.#isOver) {
      const woken = Promise.withResolvers<void>();
      this.#wake = woken.resolve;
      const from = this.#steps.length - 1;
      try {
        const overview = await readOverviewWithFailures(database, undefined, {
          timeoutMs: CALL_MS,
        });
        this.#sightings.push({ from, to: this.#steps.length - 1, overview });
      } catch (error) {
        expectQuorateError(error);
      }
      const timer = this.#world.scheduler.after(PAUSE_MS, woken.resolve);
      await woken.promise;
      timer.cancel();
    }
    await client.close();
  }
}

/** Returns the rows of a query as a client does. */
function objectsOf(sql: InternalSql, query: string, params: Params): object[] {
  const statement = must(sql.connection.prepareAsIs(query));
  const { names } = statement.columns;
  statement.release();
  const rows = sql.rows(query, ...params);
  return rows.map((row) => Object.fromEntries(names.map((name, i) => [name, row[i]])));
}
