import { expect, test } from 'vitest';
import { FakeCluster } from '../../test/fakes/fake-cluster.ts';
import { obey } from '../../test/fakes/obedient-server.ts';

test('a callback may await a write that was sent before its transaction had the write lock', async () => {
  const cluster = new FakeCluster();
  const { clock, a: leader } = cluster;
  const db = cluster.client.database('d');
  obey(leader);
  const answer = leader.onRequest;
  const transfer = db.transaction(
    async (tx) => {
      leader.onRequest = (...request) => void clock.after(300, () => answer(...request));
      const earlier = db.execute('insert into log values (1)');
      await new Promise<void>((resolve) => clock.after(50, resolve));
      leader.onRequest = answer;
      await tx.execute('insert into log values (2)');
      await earlier;
      return 'committed';
    },
    { mode: 'deferred' },
  );
  expect(await clock.until(transfer)).toBe('committed');
});

test('a slow callback may await a write if its deferred transaction has written only a temporary table', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  obey(cluster.a);
  const report = db.transaction(
    async (tx) => {
      await tx.execute('create temp table scratch (value)');
      await tx.execute('insert into scratch values (1)');
      await new Promise<void>((resolve) => cluster.clock.after(200, resolve));
      await db.execute('insert into log values (1)');
      return 'committed';
    },
    { mode: 'deferred' },
  );
  expect(await cluster.clock.until(report)).toBe('committed');
});
