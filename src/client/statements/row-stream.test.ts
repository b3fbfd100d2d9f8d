import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { type Peer, type RunRequest, result, rowBatch } from '../../../test/fakes/fake-server.ts';

/** Sends `batches` batches of two rows, never more than two ahead of the credits. Tells how many were sent. */
function serveBatches(cluster: FakeCluster, batches: number): { sent: number; cancelled: boolean } {
  const state = { sent: 0, cancelled: false };
  let allowed = 2;
  let running: { run: RunRequest; peer: Peer } | undefined;
  const send = () => {
    while (running !== undefined && state.sent < allowed && state.sent < batches) {
      const n = state.sent++;
      const more = n < batches - 1;
      const batch = rowBatch(['n'], [[2 * n], [2 * n + 1]], { more, next: n > 0 });
      const { run, peer } = running;
      peer.send({ type: 'rows', request: run.request, statementIndex: 0, batch });
      if (!more) peer.end(run.request, { results: [result({ columns: ['n'] })] });
    }
  };
  cluster.a.onRequest = (request, peer) => {
    if (request.type === 'run') running = { run: request, peer };
    if (request.type === 'credit') allowed += request.batches;
    if (request.type === 'cancel') {
      state.cancelled = true;
      running = undefined;
      peer.fail(request.request, { code: 'SQLITE_INTERRUPT' });
    }
    send();
  };
  return state;
}

test('a stream yields all rows in order', async () => {
  const cluster = new FakeCluster();
  serveBatches(cluster, 20);
  const db = cluster.client.database('d');
  const read = async () => {
    const rows: unknown[] = [];
    for await (const row of db.stream('select n')) rows.push(row);
    return rows;
  };
  const rows = await cluster.clock.until(read());
  expect(rows).toEqual(Array.from({ length: 40 }, (_, n) => ({ n })));
});

test('the server is never more than two batches ahead of the reader', async () => {
  const cluster = new FakeCluster();
  const state = serveBatches(cluster, 20);
  const stream = cluster.client.database('d').stream('select n');
  for (let i = 0; i < 10; i++) {
    await cluster.clock.until(stream.next());
    await cluster.clock.advance(50);
    expect(state.sent).toBe(Math.floor(i / 2) + 3);
  }
});

test('a stream of a transaction lets the next statement run, and keeps the rows for its reader', async () => {
  const cluster = new FakeCluster();
  const state = serveBatches(cluster, 20);
  const readBatches = cluster.a.onRequest;
  const waiting: (() => void)[] = [];
  cluster.a.onRequest = (request, peer) => {
    const isQuery = request.type === 'run' && request.statements[0].sql === 'select n';
    if (request.type !== 'run' || isQuery) readBatches(request, peer);
    else waiting.push(() => peer.end(request.request, { inTransaction: true }));
    // The server answers in order, as on every stream.
    if (state.sent === 0 || state.sent === 20) for (const answer of waiting.splice(0)) answer();
  };
  const tx = await cluster.clock.until(cluster.client.database('d').transaction('read'));
  const stream = tx.stream('select n');
  expect(await cluster.clock.until(stream.next())).toMatchObject({ value: { n: 0 } });
  await cluster.clock.until(tx.execute('select 1'));
  const rest: unknown[] = [];
  await cluster.clock.until(
    (async () => {
      for await (const row of stream) rest.push(row);
    })(),
  );
  expect(rest).toEqual(Array.from({ length: 39 }, (_, n) => ({ n: n + 1 })));
});

test('leaving early ends the statement at the server', async () => {
  const cluster = new FakeCluster();
  const state = serveBatches(cluster, 1_000);
  const db = cluster.client.database('d');
  const read = async () => {
    for await (const row of db.stream<{ n: number }>('select n')) if (row.n === 5) return row.n;
    return undefined;
  };
  expect(await cluster.clock.until(read())).toBe(5);
  await cluster.clock.advance(50);
  expect(state.cancelled).toBe(true);
  expect(state.sent).toBeLessThan(8);
  await db.close();
  expect(cluster.a.connections).toBe(1);
});

test('nothing is sent before the first row is requested', async () => {
  const cluster = new FakeCluster();
  const stream = cluster.client.database('d').stream('select n');
  await cluster.clock.advance(100);
  expect(cluster.a.requests).toEqual([]);
  await stream.return?.();
  expect(await stream.next()).toEqual({ done: true, value: undefined });
});

test('a stream that breaks after its first rows is not restarted', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'run') return;
    const batch = rowBatch(['n'], [[1]], { more: true });
    peer.send({ type: 'rows', request: request.request, statementIndex: 0, batch });
    cluster.clock.after(20, () => peer.drop());
  };
  const stream = cluster.client.database('d').stream('select n');
  expect((await cluster.clock.until(stream.next())).value).toEqual({ n: 1 });
  await expect(cluster.clock.until(stream.next())).rejects.toMatchObject({
    code: 'CONNECTION_LOST',
    retryable: true,
  });
  expect(await stream.next()).toEqual({ done: true, value: undefined });
  expect(cluster.a.statements).toHaveLength(1);
});

