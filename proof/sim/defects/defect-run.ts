import type { Database } from '../../../src/client/index.ts';
import { type DefectThread, QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import { checkOutcomes, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError, refuse } from '../workloads/expected-errors.ts';
import type { Actor } from '../workloads/workload.ts';
import { DATABASE, type World } from '../world/world.ts';
import { type Call, READS, WRITES } from './calls.ts';
import type { PlantedDefect, PlantedDefects } from './planted-defects.ts';

/** Long enough for a client to find the next leader, if it wrongly looks for one. */
const CALL_MS = 20_000;
/** A node reports its stop a little after its last answer. */
const STOP_MS = 1_000;
const MARKED_SHARE = 0.7;
const CALLS = [...Object.keys(READS), ...Object.keys(WRITES)];
const READ_POINTS = ['step', 'page', 'allocation'] as const;
const WRITE_POINTS = ['step', 'allocation', 'commit', 'commit'] as const;
/** Half of the queries have a function that only a reader or the SQL thread may run. */
const VALUES = ['42', "42 + length(json_patch('{}', '{}')) - 2"];

/** What the defect of one statement has done. */
export interface Strike {
  readonly call: string;
  readonly threads: readonly DefectThread[];
  readonly hasStoppedNode: boolean;
}

/**
 * M40: beside the ordinary workloads, one statement after another meets a defect wherever it runs. Its caller must get
 * a final error with a true outcome. A node that it stops is restarted once the call has ended.
 */
export class DefectRun {
  readonly #world: World;
  readonly #defects: PlantedDefects;
  readonly #told = new Map<number, Outcome>();
  #nextCall: number;
  #isBusy = false;

  constructor(world: World, defects: PlantedDefects) {
    this.#world = world;
    this.#defects = defects;
    this.#nextCall = randomBelow(world.stream('first marked call'), CALLS.length);
  }

  get strikes(): Strike[] {
    return this.#defects.all.map(({ call, struckOn, stopped }) => ({
      call,
      threads: [...struckOn],
      hasStoppedNode: stopped !== undefined,
    }));
  }

  async prepare(): Promise<void> {
    const database = this.#world.admin.database(DATABASE);
    await this.#world.persist(() => database.execute('CREATE TABLE IF NOT EXISTS marked (id)'));
  }

  async step(actor: Actor, choice?: number): Promise<void> {
    if (this.#isBusy || actor.random.float() >= MARKED_SHARE) {
      await this.#world.mix.step(actor, choice).catch(expectDisplaced);
      return;
    }
    this.#isBusy = true;
    const call = CALLS[this.#nextCall++ % CALLS.length];
    const points = call in READS ? READ_POINTS : WRITE_POINTS;
    const point = points[randomBelow(actor.random, points.length)];
    const defect = this.#defects.plant(call, call in READS, point);
    await (defect.isRead ? this.#read(actor, defect) : this.#write(actor, defect));
    this.#world.note(`${defect} is over`);
    if (!defect.isRead && defect.struckOn.has('sql')) await actor.pause(STOP_MS);
    defect.sessions.clear();
    // The end of the run restarts nodes too.
    if (defect.stopped?.running === false) await defect.stopped.start('resume');
    this.#isBusy = false;
  }

  async #read(actor: Actor, defect: PlantedDefect): Promise<void> {
    const value = VALUES[randomBelow(actor.random, VALUES.length)];
    const sql = `SELECT ${defect.mark} ${value} AS answer, count(*) FROM marked`;
    await READS[defect.call](this.#call(actor, defect, sql)).then(
      (row) => {
        if (row?.answer !== 42) throw new Violation('ROWS', `${defect} has read ${row?.answer}`);
      },
      (error: unknown) => checkError(defect, error),
    );
  }

  async #write(actor: Actor, defect: PlantedDefect): Promise<void> {
    const sql = `INSERT ${defect.mark} INTO marked VALUES (${defect.id})`;
    const outcome = await WRITES[defect.call](this.#call(actor, defect, sql)).then(
      (): Outcome => 'ok',
      // An error that does not admit a possible commit counts as a denial.
      (error: unknown) => (checkError(defect, error).outcome === 'unknown' ? 'unknown' : 'failed'),
    );
    this.#told.set(defect.id, outcome);
  }

  #call(actor: Actor, { id, mark }: PlantedDefect, sql: string): Call {
    const other = this.#world.admin.database(DATABASE);
    return { actor, other, id, mark, sql, options: { timeoutMs: CALL_MS } };
  }

  async check(database: Database, now: () => number): Promise<void> {
    const rows = await database.query<{ id: number }>('SELECT id FROM marked WHERE id IS NOT NULL');
    const stored = rows.map(({ id }) => id);
    refuse('defects', checkOutcomes(this.#told, stored));
    await this.#world.mix.check(database, now);
  }
}

/** Returns the error of a marked call. Once its defect has struck, it must be final. */
function checkError(defect: PlantedDefect, error: unknown): QuorateError {
  if (defect.struckOn.size === 0) return expectQuorateError(error);
  if (!(error instanceof QuorateError)) throw error;
  if (error.code === 'INTERNAL' && !error.retryable) return error;
  throw new Violation('M40', `${defect} has failed with ${error.code}: ${error.message}`);
}

/** Other reads on a replaced instance of SQLite lose their snapshot. No other error is new to the ordinary workloads. */
function expectDisplaced(error: unknown): void {
  const isDisplaced = error instanceof QuorateError && error.code === 'SNAPSHOT_TOO_OLD';
  if (!isDisplaced || !error.retryable) throw error;
}
