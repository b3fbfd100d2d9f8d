import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import type { Peer } from '../../../test/fakes/fake-server.ts';
import { failure, obey } from '../../../test/fakes/obedient-server.ts';

const LONG = 'create index i on big (k)';
const INSERT = 'insert into t values (1)';

/** A cluster whose leader answers no run before it is told to, as one whose SQL thread is busy. */
function busyCluster(requestsInFlight = 16) {
  const cluster = new FakeCluster({ requestsInFlight });
  const unanswered: (() => void)[] = [];
  cluster.a.onRequest = (request, peer: Peer) => {
    if (request.type === 'run') unanswered.push(() => peer.end(request.request));
  };
  const answerAll = () => {
    for (const answer of unanswered.splice(0)) answer();
  };
  return { cluster, db: cluster.client.database('d'), answerAll };
}

test('a cancelled request does not end a longer one on the same connection', async () => {
  const { cluster, db, answerAll } = busyCluster();
  const long = db.execute(LONG, [], { timeoutMs: 300_000 });
  expect(await failure(cluster, db.execute(INSERT))).toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
  });
  await cluster.clock.advance(200_000);
  answerAll();
  await cluster.clock.until(long);
  // The late answer to the first one was nobody's, and the connection goes on.
  const next = db.execute(INSERT);
  await cluster.clock.advance(10);
  answerAll();
  await cluster.clock.until(next);
  expect(cluster.a.connections).toBe(1);
});

test('a long request without a time limit continues while the server gives signs of life', async () => {
  const { cluster, db, answerAll } = busyCluster();
  const long = db.execute(LONG, [], { timeoutMs: Number.POSITIVE_INFINITY });
  await failure(cluster, db.execute(INSERT));
  await cluster.clock.advance(200_000);
  answerAll();
  await cluster.clock.until(long);
  expect(cluster.a.connections).toBe(1);
});

test('a long request without a time limit does not keep a dead connection', async () => {
  const { cluster, db } = busyCluster();
  const long = db
    .execute(LONG, [], { timeoutMs: Number.POSITIVE_INFINITY })
    .catch((error: unknown) => error);
  await cluster.clock.advance(100);
  cluster.network.halfOpen('a:1');
  await failure(cluster, db.execute(INSERT));
  await cluster.clock.advance(21_000);
  expect(await long).toMatchObject({ code: 'OUTCOME_UNKNOWN' });
});

test('a dead connection is left long before the last time limit, however many calls come', async () => {
  const { cluster, db } = busyCluster();
  const long = db.execute(LONG, [], { timeoutMs: 300_000 }).catch((error: unknown) => error);
  await cluster.clock.advance(100);
  cluster.network.halfOpen('a:1');
  cluster.a.onRequest = (request, peer) => {
    if (request.type === 'run') peer.end(request.request);
  };
  const outcomes: Promise<unknown>[] = [];
  for (let second = 0; second < 15; second++) {
    const call = db.execute(INSERT, [], { timeoutMs: 5_000 });
    outcomes.push(
      call.then(
        () => 'done',
        (error) => error.outcome,
      ),
    );
    await cluster.clock.advance(1_000);
  }
  expect(cluster.a.connections).toBe(2);
  expect(await long).toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  // Once the connection is in doubt nothing is sent on it, and so nothing of that is in effect.
  const told = await cluster.clock.until(Promise.all(outcomes));
  expect(told[0]).toBe('unknown');
  expect(told.slice(2, 5)).toEqual(Array(3).fill('rolled-back'));
  expect(told.slice(-5)).toEqual(Array(5).fill('done'));
});

test('cancelled requests count as in progress until they are answered', async () => {
  // One of the four slots is not for requests that may wait for the write lock.
  const { cluster, db, answerAll } = busyCluster(4);
  const long = db.execute(LONG, [], { timeoutMs: 300_000 });
  const outcomes: unknown[] = [];
  for (let i = 0; i < 4; i++) outcomes.push((await failure(cluster, db.execute(INSERT))).outcome);
  expect(outcomes).toEqual(['unknown', 'unknown', 'rolled-back', 'rolled-back']);
  expect(cluster.a.statements).toHaveLength(3);
  answerAll();
  await cluster.clock.until(long);
});

test('a transaction with an uncertain state on a dead connection ends at once', async () => {
  const cluster = new FakeCluster();
  for (const server of cluster.servers) obey(server);
  const db = cluster.client.database('d');
  const transaction = await cluster.clock.until(db.transaction());
  await cluster.clock.until(transaction.execute(INSERT));
  cluster.network.halfOpen('a:1');
  await cluster.clock.advance(60_000);
  const start = cluster.clock.now();
  expect(await failure(cluster, transaction.commit())).toMatchObject({ outcome: 'rolled-back' });
  expect(cluster.clock.now() - start).toBeLessThan(1_000);
});

test('a pause of this process does not count against the answer to a cancelled request', async () => {
  const { cluster, db, answerAll } = busyCluster();
  await failure(cluster, db.execute(INSERT));
  cluster.clock.pause(60_000);
  // After a pause, timers run before the answer is read.
  await cluster.clock.advance(1);
  answerAll();
  obey(cluster.a);
  await cluster.clock.until(db.execute(INSERT));
  expect(cluster.a.connections).toBe(1);
});
