import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { failure, obey } from '../../../test/fakes/obedient-server.ts';

const INSERT = 'insert into t values (1)';

/** A client that was quiet, while something on the way has forgotten its connections. */
async function forgotten(quietMs: number) {
  const cluster = new FakeCluster();
  for (const server of cluster.servers) obey(server);
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  for (const server of cluster.servers) cluster.network.halfOpen(server.address);
  await cluster.clock.advance(quietMs);
  return { cluster, db, start: cluster.clock.now() };
}

describe.each([5_000, 300_000])(
  'after %i ms on connections that the network has forgotten',
  (quietMs) => {
    test.each([
      ['a read', 'select 1'],
      ['a write', INSERT],
    ])('%s is sent once, on a new connection', async (_, sql) => {
      const { cluster, db, start } = await forgotten(quietMs);
      await cluster.clock.until(db.execute(sql));
      expect(cluster.clock.now() - start).toBeLessThan(5_000);
      expect(cluster.statements.filter((each) => each === sql)).toHaveLength(
        sql === INSERT ? 2 : 1,
      );
    });

    test('a transaction is begun on a new connection', async () => {
      const { cluster, db, start } = await forgotten(quietMs);
      await cluster.clock.until(db.transaction((tx) => tx.execute(INSERT)));
      expect(cluster.clock.now() - start).toBeLessThan(5_000);
    });
  },
);

test('a write that follows a pause of this process is sent once, on a new connection', async () => {
  const { cluster, db } = await forgotten(0);
  cluster.clock.pause(5_000);
  await cluster.clock.until(db.execute(INSERT));
  expect(cluster.statements).toEqual([INSERT, INSERT]);
});

test('a read that was running when the connection was forgotten is repeated', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  const start = cluster.clock.now();
  cluster.network.halfOpen('a:1');
  await cluster.clock.until(db.query('select 1'));
  expect(cluster.clock.now() - start).toBeLessThan(5_000);
});

test('a write that was running when the connection was forgotten gets an unknown outcome before its time limit', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  const start = cluster.clock.now();
  cluster.network.halfOpen('a:1');
  const error = await failure(cluster, db.execute(INSERT));
  expect(error).toMatchObject({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' });
  expect(cluster.clock.now() - start).toBeLessThan(15_000);
});

test('an idle connection that still works is kept', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  await cluster.clock.advance(3_600_000);
  await cluster.clock.until(db.execute(INSERT));
  expect(cluster.a.connections).toBe(1);
});
