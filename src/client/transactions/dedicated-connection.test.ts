import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import type { Peer, RunRequest } from '../../../test/fakes/fake-server.ts';
import { QuorateError } from '../../common/base/index.ts';

const FIRST = 'select changes()';

/** Answers like one connection, which knows whether a transaction is open, unless `scripted` returns true. */
function obey(
  cluster: FakeCluster,
  scripted: (request: RunRequest, peer: Peer) => boolean = () => false,
): void {
  let inTransaction = false;
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'run' || scripted(request, peer)) return;
    const [{ sql }] = request.statements;
    if (/^begin/i.test(sql)) inTransaction = true;
    if (/^(?:commit|rollback)/i.test(sql)) inTransaction = false;
    peer.end(request.request, { inTransaction });
  };
}

async function failure(cluster: FakeCluster, promise: Promise<unknown>): Promise<QuorateError> {
  const error = await cluster.clock.until(
    promise.then(
      () => new Error('it did not fail'),
      (reason: unknown) => reason,
    ),
  );
  if (!(error instanceof QuorateError)) throw error;
  return error;
}

async function hold(cluster: FakeCluster) {
  const db = cluster.client.database('d');
  return cluster.clock.until(db.connection());
}

const LOST = { code: 'CONNECTION_LOST', outcome: 'rolled-back', retryable: false };

test('everything runs on one stream of the leader, which ends with the connection', async () => {
  const cluster = new FakeCluster();
  obey(cluster);
  const connection = await hold(cluster);
  await cluster.clock.until(connection.execute('pragma foreign_keys = off'));
  await cluster.clock.until(connection.transaction((tx) => tx.execute('drop table t')));
  await cluster.clock.until(connection.query('select 1'));
  await connection.close();
  await cluster.clock.advance(10);
  expect(cluster.a.statements).toEqual([
    FIRST,
    'pragma foreign_keys = off',
    'begin immediate',
    'drop table t',
    'commit',
    'select 1',
  ]);
  const streams = cluster.a.requests.map((request) => ('stream' in request ? request.stream : 0));
  expect(new Set(streams)).toEqual(new Set([1]));
  expect(cluster.a.requests.at(-1)?.type).toBe('close-stream');
  expect((await failure(cluster, connection.execute('select 1'))).code).toBe('CLOSED');
});

