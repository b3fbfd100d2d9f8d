import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { failure, obey } from '../../../test/fakes/obedient-server.ts';

const INSERT = 'insert into t values (1)';
const LARGE = new Uint8Array(200_000);

/** A client with a connection to each server, on which a large request takes 40 s. */
async function slow() {
  const cluster = new FakeCluster();
  for (const server of cluster.servers) obey(server);
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  for (const { address } of cluster.servers) cluster.network.slowUploads(address, 5);
  return { cluster, db };
}

test.each([
  ['write', 'insert into t values (?)'],
  ['read', 'select length(?)'],
])('a %s may take long to upload', async (_, sql) => {
  const { cluster, db } = await slow();
  await cluster.clock.until(db.execute(sql, [LARGE], { timeoutMs: 60_000 }));
  expect(cluster.statements).toEqual([INSERT, sql]);
  expect(cluster.a.connections).toBe(1);
});

test('an upload that stops is given up long before its time limit', async () => {
  const { cluster, db } = await slow();
  const start = cluster.clock.now();
  cluster.clock.after(5_000, () => cluster.network.halfOpen('a:1'));
  const call = db.execute('insert into t values (?)', [LARGE], { timeoutMs: 300_000 });
  expect(await failure(cluster, call)).toMatchObject({ outcome: 'unknown' });
  expect(cluster.clock.now() - start).toBeLessThan(60_000);
});

test.each(['transaction', 'connection'] as const)(
  'a %s survives a pause of the server',
  async (kind) => {
    const cluster = new FakeCluster();
    for (const server of cluster.servers) obey(server);
    const db = cluster.client.database('d');
    const opened: Promise<Pick<typeof db, 'execute'>> =
      kind === 'transaction' ? db.transaction() : db.connection();
    const held = await cluster.clock.until(opened);
    await cluster.clock.advance(4_000);
    cluster.a.delayMs = 4_000;
    const call = held.execute(INSERT);
    await cluster.clock.advance(100);
    cluster.a.delayMs = 0;
    await cluster.clock.until(call);
    expect(cluster.a.connections).toBe(1);
  },
);
