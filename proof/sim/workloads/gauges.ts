import type { Database } from '../../../src/client/index.ts';
import { randomBelow } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError, outcomeOf } from './expected-errors.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

const TABLES = ['gauge_a', 'gauge_b', 'gauge_c'];
const READS_MAX = 8;
/** Enough for a transaction of several log entries, whose last one may have none of the gauge's pages. */
const FILLER_BYTES = 12_000;

/**
 * Numbers that only grow, each in a table of its own, which clients read often and wherever their library chooses: in
 * the process of a node, if they have one. No read may return less than anybody had learned before it began.
 */
export class Gauges implements Workload {
  readonly name = 'gauges';
  readonly tables = `
    ${TABLES.map((table) => `CREATE TABLE IF NOT EXISTS ${table} (id INTEGER PRIMARY KEY, n INTEGER); INSERT OR IGNORE INTO ${table} VALUES (1, 0);`).join('\n')}
    CREATE TABLE IF NOT EXISTS gauge_filler (id INTEGER PRIMARY KEY, filler BLOB);`;
  acknowledged = 0;
  /** The highest value of each gauge that any client has been told. */
  readonly #known = TABLES.map(() => 0);

  async step(actor: Actor): Promise<void> {
    const { random } = actor;
    if (random.float() < 0.3) await this.#raise(actor, randomBelow(random, TABLES.length));
    for (let left = 1 + randomBelow(random, READS_MAX); left > 0; left--) {
      const consistency = random.float() < 0.75 ? 'lease' : 'linearizable';
      try {
        await this.#read(actor.database, randomBelow(random, TABLES.length), consistency);
      } catch (error) {
        expectQuorateError(error);
      }
    }
  }

  async #raise({ database, random }: Actor, gauge: number): Promise<void> {
    const statements = [`UPDATE ${TABLES[gauge]} SET n = n + 1 WHERE id = 1 RETURNING n`];
    if (random.float() < 0.3) {
      statements.push(
        `INSERT OR REPLACE INTO gauge_filler VALUES (1, randomblob(${FILLER_BYTES}))`,
      );
    }
    try {
      const [{ rows }] = await database.batch(statements, 'write', { timeoutMs: CALL_MS });
      this.#learn(gauge, Number(rows[0].n));
      this.acknowledged++;
    } catch (error) {
      outcomeOf(error);
    }
  }

  async #read(
    database: Database,
    gauge: number,
    consistency: 'lease' | 'linearizable',
  ): Promise<void> {
    const least = this.#known[gauge];
    const sql = `SELECT n FROM ${TABLES[gauge]} WHERE id = 1`;
    const n = Number((await database.first(sql, [], { timeoutMs: CALL_MS, consistency }))?.n ?? -1);
    if (n < least) {
      throw new Violation(
        'LIN',
        `gauges: a ${consistency} read of ${TABLES[gauge]} gives ${n} after ${least}`,
      );
    }
    this.#learn(gauge, n);
  }

  #learn(gauge: number, n: number): void {
    this.#known[gauge] = Math.max(this.#known[gauge], n);
  }

  async check(database: Database): Promise<void> {
    for (const gauge of TABLES.keys()) await this.#read(database, gauge, 'linearizable');
  }
}
