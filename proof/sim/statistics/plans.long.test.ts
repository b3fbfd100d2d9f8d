import { expect, test } from 'vitest';
import { must, SeededRandom } from '../../../src/common/base/index.ts';
import { Engine, InternalSql } from '../../../src/core/engine/index.ts';
import { ForkStore } from '../../../src/core/pages/index.ts';
import { IS_FULL_RUN } from '../../../test/support/full-run.ts';
import { IS_SEARCH, seedsOr } from '../../../test/support/seeds.ts';
import { loadSqlite } from '../platform.ts';
import { Cluster, NAME, SETTLE_MS } from './cluster.ts';
import { GrowingSchema } from './growing-schema.ts';

const QUERIES = 100;
const GROWTH_STEPS = 8;
const STEPS_PER_COUNT = 50;
/** Differences among queries that take fewer steps than this, about 20 µs, do not count. */
const STEPS_MIN = 500;
const STEPS_MAX = 5_000_000;

/** Runs queries on a private copy of the leader's database, after `change`. */
function copyOf({ leader, world }: Cluster, change: string) {
  const { store } = must(leader.threads?.machine.databases.get(NAME));
  const pin = store.pinPublished();
  const fork = new ForkStore(store.memory);
  fork.begin(pin.version, pin);
  let steps = 0;
  const progress = () => {
    steps += STEPS_PER_COUNT;
    return steps > STEPS_MAX;
  };
  const engine = new Engine(loadSqlite(), { clock: world.scheduler, random: new SeededRandom(1) });
  const sql = new InternalSql(
    engine.open(fork, { hooks: { progress, progressOperations: STEPS_PER_COUNT } }),
  );
  sql.connection.execute(change);
  sql.connection.forgetSchema();
  return {
    planOf: (query: string) =>
      sql
        .texts(`EXPLAIN QUERY PLAN ${query}`)
        .map((row) => row[3])
        .join('; '),
    stepsOf(query: string) {
      steps = 0;
      const statement = must(sql.connection.prepare(query));
      try {
        while (statement.step());
      } catch (error) {
        if (steps <= STEPS_MAX) throw error;
      }
      statement.release();
      return Math.max(STEPS_MIN, steps);
    },
  };
}

async function grow(cluster: Cluster, schema: GrowingSchema): Promise<void> {
  const { world, database } = cluster;
  const random = world.stream('growth');
  await database.batch(schema.tables.flatMap(({ definitions }) => definitions));
  for (let step = 0; step <= GROWTH_STEPS; step++) {
    const share = 100 ** (step / GROWTH_STEPS - 1);
    for (const table of schema.tables)
      await world.persist(() => database.execute(schema.growth(table, share)));
    await world.sleep(random.float() * SETTLE_MS);
    if (random.float() < 0.3) await cluster.failOver();
  }
  await world.sleep(SETTLE_MS);
}

async function measure(cluster: Cluster) {
  const schema = new GrowingSchema(cluster.world.stream('schema'));
  await grow(cluster, schema);
  const copies = ['', 'DROP TABLE sqlite_stat1', 'ANALYZE'].map((each) => copyOf(cluster, each));
  const queries = Array.from({ length: QUERIES }, () => schema.query());
  for (const query of queries.slice(0, 5))
    expect(new Set(await cluster.plans(query))).toEqual(new Set([copies[0].planOf(query)]));
  return queries.map((query) => {
    const plans = copies.map(({ planOf }) => planOf(query));
    const stepsByPlan = new Map<string, number>();
    const areSame = new Set(plans).size === 1;
    const [automatic, none, plain] = copies.map(({ stepsOf }, i) =>
      areSame ? STEPS_MIN : stepsByPlan.getOrInsertComputed(plans[i], () => stepsOf(query)),
    );
    return { query, automatic, none, plain, plans };
  });
}

test.runIf(IS_FULL_RUN)(
  'after a database has grown a hundredfold, few queries take twice the steps that they could',
  async () => {
    const results: Awaited<ReturnType<typeof measure>> = [];
    for (const seed of seedsOr(5)) results.push(...(await Cluster.run(seed, measure)));
    const share = (kind: 'automatic' | 'none' | 'plain', factor: number) =>
      results.filter((each) => each[kind] > factor * Math.min(each.none, each.plain)).length /
      results.length;
    const lost = results.filter(({ automatic, none }) => automatic > 2 * none);
    const gained = results.filter(({ automatic, none }) => none > 2 * automatic);
    const lostAlone = lost.filter(({ automatic, plain }) => automatic > 2 * plain);
    if (IS_SEARCH) {
      for (const { query, plans, ...steps } of lost) console.log(query, steps, plans);
      for (const kind of ['automatic', 'none', 'plain'] as const)
        console.log(kind, { twice: share(kind, 2), tenTimes: share(kind, 10) });
      console.log(results.length, {
        gained: gained.length,
        lost: lost.length,
        alone: lostAlone.length,
      });
    }
    // Any statistics cost some queries a plan that was good by luck. Ours must hardly add to those.
    expect(lostAlone.length / results.length).toBeLessThan(0.005);
    expect(share('automatic', 2)).toBeLessThan(share('none', 2));
    expect(share('automatic', 10)).toBeLessThan(share('none', 10) / 2);
  },
);
