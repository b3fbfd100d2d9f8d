import { expect, test } from 'vitest';
import { CALM_NETWORK } from '../../../proof/sim/twins/network.ts';
import { streamOf } from '../../../proof/sim/world/world.ts';
import { RelayingCluster } from '../../../test/support/node/relaying-cluster.ts';
import { seedsOr } from '../../../test/support/seeds.ts';
import { randomBelow } from '../../common/base/index.ts';
import { AdapterDatabase } from './adapter-database.ts';

const IDS = [1n, 2n, 3n];
const PLAIN = 'INSERT INTO t VALUES (?)';
const SMALL = `${PLAIN} RETURNING v`;
const LARGE = `${SMALL}, zeroblob(5000)`;

/** Each takes the leadership from a member. */
const FAULTS: Record<string, (cluster: RelayingCluster, leader: bigint) => unknown> = {
  handover: (cluster, leader) => cluster.node(leader).transfer((leader % 3n) + 1n),
  crash: (cluster, leader) => cluster.crash(leader),
  freeze: (cluster, leader) => cluster.freeze(leader, 4_000),
  'lost majority': (cluster, leader) => {
    for (const id of IDS)
      if (id !== leader) cluster.scheduler.after(2_500, cluster.block(cluster.address(leader), id));
  },
};

const CASES = Object.keys(FAULTS).flatMap((fault) =>
  seedsOr(4, 1).map((seed) => ({ fault, seed })),
);

test.for(CASES)('settled writes keep their order after a $fault, seed $seed', async (drawn) => {
  const random = streamOf(drawn.seed, drawn.fault);
  const pick = <T>(...choices: T[]) => choices[randomBelow(random, choices.length)];
  const cluster = await RelayingCluster.started();
  const latencyMs = pick(0.2, 1, 5);
  cluster.network.faults = { ...CALM_NETWORK, latencyMs };
  const { db } = cluster.client('app');
  const adapter = new AdapterDatabase(db, true);
  await cluster.until(adapter.execute(PLAIN, [-1], {}));

  const mix = pick([PLAIN, SMALL], [LARGE], [PLAIN, SMALL, SMALL, LARGE]);
  const faultAt = 5 + randomBelow(random, 15);
  const values = Array.from({ length: 50 }, (_, value) => value);
  const writes: Promise<unknown>[] = [];
  for (const value of values) {
    if (value === faultAt) void FAULTS[drawn.fault](cluster, 1n);
    writes.push(adapter.execute(pick(...mix), [value], {}));
    // The last writes are spread over the election.
    await cluster.run(value < 30 ? randomBelow(random, 4) * latencyMs : randomBelow(random, 400));
  }
  await cluster.until(Promise.all(writes), 60_000);
  const rows = await cluster.until(db.query('SELECT v FROM t WHERE v >= 0 ORDER BY rowid'));
  expect(rows.map(({ v }) => v)).toEqual(values);
});

test('a write that waits behind one in doubt fails within its own timeoutMs, and says why', async () => {
  const cluster = await RelayingCluster.started();
  const { db } = cluster.client('app');
  const adapter = new AdapterDatabase(db, true);
  await cluster.until(adapter.execute(PLAIN, [0], {}));
  for (const id of [2n, 3n]) await cluster.crash(id);
  const first = adapter.execute(PLAIN, [1], {}).catch((error) => error);
  await cluster.run(30_000);

  // The client gives up on the first write while the longer of these waits.
  for (const timeoutMs of [500, 15_000]) {
    const failure = adapter.execute(PLAIN, [2], { timeoutMs }).catch((error) => error);
    expect(await cluster.msOf(failure)).toBeLessThan(timeoutMs + 100);
    expect(await failure).toMatchObject({ code: 'TIMEOUT', outcome: 'rolled-back' });
    expect((await failure).message).toMatch(/waiting for a leader|no majority/);
  }
  expect(await cluster.until(first, 0)).toMatchObject({ outcome: 'unknown' });
});