test('a stream that breaks before its first rows is restarted', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'run') return;
    if (cluster.a.statements.length === 1) peer.drop();
    else peer.rows(request.request, ['n'], [[1]]);
  };
  const stream = cluster.client.database('d').stream('select n');
  expect((await cluster.clock.until(stream.next())).value).toEqual({ n: 1 });
});

test('if a server stops sending, the stream ends with an error', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'run') return;
    const batch = rowBatch(['n'], [[1]], { more: true });
    peer.send({ type: 'rows', request: request.request, statementIndex: 0, batch });
  };
  const stream = cluster.client.database('d').stream('select n');
  await cluster.clock.until(stream.next());
  await expect(cluster.clock.until(stream.next())).rejects.toMatchObject({ code: 'TIMEOUT' });
});

test('an empty result has no rows', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = (request, peer) => {
    if (request.type === 'run') peer.rows(request.request, ['n'], []);
  };
  const stream = cluster.client.database('d').stream('select n');
  expect(await cluster.clock.until(stream.next())).toEqual({ done: true, value: undefined });
});

test('several readers share the rows', async () => {
  const cluster = new FakeCluster();
  serveBatches(cluster, 10);
  const stream = cluster.client.database('d').stream<{ n: number }>('select n');
  const first = await cluster.clock.until(Promise.all([1, 2, 3].map(() => stream.next())));
  expect(first.map(({ value }) => value)).toEqual([{ n: 0 }, { n: 1 }, { n: 2 }]);
  const seen: number[] = [];
  const read = async () => {
    for await (const { n } of stream) seen.push(n);
  };
  await cluster.clock.until(Promise.all([read(), read()]));
  expect(seen).toEqual(Array.from({ length: 17 }, (_, n) => n + 3));
});

test('each waiting reader learns that the stream has failed', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = (request, peer) => {
    if (request.type === 'run') peer.fail(request.request, { code: 'SQLITE_CORRUPT' });
  };
  const stream = cluster.client.database('d').stream('select n');
  const settled = Promise.allSettled([stream.next(), stream.next()]);
  expect(await cluster.clock.until(settled)).toMatchObject([
    { reason: { code: 'SQLITE_CORRUPT' } },
    { reason: { code: 'SQLITE_CORRUPT' } },
  ]);
  expect(await stream.next()).toEqual({ done: true, value: undefined });
});

test('a reader that leaves ends the wait of the others', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = () => undefined;
  const stream = cluster.client.database('d').stream('select n');
  const waiting = stream.next();
  await cluster.clock.advance(50);
  await stream.return?.();
  expect(await cluster.clock.until(waiting)).toEqual({ done: true, value: undefined });
});

test('a stream with a time limit waits that long for the first rows of a large sort', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'run') return;
    cluster.clock.after(45_000, () => peer.rows(request.request, ['n'], [[1]]));
  };
  const stream = cluster.client.database('d').stream('select n', [], { timeoutMs: 60_000 });
  expect((await cluster.clock.until(stream.next())).value).toEqual({ n: 1 });
});

test('a stream waits 30 s for rows even if its database has a shorter time limit', async () => {
  const cluster = new FakeCluster();
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'run') return;
    cluster.clock.after(25_000, () => peer.rows(request.request, ['n'], [[1]]));
  };
  const stream = cluster.client.database('d', { timeoutMs: 2_000 }).stream('select n');
  expect((await cluster.clock.until(stream.next())).value).toEqual({ n: 1 });
});

test.each([60_000, Number.POSITIVE_INFINITY])(
  'a stream waits longer than 30 s for rows if its database has the time limit %d',
  async (timeoutMs) => {
    const cluster = new FakeCluster();
    cluster.a.onRequest = (request, peer) => {
      if (request.type !== 'run') return;
      cluster.clock.after(45_000, () => peer.rows(request.request, ['n'], [[1]]));
    };
    const stream = cluster.client.database('d', { timeoutMs }).stream('select n');
    expect((await cluster.clock.until(stream.next())).value).toEqual({ n: 1 });
  },
);

test.each(['database', 'session', 'transaction'] as const)(
  'a stream of a %s fails if no rows come within the longer time limit of the database',
  async (kind) => {
    const cluster = new FakeCluster();
    cluster.a.onRequest = (request, peer) => {
      const isBegin = request.type === 'run' && request.statements[0].sql === 'begin';
      if (isBegin) peer.end(request.request, { inTransaction: true });
    };
    const database = cluster.client.database('d', { timeoutMs: 40_000 });
    const transaction = await cluster.clock.until(database.transaction('read'));
    const stream = { database, session: database.session(), transaction }[kind].stream('select n');
    await expect(cluster.clock.until(stream.next())).rejects.toMatchObject({
      code: 'TIMEOUT',
      message: expect.stringContaining('received no rows for 40000 ms'),
    });
  },
);

test('a stream whose rows keep coming may last longer than the time limit of its database', async () => {
  const cluster = new FakeCluster();
  serveBatches(cluster, 5);
  const stream = cluster.client.database('d', { timeoutMs: 2_000 }).stream('select n');
  for (let n = 0; n < 10; n++) {
    expect((await cluster.clock.until(stream.next())).value).toEqual({ n });
    await cluster.clock.advance(1_000);
  }
});
