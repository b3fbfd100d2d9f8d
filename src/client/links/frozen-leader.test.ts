import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { failure, obey } from '../../../test/fakes/obedient-server.ts';
import type { Cluster } from '../types/index.ts';

const INSERT = 'insert into t values (1)';

/** The leader leaves everything unanswered from now on; the others elect another one after a second. */
async function frozen() {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  const { clock } = cluster;
  cluster.network.halfOpen('a:1');
  clock.after(1500, () => {
    for (const server of [cluster.b, cluster.c]) server.setLeader({ id: 2n, address: 'b:1' });
  });
  return { cluster, db, start: clock.now() };
}

test('a write at a frozen leader soon learns that its outcome is unknown', async () => {
  const { cluster, db, start } = await frozen();
  const error = await failure(cluster, db.execute(INSERT));
  expect(error).toMatchObject({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' });
  expect(cluster.clock.now() - start).toBeLessThan(10_000);
  await cluster.clock.until(db.execute(INSERT));
  expect(cluster.b.statements).toEqual([INSERT]);
});

test('a read is repeated at the new leader', async () => {
  const { cluster, db, start } = await frozen();
  cluster.b.onRequest = (request, peer) => {
    if (request.type === 'run') peer.rows(request.request, ['x'], [[7]]);
  };
  expect(await cluster.clock.until(db.query('select x from t'))).toEqual([{ x: 7 }]);
  expect(cluster.clock.now() - start).toBeLessThan(10_000);
});

test('a transaction learns that it was rolled back, and can begin again', async () => {
  const cluster = new FakeCluster();
  for (const server of cluster.servers) obey(server);
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction());
  cluster.network.halfOpen('a:1');
  for (const server of [cluster.b, cluster.c]) server.setLeader({ id: 2n, address: 'b:1' });
  const error = await failure(cluster, tx.execute(INSERT));
  expect(error).toMatchObject({ code: 'CONNECTION_LOST', outcome: 'rolled-back', retryable: true });
});

test('requests at a former leader continue if it still answers', async () => {
  const cluster = new FakeCluster();
  const answers: (() => void)[] = [];
  cluster.a.onRequest = (request, peer) => {
    if (request.type === 'run') answers.push(() => peer.rows(request.request, ['x'], [[7]]));
  };
  const db = cluster.client.database('d');
  const long = db.query('select x from t', [], { timeoutMs: 60_000 });
  await cluster.clock.advance(100);
  for (const server of [cluster.b, cluster.c]) server.setLeader({ id: 2n, address: 'b:1' });
  await cluster.clock.advance(20_000);
  for (const answer of answers) answer();
  expect(await cluster.clock.until(long)).toEqual([{ x: 7 }]);
  expect(answers).toHaveLength(1);
});

test.for(['leader', 'members'] as const)('cluster.%s turns to the new leader', async (method) => {
  const { cluster } = await frozen();
  cluster.network.cut('a:1');
  const servers = [{ id: 2n, address: 'b:1', role: 'voter' }] as const;
  cluster.b.onPlain = () => [{ type: 'servers', format: 1, servers }];
  const answer = await cluster.clock.until<unknown>(cluster.client.cluster[method]());
  expect(answer).toEqual(method === 'leader' ? servers[0] : servers);
});

test('a new client finds the new leader without waiting for the frozen one', async () => {
  const cluster = new FakeCluster();
  const { clock } = cluster;
  cluster.network.cut('a:1');
  clock.after(1500, () => cluster.lead(cluster.b));
  const servers = [{ id: 2n, address: 'b:1', role: 'voter' }] as const;
  cluster.b.onPlain = () => [{ type: 'servers', format: 1, servers }];
  expect(await clock.until(cluster.client.cluster.leader())).toEqual(servers[0]);
});

test.for([
  ['there is none', (cluster: FakeCluster) => cluster.lead(undefined)],
  ['it is frozen', (cluster: FakeCluster) => cluster.network.cut('a:1')],
] as const)('close ends the search for a leader while %s', async ([, hideLeader]) => {
  const cluster = new FakeCluster();
  hideLeader(cluster);
  const members = failure(cluster, cluster.client.cluster.members());
  let closedAt = Number.NaN;
  cluster.clock.after(1200, () => {
    closedAt = cluster.clock.now();
    void cluster.client.close();
  });
  expect(await members).toMatchObject({ code: 'CLOSED' });
  expect(cluster.clock.now() - closedAt).toBeLessThan(10);
});

test.for([
  ['transfer', (admin: Cluster) => admin.transfer(), 'unknown'],
  ['status', (admin: Cluster) => admin.status('a:1'), undefined],
] as const)('close ends a %s that the leader does not answer', async ([, ask, outcome]) => {
  const cluster = new FakeCluster();
  await cluster.clock.until(cluster.client.database('d').execute(INSERT));
  cluster.network.halfOpen('a:1');
  const asked = failure(cluster, ask(cluster.client.cluster));
  cluster.clock.after(100, () => void cluster.client.close());
  const start = cluster.clock.now();
  const error = await asked;
  expect([error.code, error.outcome]).toEqual(['CLOSED', outcome]);
  expect(cluster.clock.now() - start).toBeLessThan(110);
});

test.for([0, 100, 1500])(
  'close after %i ms leaves no handshake with a frozen server behind',
  async (closeAfterMs) => {
    const cluster = new FakeCluster();
    cluster.network.cut('a:1');
    const status = cluster.client.cluster.status('a:1').catch(() => undefined);
    if (closeAfterMs > 0) await cluster.clock.advance(closeAfterMs);
    await cluster.clock.until(cluster.client.close());
    await cluster.clock.advance(10);
    expect(cluster.clock.timers).toBe(0);
    await status;
  },
);

/** Node a leads in term 1. `elect` makes b the leader of term 2, without a learning of it. */
async function beforeElection() {
  const cluster = new FakeCluster();
  for (const server of cluster.servers) server.term = 1;
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  const elect = (): void => {
    for (const server of [cluster.b, cluster.c]) {
      server.term = 2;
      server.setLeader({ id: 2n, address: 'b:1' });
    }
  };
  return { cluster, db, elect };
}

test.for([
  ['sent', 0, 'unknown', []],
  ['held back behind a probe', 5_000, 'committed', [INSERT]],
] as const)(
  'a write that was %s ends right after the election',
  async ([, idleMs, expected, repeated]) => {
    const { cluster, db, elect } = await beforeElection();
    await cluster.clock.advance(idleMs);
    cluster.network.cut('a:1');
    const outcomes: unknown[] = [];
    db.execute(INSERT).then(
      () => outcomes.push('committed'),
      ({ outcome }) => outcomes.push(outcome),
    );
    await cluster.clock.advance(900);
    elect();
    await cluster.clock.advance(250);
    expect(outcomes).toEqual([expected]);
    expect(cluster.b.statements).toEqual(repeated);
  },
);

test('a deposed leader that still answers does not win the client back', async () => {
  const { cluster, db, elect } = await beforeElection();
  await cluster.clock.until(db.query('select 1', [], { readFrom: 'b:1' }));
  elect();
  await cluster.clock.advance(10);
  cluster.a.setLeader({ id: 1n, address: 'a:1' });
  await cluster.clock.advance(10);
  await cluster.clock.until(db.execute(INSERT));
  expect(cluster.b.statements).toEqual(['select 1', INSERT]);
  // A restored cluster begins with a low term again.
  cluster.network.stop('b:1');
  await cluster.clock.until(db.execute(INSERT));
  expect(cluster.a.statements).toEqual([INSERT, INSERT]);
});

test('a client names the member in whose process it runs', async () => {
  const cluster = new FakeCluster({}, { member: 3n });
  await cluster.clock.until(cluster.client.database('d').execute(INSERT));
  expect(cluster.a.namedMembers).toEqual([3n]);
});