describe('when the connection is lost', () => {
  test('with its node, no call runs elsewhere, not even a read', async () => {
    const cluster = new FakeCluster();
    obey(cluster, ({ statements: [{ sql }] }, peer) => {
      if (sql === 'select 2') peer.drop();
      return sql === 'select 2';
    });
    const connection = await hold(cluster);
    cluster.lead(cluster.b);
    expect(await failure(cluster, connection.execute('select 2'))).toMatchObject(LOST);
    expect(await failure(cluster, connection.execute('delete from t'))).toMatchObject(LOST);
    const work = connection.transaction((tx) => tx.execute('delete from t'), { retries: 3 });
    expect(await failure(cluster, work)).toMatchObject(LOST);
    expect(cluster.statements).toEqual([FIRST, 'select 2']);
  });

  test('while it writes, the outcome is unknown', async () => {
    const cluster = new FakeCluster();
    obey(cluster, ({ statements: [{ sql }] }, peer) => {
      if (sql === 'delete from t') peer.drop();
      return sql === 'delete from t';
    });
    const connection = await hold(cluster);
    const error = await failure(cluster, connection.execute('delete from t'));
    expect(error).toMatchObject({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' });
    expect(await failure(cluster, connection.execute('select 1'))).toMatchObject(LOST);
  });

  test('with the leadership of its node, every call fails from then on', async () => {
    const cluster = new FakeCluster();
    let isLost = false;
    obey(cluster, ({ request }, peer) => {
      if (isLost) peer.fail(request, { code: 'TX_ABORTED', retryable: true });
      return isLost;
    });
    const connection = await hold(cluster);
    isLost = true;
    expect(await failure(cluster, connection.execute('delete from t'))).toMatchObject(LOST);
    isLost = false;
    expect(await failure(cluster, connection.execute('delete from t'))).toMatchObject(LOST);
    expect(cluster.a.statements).toEqual([FIRST, 'delete from t']);
  });
});

test('after the server has ended a transaction begun by a statement, ROLLBACK closes it', async () => {
  const cluster = new FakeCluster();
  let isAborted = false;
  obey(cluster, ({ request, statements: [{ sql }] }, peer) => {
    if (sql === 'rollback') isAborted = false;
    if (isAborted) peer.fail(request, { code: 'TX_ABORTED' });
    return isAborted;
  });
  const connection = await hold(cluster);
  await cluster.clock.until(connection.execute('begin'));
  expect(connection.inTransaction).toBe(true);
  isAborted = true;
  for (let i = 0; i < 2; i++) {
    expect((await failure(cluster, connection.execute('delete from t'))).code).toBe('TX_ABORTED');
  }
  await cluster.clock.until(connection.execute('rollback'));
  expect(connection.inTransaction).toBe(false);
  await cluster.clock.until(connection.execute('select 1'));
});

test('COMMIT reports that the server has ended the transaction, and the connection continues', async () => {
  const cluster = new FakeCluster();
  let isAborted = false;
  obey(cluster, ({ request }, peer) => {
    if (isAborted) peer.fail(request, { code: 'TX_ABORTED' });
    return isAborted;
  });
  const connection = await hold(cluster);
  await cluster.clock.until(connection.execute('begin'));
  isAborted = true;
  const error = await failure(cluster, connection.execute('commit'));
  expect(error).toMatchObject({ code: 'TX_ABORTED', outcome: 'rolled-back' });
  expect(connection.inTransaction).toBe(false);
  isAborted = false;
  await cluster.clock.until(connection.execute('select 1'));
});

test('a transaction() that cannot begin does not disturb the open transaction of the connection', async () => {
  const cluster = new FakeCluster();
  obey(cluster, ({ request, statements: [{ sql }] }, peer) => {
    if (sql !== 'begin immediate') return false;
    peer.fail(request, { code: 'SQLITE_ERROR', inTransaction: true });
    return true;
  });
  const connection = await hold(cluster);
  const begun = connection.execute('begin');
  expect((await failure(cluster, connection.transaction('write'))).code).toBe('SQLITE_ERROR');
  await cluster.clock.until(begun);
  expect(connection.inTransaction).toBe(true);
  await cluster.clock.until(connection.execute('commit'));
  expect(cluster.a.statements).toEqual([FIRST, 'begin', 'begin immediate', 'commit']);
});

test('transaction() has exclusive use of the connection', async () => {
  const cluster = new FakeCluster();
  obey(cluster);
  const connection = await hold(cluster);
  const tx = await cluster.clock.until(connection.transaction('deferred'));
  expect(connection.inTransaction).toBe(true);
  const late = await failure(cluster, connection.execute('select 1', [], { timeoutMs: 50 }));
  expect(late.code).toBe('TIMEOUT');
  expect(late.message).toContain('inside a transaction, call tx.execute');
  const next = connection.execute('select 2');
  await cluster.clock.until(tx.execute('select 3'));
  // Given up without waiting: the connection goes on once it is rolled back.
  tx.close();
  await cluster.clock.until(next);
  expect(cluster.a.statements).toEqual([FIRST, 'begin', 'select 3', 'rollback', 'select 2']);
  expect(connection.inTransaction).toBe(false);
});

describe('a failed call leaves no transaction that it has begun', () => {
  const late = { code: 'TIMEOUT', retryable: true, inTransaction: true } as const;

  test('if the server says that one is open, the connection continues after a rollback', async () => {
    const cluster = new FakeCluster();
    obey(cluster, ({ request, statements: [{ sql }] }, peer) => {
      if (/^begin/.test(sql)) peer.fail(request, late);
      return /^begin/.test(sql);
    });
    const connection = await hold(cluster);
    expect((await failure(cluster, connection.execute('begin'))).code).toBe('TIMEOUT');
    await cluster.clock.until(connection.execute('insert into t values (1)'));
    expect(connection.inTransaction).toBe(false);
    expect((await failure(cluster, connection.transaction('write'))).code).toBe('TIMEOUT');
    await cluster.clock.until(connection.execute('insert into t values (2)'));
    const [one, two] = ['insert into t values (1)', 'insert into t values (2)'];
    const sent = [FIRST, 'begin', 'rollback', one, 'begin immediate', 'rollback', two];
    expect(cluster.a.statements).toEqual(sent);
  });

  test('if there is no answer, nothing runs until the rollback is confirmed', async () => {
    const cluster = new FakeCluster();
    const unanswered: (() => void)[] = [];
    obey(cluster, ({ request, statements: [{ sql }] }, peer) => {
      if (!/^(?:begin|rollback)/.test(sql)) return false;
      unanswered.push(() => peer.end(request));
      return true;
    });
    const connection = await hold(cluster);
    const given = new AbortController();
    const begun = failure(cluster, connection.execute('begin', [], { signal: given.signal }));
    await cluster.clock.advance(10);
    given.abort();
    expect((await begun).code).toBe('ABORTED');
    const insert = 'insert into t values (1)';
    const early = await failure(cluster, connection.execute(insert, [], { timeoutMs: 6_000 }));
    expect(early).toMatchObject({ code: 'TIMEOUT', outcome: 'rolled-back' });
    expect(early.message).toContain('still being rolled back');
    expect(cluster.a.statements).toEqual([FIRST, 'begin', 'rollback']);
    for (const answer of unanswered) answer();
    await cluster.clock.until(connection.execute(insert));
    expect(cluster.a.statements).toEqual([FIRST, 'begin', 'rollback', insert]);
  });

  test('if others were sent after it, they are not acknowledged, because the connection ends', async () => {
    const cluster = new FakeCluster();
    const answers: (() => void)[] = [];
    obey(cluster, ({ request, statements: [{ sql }] }, peer) => {
      if (sql === 'begin') answers.push(() => peer.fail(request, late));
      else if (sql !== FIRST) answers.push(() => peer.end(request, { inTransaction: true }));
      return sql !== FIRST;
    });
    const connection = await hold(cluster);
    const begun = failure(cluster, connection.execute('begin'));
    const written = failure(cluster, connection.execute('insert into t values (1)'));
    await cluster.clock.advance(10);
    for (const answer of answers) answer();
    expect((await begun).code).toBe('TIMEOUT');
    expect(await written).toMatchObject(LOST);
    const next = await failure(cluster, connection.execute('insert into t values (2)'));
    expect(next).toMatchObject(LOST);
    await cluster.clock.advance(10);
    expect(cluster.a.requests.at(-1)?.type).toBe('close-stream');
  });
});

test('calls that the connection does not support are refused before anything is sent', async () => {
  const cluster = new FakeCluster();
  obey(cluster);
  const connection = await hold(cluster);
  const idle = await failure(cluster, connection.transaction('write', { idleMs: 70 }));
  expect(idle).toMatchObject({ code: 'INVALID_ARGUMENT' });
  const writing = connection.transaction((tx) => tx.execute('delete from t'), { mode: 'read' });
  expect((await failure(cluster, writing)).code).toBe('SQLITE_READONLY');
  await cluster.clock.until(connection.execute('begin'));
  expect((await failure(cluster, connection.transaction('write'))).code).toBe('TRANSACTION_OPEN');
  expect(cluster.a.statements).toEqual([FIRST, 'begin', 'rollback', 'begin']);
});
