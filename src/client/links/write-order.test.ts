import { describe, expect, test } from 'vitest';
import { CALM_NETWORK } from '../../../proof/sim/twins/network.ts';
import { RelayingCluster } from '../../../test/support/node/relaying-cluster.ts';
import type { Database } from '../index.ts';

const INSERT = 'INSERT INTO t VALUES (?)';
const IDS = [1n, 2n, 3n];

async function connected(latencyMs: number) {
  const cluster = await RelayingCluster.started();
  cluster.network.faults = { ...CALM_NETWORK, latencyMs };
  const { db } = cluster.client('app');
  await cluster.until(db.execute(INSERT, [-1]));
  return { cluster, db };
}

/** Begins a write every `everyMs` without awaiting it. Those that succeed must take effect in that order. */
async function expectOrder(cluster: RelayingCluster, db: Database, everyMs: number): Promise<void> {
  const writers = [db, db.session()];
  const writes: Promise<number[]>[] = [];
  for (let value = 0; value < 150; value++) {
    const write = writers[value % 2].execute(INSERT, [value]);
    writes.push(
      write.then(
        () => [value],
        () => [],
      ),
    );
    await cluster.run(everyMs);
  }
  const succeeded = (await cluster.until(Promise.all(writes))).flat();
  const rows = await cluster.until(db.query<{ v: number }>('SELECT v FROM t ORDER BY rowid'));
  expect(succeeded.length).toBeGreaterThan(100);
  expect(rows.map(({ v }) => v).filter((v) => succeeded.includes(v))).toEqual(succeeded);
}

describe('writes that are not awaited keep their order', () => {
  test.for([0.1, 1, 5])('while the leader hands over, at a latency of %d ms', async (latencyMs) => {
    const { cluster, db } = await connected(latencyMs);
    cluster.scheduler.after(20 * latencyMs, () => void cluster.node(1n).transfer(2n));
    await expectOrder(cluster, db, latencyMs / 2);
    expect(cluster.node(2n).isLeader()).toBe(true);
  });

  test('after an outage', async () => {
    const { cluster, db } = await connected(1);
    for (const id of IDS) cluster.scheduler.after(13_000, cluster.block('app', id));
    await expectOrder(cluster, db, 100);
  });

  test('and a transaction begins after them', async () => {
    const { cluster, db } = await connected(5);
    void cluster.node(1n).transfer(2n);
    const writes = [1, 2, 3].map((value) => db.execute(INSERT, [value]));
    const count = db.transaction((tx) => tx.first('SELECT count(*) AS n FROM t WHERE v > 0'));
    expect(await cluster.until(count)).toMatchObject({ n: writes.length });
  });
});

test('in a healthy cluster, no write waits for another, also after a change of the leader', async () => {
  const { cluster, db } = await connected(50);
  const msOfWrites = (count: number): Promise<number> =>
    cluster.msOf(Promise.all(Array.from({ length: count }, () => db.execute(INSERT, [0]))));
  // Each takes two round trips, and may wait for the log entry before its own.
  expect(await msOfWrites(50)).toBeLessThan(350);
  void cluster.node(1n).transfer(2n);
  expect(await msOfWrites(50)).toBeLessThan(3_000);
  expect(await msOfWrites(50)).toBeLessThan(350);
});

test('a write that times out in the queue was not executed, and says what it has waited for', async () => {
  const { cluster, db } = await connected(1);
  cluster.scheduler.after(5_000, cluster.block('app', 1n));
  const first = db.execute(INSERT, [1]);
  await cluster.run(2_500);
  await expect(cluster.until(db.execute(INSERT, [2], { timeoutMs: 500 }))).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'rolled-back',
    message: expect.stringContaining('queued behind earlier writes'),
  });
  await cluster.until(Promise.all([first, db.execute(INSERT, [3])]));
});
