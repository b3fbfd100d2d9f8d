import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import type { FakeServer, Peer } from '../../../test/fakes/fake-server.ts';

/** Gives the write lock to one stream after another, as a server does. Other statements are answered at once. */
function takeTurns(server: FakeServer): { inFlightMax: number } {
  const seen = { inFlightMax: 0 };
  const waiting: { readonly stream: number; readonly begin: () => void }[] = [];
  let holder = 0;
  const next = (): void => {
    const first = waiting.shift();
    holder = first?.stream ?? 0;
    first?.begin();
  };
  server.onRequest = (request, peer: Peer) => {
    if (request.type === 'close-stream' && request.stream === holder) next();
    if (request.type !== 'run') return;
    const [{ sql }] = request.statements;
    const { stream } = request;
    const end = (inTransaction: boolean) => peer.end(request.request, { inTransaction });
    if (/^begin immediate|^autocommit/.test(sql)) {
      waiting.push({
        stream,
        begin: () => {
          end(stream !== 0);
          if (stream === 0) next();
        },
      });
      seen.inFlightMax = Math.max(seen.inFlightMax, waiting.length);
      if (holder === 0) next();
      return;
    }
    end(sql !== 'commit');
    if (sql === 'commit') next();
  };
  return seen;
}

test('many transactions that wait for the write lock leave request slots for the one that holds it', async () => {
  const cluster = new FakeCluster({ requestsInFlight: 8 });
  const seen = takeTurns(cluster.a);
  const db = cluster.client.database('d');
  const all = Array.from({ length: 50 }, () =>
    db.transaction(async (tx) => {
      await tx.query('select 1');
      await tx.execute('insert 1');
    }),
  );
  await cluster.clock.until(Promise.all(all));
  expect(cluster.a.statements.filter((sql) => sql === 'commit')).toHaveLength(50);
  expect(seen.inFlightMax).toBeLessThan(8);
});

test('transactions that time out in a long queue of writers get an error with advice', async () => {
  const cluster = new FakeCluster({ requestsInFlight: 8 });
  takeTurns(cluster.a);
  const db = cluster.client.database('d');
  const { clock } = cluster;
  const all = Array.from({ length: 50 }, () =>
    db.transaction(() => new Promise((resolve) => clock.after(1_000, () => resolve('done')))),
  );
  const results = await clock.until(Promise.allSettled(all));
  const failed = results.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []));
  expect(failed.length).toBeGreaterThan(10);
  expect(failed.length).toBeLessThan(30);
  for (const error of failed) {
    expect(error).toMatchObject({
      code: 'TIMEOUT',
      message: expect.stringMatching(
        /\d+ transactions of this client are queued .* use batch\(\) for /,
      ),
    });
  }
});

test('a BEGIN that times out does not blame a queue of writers if only read transactions have ended', async () => {
  const cluster = new FakeCluster();
  takeTurns(cluster.a);
  const db = cluster.client.database('d');
  const { clock } = cluster;
  await clock.until(db.transaction('write'));
  const blocked = db.transaction('write').catch((error: unknown) => error);
  (await clock.until(db.transaction('read'))).close();
  expect(await clock.until(blocked)).toMatchObject({
    code: 'TIMEOUT',
    message: expect.stringContaining('this client has an open write transaction'),
  });
});

test('transactions on many dedicated connections all finish, even if their BEGIN is not awaited', async () => {
  const cluster = new FakeCluster({ requestsInFlight: 8 });
  takeTurns(cluster.a);
  const db = cluster.client.database('d');
  const transact = async () => {
    const connection = await db.connection();
    const sent = ['begin immediate', 'insert 1', 'insert 2', 'commit'].map((sql) =>
      connection.execute(sql),
    );
    await Promise.all(sent);
    await connection.close();
  };
  await cluster.clock.until(Promise.all(Array.from({ length: 50 }, transact)));
  expect(cluster.a.statements.filter((sql) => sql === 'commit')).toHaveLength(50);
});

test('transactions that have begun continue before others begin', async () => {
  const cluster = new FakeCluster({ requestsInFlight: 8 });
  let open = 0;
  let openMax = 0;
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'run') return;
    const [{ sql }] = request.statements;
    if (sql === 'begin') openMax = Math.max(openMax, ++open);
    if (sql === 'commit') open--;
    cluster.clock.after(1, () => peer.end(request.request, { inTransaction: sql !== 'commit' }));
  };
  const db = cluster.client.database('d');
  for (const mode of ['read', 'deferred'] as const) {
    const read = () => db.transaction((tx) => tx.query('select 1'), { mode });
    await cluster.clock.until(Promise.all(Array.from({ length: 100 }, read)));
  }
  expect(openMax).toBeLessThan(20);
});
