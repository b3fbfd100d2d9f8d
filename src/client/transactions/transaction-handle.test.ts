import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { failure, obey } from '../../../test/fakes/obedient-server.ts';
import type { Transaction } from '../types/index.ts';

const work = async (tx: Transaction) => {
  await tx.execute('insert 1');
  return 'done';
};

test('the transaction of a function that returns is committed, on one stream', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const db = cluster.client.database('d');
  expect(await cluster.clock.until(db.transaction(work))).toBe('done');
  expect(cluster.a.statements).toEqual(['begin immediate', 'insert 1', 'commit']);
  await cluster.clock.advance(10);
  const inside = cluster.a.requests.flatMap((request) =>
    request.type === 'run' ? [request.inTransaction] : [],
  );
  expect(inside).toEqual([false, true, true]);
  const streams = cluster.a.requests.map((request) => ('stream' in request ? request.stream : 0));
  expect(new Set(streams)).toEqual(new Set([1]));
  expect(cluster.a.requests.at(-1)?.type).toBe('close-stream');
});

test.each([
  ['write', 'begin immediate', false],
  ['deferred', 'begin', false],
  ['read', 'begin', true],
] as const)('mode %s begins with %s', async (mode, sql, readOnly) => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction(mode, { idleMs: 700 }));
  expect(cluster.a.statements).toEqual([sql]);
  expect(cluster.a.requests[0]).toMatchObject({ type: 'open-stream', readOnly, idleMs: 700 });
  await cluster.clock.until(tx.rollback());
  expect(tx.closed).toBe(true);
});

test('the transaction of a function that throws is rolled back, and the error is passed on', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const db = cluster.client.database('d');
  const own = new TypeError('mine');
  const run = db.transaction(async (tx) => {
    await tx.execute('insert 1');
    throw own;
  });
  await expect(cluster.clock.until(run)).rejects.toBe(own);
  expect(cluster.a.statements).toEqual(['begin immediate', 'insert 1', 'rollback']);
});

test('begin is repeated until a leader accepts it', async () => {
  const cluster = new FakeCluster();
  let refusals = 0;
  obey(cluster.a, (request, peer) => {
    if (++refusals > 3) return false;
    peer.fail(request.request, { code: 'NOT_LEADER', retryable: true, outcome: 'rolled-back' });
    return true;
  });
  const db = cluster.client.database('d');
  await cluster.clock.until(db.transaction(work));
  expect(cluster.a.statements.filter((sql) => sql === 'begin immediate')).toHaveLength(4);
});

test('a transaction is rolled back if its connection is lost in the middle', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request, peer) => {
    if (request.statements[0].sql === 'insert 1') peer.drop();
    return request.statements[0].sql === 'insert 1';
  });
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  expect(await failure(cluster, tx.execute('insert 1'))).toMatchObject({
    code: 'CONNECTION_LOST',
    outcome: 'rolled-back',
    retryable: true,
  });
  expect(tx.closed).toBe(true);
  expect(await failure(cluster, tx.execute('insert 2'))).toMatchObject({
    code: 'TX_ABORTED',
    outcome: 'rolled-back',
  });
  expect((await failure(cluster, tx.commit())).code).toBe('TX_ABORTED');
  expect(cluster.statements).toEqual(['begin immediate', 'insert 1']);
});

test('a COMMIT with an unknown outcome stays unknown, even if the function ignores the error', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request, peer) => {
    if (request.statements[0].sql !== 'commit') return false;
    peer.drop();
    return true;
  });
  const db = cluster.client.database('d');
  let runs = 0;
  const run = db.transaction(
    async (tx) => {
      runs++;
      await tx.commit().catch(() => undefined);
      await tx.execute('insert 2');
    },
    { retries: 5 },
  );
  expect(await failure(cluster, run)).toMatchObject({
    code: 'TX_ABORTED',
    outcome: 'unknown',
    retryable: false,
  });
  expect(runs).toBe(1);
});

test('a loss of leadership closes the transaction, even if the node still has it', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request, peer) => {
    if (request.kind !== 'script') return false;
    const lost = { code: 'LEADERSHIP_LOST', outcome: 'rolled-back', retryable: true } as const;
    peer.fail(request.request, { ...lost, inTransaction: true });
    return true;
  });
  const tx = await cluster.clock.until(cluster.client.database('d').transaction('write'));
  expect((await failure(cluster, tx.executeMultiple('insert 1'))).outcome).toBe('rolled-back');
  expect(tx.closed).toBe(true);
});

