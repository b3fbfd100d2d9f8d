import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { FakeServer } from '../../../test/fakes/fake-server.ts';

const INSERT = 'insert into t values (1)';
const soon = { timeoutMs: 2_000 };

/** The client of node b, which is a member together with a and c. */
function clientOfB(): FakeCluster {
  const cluster: FakeCluster = new FakeCluster(
    {},
    { localServer: { address: 'b:1', dial: () => cluster.network.dial('b:1', 0) } },
  );
  for (const server of cluster.servers) server.members = ['a:1', 'b:1', 'c:1'];
  return cluster;
}

/** Node 9 founds another cluster at the address of a, while the others take that for their leader still. */
function replaceA(cluster: FakeCluster): FakeServer {
  cluster.network.stop('a:1');
  const founder = new FakeServer(cluster.network, { id: 9n, address: 'a:1' });
  founder.setLeader({ id: 9n, address: 'a:1' });
  return founder;
}

describe('the client of a node whose leader’s address now belongs to another cluster', () => {
  test('writes nothing there, and continues with the next leader (M20)', async () => {
    const cluster = clientOfB();
    const db = cluster.client.database('d');
    await cluster.clock.until(db.execute(INSERT));
    const founder = replaceA(cluster);
    const refused = cluster.clock.until(db.execute(INSERT, [], soon));
    await expect(refused).rejects.toMatchObject({
      code: 'TIMEOUT',
      outcome: 'rolled-back',
      message: expect.stringContaining('a:1: the node at this address belongs to another cluster'),
    });
    cluster.b.setLeader({ id: 3n, address: 'c:1' });
    cluster.c.setLeader({ id: 3n, address: 'c:1' });
    expect((await cluster.clock.until(db.execute(INSERT))).executedBy.address).toBe('c:1');
    expect(founder.statements).toEqual([]);
  });

  test('reads nothing there, even if any node may answer', async () => {
    const cluster = clientOfB();
    const founder = replaceA(cluster);
    cluster.network.stop('b:1');
    const db = cluster.client.database('d', { readFrom: 'any' });
    cluster.c.setLeader({ id: 3n, address: 'c:1' });
    // Before it stopped, the own node had named the members.
    cluster.b.start();
    await cluster.clock.until(db.execute('select 1'));
    await cluster.clock.until(db.execute(INSERT));
    cluster.network.stop('b:1');
    for (let i = 0; i < 10; i++) await cluster.clock.until(db.execute('select 1'));
    expect(founder.statements).toEqual([]);
  });
});

test('a leader is used if the local node names it, although neither lists the other, as on an outdated replica', async () => {
  const cluster = clientOfB();
  cluster.b.members = ['x:1'];
  const newer = new FakeServer(cluster.network, { id: 7n, address: 'n:1' });
  newer.members = ['n:1'];
  cluster.lead(newer);
  newer.setLeader(newer);
  const db = cluster.client.database('d');
  expect((await cluster.clock.until(db.execute(INSERT))).executedBy.address).toBe('n:1');
});

test('a leader that the local node does not list yet is used if it lists the local node', async () => {
  const cluster = clientOfB();
  cluster.b.members = ['x:1', 'b:1'];
  cluster.a.members = ['x:1', 'b:1', 'a:1'];
  const newer = new FakeServer(cluster.network, { id: 7n, address: 'n:1' });
  newer.members = ['x:1', 'b:1', 'n:1'];
  cluster.lead(newer);
  cluster.b.setLeader(cluster.a);
  newer.setLeader(newer);
  const db = cluster.client.database('d');
  expect((await cluster.clock.until(db.execute(INSERT))).executedBy.address).toBe('n:1');
});
