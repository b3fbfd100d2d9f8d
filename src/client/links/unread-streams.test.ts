import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { rowBatch } from '../../../test/fakes/fake-server.ts';
import { failure } from '../../../test/fakes/obedient-server.ts';
import { LIMITS } from '../../common/base/index.ts';

const INSERT = 'insert into t values (1)';

/** Three places, all taken by streams of which one row each was read. */
async function crowded() {
  const cluster = new FakeCluster({ requestsInFlight: 3 });
  const cancelled: number[] = [];
  cluster.a.onRequest = (request, peer) => {
    if (request.type === 'cancel') {
      cancelled.push(request.request);
      peer.fail(request.request, { code: 'SQLITE_INTERRUPT' });
    } else if (request.type === 'run' && request.statements[0]?.sql === INSERT) {
      peer.end(request.request);
    } else if (request.type === 'run') {
      for (const value of [1, 2]) {
        peer.send({
          type: 'rows',
          request: request.request,
          statementIndex: 0,
          batch: rowBatch(['x'], [[value]], { more: true, next: value > 1 }),
        });
      }
    }
  };
  const db = cluster.client.database('d');
  const streams = Array.from({ length: 3 }, () => db.stream('select x from t'));
  for (const rows of streams) {
    expect(await cluster.clock.until(rows.next())).toMatchObject({ value: { x: 1 } });
    await cluster.clock.advance(10);
  }
  return { cluster, db, streams, cancelled };
}

test('an unread stream gives its request slot to a waiting call, the oldest stream first', async () => {
  const { cluster, db, streams, cancelled } = await crowded();
  await cluster.clock.until(db.execute(INSERT));
  expect(cancelled).toHaveLength(1);
  const [first, second] = streams;
  expect(await cluster.clock.until(second?.next() ?? Promise.reject())).toMatchObject({
    value: { x: 2 },
  });
  // The row that has come is still given, then the reason.
  const read = async (): Promise<void> => {
    for await (const _ of first ?? []);
  };
  const error = await failure(cluster, read());
  expect(error.code).toBe('QUERY_STALLED');
  expect(error.message).toContain('return()');
});

test('while nobody waits, a stream may stay unread', async () => {
  const { cluster, cancelled } = await crowded();
  await cluster.clock.advance(100 * LIMITS.transactionIdleMs);
  expect(cancelled).toEqual([]);
});

test('a call that times out behind unread streams names them in its error', async () => {
  const { cluster, db } = await crowded();
  const error = await failure(cluster, db.execute(INSERT, [], { timeoutMs: 1000 }));
  expect(error).toMatchObject({ code: 'TIMEOUT', outcome: 'rolled-back' });
  expect(error.message).toContain(
    '3 of which are streams whose rows the application is not reading',
  );
});