test('a script that commits and then fails is not reported as rolled back', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request, peer) => {
    if (request.kind !== 'script') return false;
    const result = { rowsAffected: 0, lastInsertRowid: 0n, columns: [], columnTypes: [] };
    const results = [result, result];
    peer.fail(request.request, { code: 'SQLITE_ERROR', inTransaction: false, results });
    return true;
  });
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  const error = await failure(cluster, tx.executeMultiple('insert 1; commit; nonsense'));
  expect(error.code).toBe('SQLITE_ERROR');
  expect(error.outcome).toBe('unknown');
  expect((await failure(cluster, tx.execute('insert 2'))).outcome).not.toBe('rolled-back');
});

test('if the connection is lost during COMMIT, the outcome is unknown and the function is not repeated', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request, peer) => {
    if (request.statements[0].sql !== 'commit') return false;
    peer.drop();
    return true;
  });
  const db = cluster.client.database('d');
  let runs = 0;
  const run = db.transaction(
    async () => {
      runs++;
    },
    { retries: 5 },
  );
  expect(await failure(cluster, run)).toMatchObject({
    code: 'OUTCOME_UNKNOWN',
    outcome: 'unknown',
    retryable: false,
  });
  expect(runs).toBe(1);
});

test.each(['lost', 'unknown'])(
  'a read-only transaction whose COMMIT is %s is repeated',
  async (end) => {
    const cluster = new FakeCluster();
    let runs = 0;
    obey(cluster.a, (request, peer) => {
      if (request.statements[0].sql !== 'commit' || runs > 1) return false;
      if (end === 'lost') peer.drop();
      else
        peer.fail(request.request, {
          code: 'LEADERSHIP_LOST',
          outcome: 'unknown',
          retryable: true,
        });
      return true;
    });
    const db = cluster.client.database('d');
    const run = db.transaction(async () => ++runs, { mode: 'read', retries: 1 });
    expect(await cluster.clock.until(run)).toBe(2);
  },
);

test.each(['rolled-back', 'unknown', 'committed'] as const)(
  'COMMIT that fails with outcome %s',
  async (outcome) => {
    const cluster = new FakeCluster();
    let commits = 0;
    obey(cluster.a, (request, peer) => {
      if (request.statements[0].sql !== 'commit' || ++commits > 1) return false;
      peer.fail(request.request, { code: 'LEADERSHIP_LOST', outcome, retryable: true });
      return true;
    });
    const db = cluster.client.database('d');
    let runs = 0;
    const run = db.transaction(
      async () => {
        runs++;
      },
      { retries: 2 },
    );
    if (outcome === 'rolled-back') await cluster.clock.until(run);
    else expect((await failure(cluster, run)).outcome).toBe(outcome);
    expect(runs).toBe(outcome === 'rolled-back' ? 2 : 1);
  },
);

test('without retries a function runs once', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request, peer) => {
    if (request.statements[0].sql !== 'insert 1') return false;
    peer.fail(request.request, { code: 'SQLITE_BUSY', retryable: true, inTransaction: true });
    return true;
  });
  const db = cluster.client.database('d');
  expect((await failure(cluster, db.transaction(work))).code).toBe('SQLITE_BUSY');
  expect(cluster.a.statements).toEqual(['begin immediate', 'insert 1', 'rollback']);
});

test('an SQL error leaves the transaction open, while an abort by the server ends it', async () => {
  const cluster = new FakeCluster();
  let inTransaction = true;
  obey(cluster.a, (request, peer) => {
    if (request.statements[0].sql !== 'bad') return false;
    peer.fail(request.request, { inTransaction });
    return true;
  });
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  const first = await failure(cluster, tx.execute('bad'));
  expect([first.outcome, tx.closed]).toEqual([undefined, false]);
  await cluster.clock.until(tx.execute('good'));
  inTransaction = false;
  const second = await failure(cluster, tx.execute('bad'));
  expect([second.outcome, tx.closed]).toEqual(['rolled-back', true]);
});

test('a statement that times out ends its transaction', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request) => request.statements[0].sql === 'slow');
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  const run = tx.execute('slow', [], { timeoutMs: 100 });
  expect(await failure(cluster, run)).toMatchObject({ code: 'TIMEOUT', outcome: 'rolled-back' });
  expect(tx.closed).toBe(true);
  await cluster.clock.advance(10);
  expect(cluster.a.requests.slice(-2).map(({ type }) => type)).toEqual(['cancel', 'close-stream']);
});

test('a transaction is not committed after its deadline, even if no timer could fire', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const computes = async (tx: Transaction) => {
    await work(tx);
    cluster.clock.pause(600);
  };
  const late = cluster.client.database('d').transaction(computes, { timeoutMs: 200 });
  expect(await failure(cluster, late)).toMatchObject({ code: 'TIMEOUT', outcome: 'rolled-back' });
  expect(cluster.a.statements).toEqual(['begin immediate', 'insert 1']);
});

test('a statement that the server interrupted for its time limit fails with TIMEOUT', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request) => request.statements[0].sql === 'slow');
  const { onRequest } = cluster.a;
  cluster.a.onRequest = (request, peer) => {
    if (request.type !== 'cancel') onRequest(request, peer);
    else peer.fail(request.request, { code: 'SQLITE_INTERRUPT', inTransaction: false });
  };
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  const run = tx.execute('slow', [], { timeoutMs: 100 });
  expect(await failure(cluster, run)).toMatchObject({ code: 'TIMEOUT', outcome: 'rolled-back' });
  expect(tx.closed).toBe(true);
});

test('savepoint: released when the function returns, rolled back when it throws', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  await cluster.clock.until(tx.savepoint((inner) => inner.execute('insert 1')));
  const failing = tx.savepoint(() => Promise.reject(new Error('no')));
  await expect(cluster.clock.until(failing)).rejects.toThrow('no');
  await cluster.clock.until(tx.commit());
  expect(cluster.a.statements).toEqual([
    'begin immediate',
    'savepoint quorate_1',
    'insert 1',
    'release quorate_1',
    'savepoint quorate_2',
    'rollback to quorate_2',
    'release quorate_2',
    'commit',
  ]);
});

test('a batch in a transaction is undone as a whole', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, (request, peer) => {
    if (request.statements[0].sql !== 'bad') return false;
    peer.fail(request.request, { inTransaction: true });
    return true;
  });
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  const error = await failure(cluster, tx.batch(['insert 1', 'bad', 'insert 2']));
  expect(error.statementIndex).toBe(1);
  expect(cluster.a.statements.slice(-4)).toEqual([
    'insert 1',
    'bad',
    'rollback to quorate_1',
    'release quorate_1',
  ]);
  expect(tx.closed).toBe(false);
});

test('an abandoned transaction is rolled back', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const db = cluster.client.database('d');
  const use = async () => {
    await using tx = await db.transaction('write');
    await tx.execute('insert 1');
  };
  await cluster.clock.until(use());
  expect(cluster.a.statements.at(-1)).toBe('rollback');
  const open = await cluster.clock.until(db.transaction('write'));
  await cluster.clock.until(db.close());
  expect(open.closed).toBe(true);
  await cluster.clock.advance(10);
  expect(cluster.a.requests.at(-1)?.type).toBe('close-stream');
});

test('the index of a commit is in the token of the session', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const session = cluster.client.database('d').session();
  await cluster.clock.until(session.transaction(work));
  expect(session.token).toBe('1.9');
});

test('COMMIT as text ends the transaction', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  await cluster.clock.until(tx.execute('commit'));
  expect(tx.closed).toBe(true);
  expect((await failure(cluster, tx.execute('insert 1'))).code).toBe('TX_CLOSED');
});

test('if an answer says that no transaction is open, the commit fails with TX_ABORTED', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, ({ request, statements: [{ sql }] }, peer) => {
    if (sql !== 'select 1') return false;
    peer.end(request, { inTransaction: false });
    return true;
  });
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write'));
  await cluster.clock.until(tx.execute('select 1'));
  const error = await failure(cluster, tx.commit());
  expect(error).toMatchObject({ code: 'TX_ABORTED', outcome: 'rolled-back', retryable: true });
});

test('the methods of a prepared statement work without their object', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a);
  const run = cluster.client.database('d').transaction(async (tx) => {
    const { execute, all, first } = tx.prepare('insert ?');
    for (const method of [execute, all, first]) await method([1]);
  });
  await cluster.clock.until(run);
  expect(cluster.a.statements.filter((sql) => sql === 'insert ?')).toHaveLength(3);
});

test('a statement that arrives after the end of its transaction reports why that has ended', async () => {
  const cluster = new FakeCluster();
  obey(cluster.a, ({ request, statements: [{ sql }] }, peer) => {
    if (sql.startsWith('begin')) return false;
    const late = { code: 'STREAM_NOT_FOUND', retryable: true, outcome: 'rolled-back' } as const;
    cluster.clock.after(20, () => peer.fail(request, late));
    return true;
  });
  const abort = new AbortController();
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('write', { signal: abort.signal }));
  cluster.clock.after(10, () => abort.abort());
  const own = { signal: new AbortController().signal };
  const error = await failure(cluster, tx.execute('insert into t values (1)', [], own));
  expect(error).toMatchObject({ code: 'ABORTED', outcome: 'rolled-back' });
});
