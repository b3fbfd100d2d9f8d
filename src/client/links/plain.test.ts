import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import type { FakeServer } from '../../../test/fakes/fake-server.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { QuorateError, type Value } from '../../common/base/index.ts';
import {
  areUsable,
  type ClientResponse,
  type DecodedRequest,
  RowSetWriter,
} from '../../common/wire/index.ts';
import { runRaw } from '../handles/access.ts';
import { plainFailure } from './plain-failure.ts';

type Answer = readonly ClientResponse[] | undefined;

function notLeader(): readonly ClientResponse[] {
  return [{ type: 'failure', code: 10250, message: 'not leader' }];
}

/** Makes the servers answer as C nodes of which `leader` leads; `scripted` may answer instead. */
function asC(
  cluster: FakeCluster,
  leader: FakeServer,
  scripted: (request: DecodedRequest) => Answer = () => undefined,
): void {
  for (const server of cluster.servers) {
    server.onPlain = (request) => {
      switch (request.type) {
        case 'leader':
          return [{ type: 'server', id: leader.id, address: leader.address }];
        case 'cluster':
          return [
            {
              type: 'servers',
              format: 1,
              servers: cluster.servers.map(({ id, address }) => ({ id, address, role: 'voter' })),
            },
          ];
        case 'open':
          return server === leader ? [{ type: 'db', db: 0 }] : notLeader();
        case 'exec-sql':
          return scripted(request) ?? [{ type: 'result', lastInsertRowid: 5n, rowsAffected: 2n }];
        case 'query-sql':
          return scripted(request) ?? [{ type: 'rows', body: rows(['x'], ['INTEGER'], [[1n]]) }];
        default:
          return scripted(request) ?? [{ type: 'empty' }];
      }
    };
  }
}

function rows(
  columns: readonly string[],
  types: readonly string[],
  values: readonly (readonly (bigint | string | null)[])[],
  more = false,
): Uint8Array {
  const writer = new RowSetWriter();
  writer.beginFirst(columns, types);
  for (const row of values) {
    writer.beginRow();
    for (const value of row) {
      if (value === null) writer.null();
      else if (typeof value === 'bigint') writer.integer(value);
      else writer.text(new TextEncoder().encode(value));
    }
  }
  return writer.end(more).subarray(8);
}

function sqlOf(server: FakeServer): string[] {
  return server.plainRequests.flatMap((request) =>
    request.type === 'exec-sql' || request.type === 'query-sql' ? [request.sql] : [],
  );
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

const INSERT = 'insert into t values (1)';

test.each(['failure', 'silent'] as const)(
  'C nodes that answer Hello with %s (S15)',
  async (speaks) => {
    const cluster = new FakeCluster({ speaks });
    asC(cluster, cluster.b);
    const db = cluster.client.database('d');
    const written = await cluster.clock.until(db.execute(INSERT));
    expect([written.rowsAffected, written.lastInsertRowid, written.index]).toEqual([2, 5n, 0]);
    expect(written.executedBy).toEqual({ id: 2n, address: 'b:1' });
    expect(await cluster.clock.until(db.query('select x from t'))).toEqual([{ x: 1 }]);
    expect(sqlOf(cluster.b)).toEqual([INSERT, 'select x from t']);
    expect(sqlOf(cluster.a)).toEqual([]);
  },
);

test('a statement that a C node has completed but not replicated has an unknown outcome', () => {
  const error = plainFailure(1, 'no more rows available', true);
  expect(error).toMatchObject({ code: 'LEADERSHIP_LOST', outcome: 'unknown', retryable: false });
  expect(plainFailure(1, 'no more rows available', false).outcome).toBeUndefined();
});

test('an error code of Quorate that C dqlite does not have survives the plain protocol', () => {
  const error = plainFailure(1, 'SCHEMA_UNDECLARED: sessions must declare', false);
  expect(error).toMatchObject({ code: 'SCHEMA_UNDECLARED', outcome: 'rolled-back' });
  expect(error.message).toBe('sessions must declare');
  const foreign = plainFailure(1, 'OTHER: no such table', false);
  expect(foreign).toMatchObject({ code: 'SQLITE_ERROR', message: 'OTHER: no such table' });
});

test('a Quorate node that is too busy to say Hello is not mistaken for an old one', async () => {
  const cluster = new FakeCluster({}, { servers: ['a:1'] });
  asC(cluster, cluster.a);
  cluster.a.helloDelayMs = 4_000;
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  expect(sqlOf(cluster.a)).toEqual([]);
  expect(cluster.a.statements).toEqual([INSERT]);
});

test('a recent C node that is slow to refuse Hello is not mistaken for an old one', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' }, { servers: ['a:1'] });
  asC(cluster, cluster.a);
  cluster.a.helloDelayMs = 4_000;
  const db = cluster.client.database('d');
  const returning = 'insert into t values (1) returning x';
  // An old one would not replicate it.
  expect(await cluster.clock.until(db.query(returning))).toEqual([{ x: 1 }]);
  expect(sqlOf(cluster.a)).toEqual([returning]);
});

test('a session without an index reads linearizably until it gets one (S15)', async () => {
  const cluster = new FakeCluster({ speaks: 'silent' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d', { readFrom: 'b:1' });
  const session = db.session();
  await cluster.clock.until(session.execute(INSERT));
  const { token } = session;
  // The servers are replaced one after another.
  for (const server of cluster.servers) {
    cluster.network.stop(server.address);
    server.speaks = 'extension';
    server.start();
  }
  await cluster.clock.until(db.query('select x from t'));
  cluster.b.onRequest = (request, peer) => peer.rows(request.request, ['x'], [[1]], 50);
  cluster.b.requests.length = 0;
  await cluster.clock.until(session.query('select x from t'));
  await cluster.clock.until(session.query('select x from t'));
  await cluster.clock.until(db.session(token).query('select x from t'));
  expect(cluster.b.requests).toMatchObject([
    { consistency: 'linearizable' },
    { consistency: 'session', minimumIndex: 50 },
    { consistency: 'linearizable' },
  ]);
});

test('a connection that was idle for long is not used again, since the network may have forgotten it', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  cluster.network.halfOpen('a:1');
  await cluster.clock.advance(60_000);
  await cluster.clock.until(db.execute(INSERT));
  expect(sqlOf(cluster.a)).toEqual([INSERT, INSERT]);
});

test('rows arrive in several batches, and NULL in a DATETIME column stays NULL', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a, (request) =>
    request.type === 'query-sql'
      ? [
          { type: 'rows', body: rows(['x', 't'], ['', 'DATETIME'], [[1n, null]], true) },
          { type: 'rows', body: rows(['x', 't'], ['', 'DATETIME'], [[2n, 'noon']]) },
        ]
      : undefined,
  );
  const db = cluster.client.database('d');
  expect(await cluster.clock.until(db.query('select x, t from t'))).toEqual([
    { x: 1, t: null },
    { x: 2, t: 'noon' },
  ]);
});

test('named parameters are sent by position', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  let sent: readonly Value[] = [];
  asC(cluster, cluster.a, (request) => {
    if (request.type === 'query-sql' && areUsable(request.parameters)) sent = request.parameters;
    return undefined;
  });
  const db = cluster.client.database('d');
  await cluster.clock.until(db.query('select :b, ?3, @a, :b', { a: 1.5, ':b': 'x', 3: 'y' }));
  expect(sent).toEqual(['x', null, 'y', 1.5]);
});

test('a whole number is sent as an integer, or as a float where values are exact', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  const sent: (readonly Value[])[] = [];
  asC(cluster, cluster.a, (request) => {
    if (request.type === 'exec-sql' && areUsable(request.parameters)) sent.push(request.parameters);
    return undefined;
  });
  const db = cluster.client.database('d');
  const sql = 'insert into t values (?)';
  await cluster.clock.until(db.execute(sql, [1]));
  const parameters = { kind: 'positional', values: [1, 2n], exact: true } as const;
  const exact = runRaw(db, {
    kind: 'statement',
    mode: 'write',
    statements: [{ sql, parameters }],
    rows: () => () => undefined,
  });
  await cluster.clock.until(exact);
  expect(sent).toEqual([[1n], [1, 2n]]);
});

test('a batch is a transaction; a failing one is rolled back', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a, (request) =>
    request.type === 'exec-sql' && request.sql === 'bad'
      ? [{ type: 'failure', code: 2067, message: 'UNIQUE constraint failed: t.x' }]
      : undefined,
  );
  const db = cluster.client.database('d');
  await cluster.clock.until(db.batch([INSERT, 'select x from t']));
  expect(sqlOf(cluster.a)).toEqual(['begin immediate', INSERT, 'select x from t', 'commit']);
  const error = await failure(cluster, db.batch([INSERT, 'bad', INSERT]));
  expect(error).toMatchObject({
    code: 'SQLITE_CONSTRAINT',
    extendedCode: 'SQLITE_CONSTRAINT_UNIQUE',
    rawCode: 2067,
    statementIndex: 1,
    outcome: 'rolled-back',
  });
  expect(sqlOf(cluster.a).slice(4)).toEqual(['begin immediate', INSERT, 'bad', 'rollback']);
});

test('a transaction has a connection of its own', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  const before = cluster.a.connections;
  const tx = await cluster.clock.until(db.transaction('write'));
  await cluster.clock.until(tx.execute('insert 1'));
  await cluster.clock.until(db.execute('insert 2'));
  await cluster.clock.until(tx.commit());
  expect(sqlOf(cluster.a)).toEqual([INSERT, 'begin immediate', 'insert 1', 'insert 2', 'commit']);
  expect(cluster.a.connections).toBe(before + 1);
});

test('a single call that would change its connection is refused, and affects nobody else', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  const lost = [
    'pragma foreign_keys = off',
    'PRAGMA main.recursive_triggers(1)',
    "attach '' as x",
    'create temp table x(a)',
    'select last_insert_rowid()',
    'insert into t values (changes())',
  ];
  for (const sql of lost) {
    const error = await failure(cluster, db.execute(sql));
    expect(error).toMatchObject({ code: 'SESSION_STATE', outcome: 'rolled-back' });
  }
  expect(sqlOf(cluster.a)).toEqual([]);
  const kept = [
    'pragma foreign_keys = on',
    "pragma foreign_keys('yes')",
    'pragma foreign_keys',
    "select 'changes()'",
    'insert into t values (1) returning last_insert_rowid()',
  ];
  for (const sql of kept) await cluster.clock.until(db.execute(sql));
  expect(sqlOf(cluster.a)).toEqual(kept);
  const opened = () => cluster.a.plainRequests.filter(({ type }) => type === 'open').length;
  const before = opened();
  await cluster.clock.until(db.batch(['create temp table x(a)', 'insert into x values (1)']));
  await cluster.clock.until(db.transaction((tx) => tx.execute('pragma query_only = 1')));
  await cluster.clock.until(db.execute('insert into t values (1)'));
  expect(opened()).toBe(before + 2);
});

test.each(['begin', '-- now\nSavepoint a'])(
  'a single call of %j is refused: the next write would be a part of that transaction',
  async (sql) => {
    const cluster = new FakeCluster({ speaks: 'failure' });
    asC(cluster, cluster.a);
    const db = cluster.client.database('d');
    const error = await failure(cluster, db.execute(sql));
    expect(error).toMatchObject({ code: 'TRANSACTION_OPEN', outcome: 'rolled-back' });
    expect(sqlOf(cluster.a)).toEqual([]);
  },
);

test('a pragma without columns, which C does not allow as a query, is executed', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a, (request) =>
    request.type === 'query-sql'
      ? [{ type: 'failure', code: 1, message: 'not an error' }]
      : undefined,
  );
  const db = cluster.client.database('d');
  const result = await cluster.clock.until(db.execute('pragma user_version = 5'));
  expect(result.columns).toEqual([]);
  const types = cluster.a.plainRequests.map(({ type }) => type);
  expect(types.slice(-2)).toEqual(['query-sql', 'exec-sql']);
  expect((await failure(cluster, db.execute('select 1'))).code).toBe('SQLITE_ERROR');
});

test('a dedicated connection is a single connection with settings of its own', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  const connection = await cluster.clock.until(db.connection());
  await cluster.clock.until(connection.execute('pragma foreign_keys = off'));
  await cluster.clock.until(connection.transaction((tx) => tx.execute('drop table t')));
  await connection.close();
  await cluster.clock.until(db.execute('insert into t values (1)'));
  expect(sqlOf(cluster.a)).toEqual([
    'select changes()',
    'pragma foreign_keys = off',
    'begin immediate',
    'drop table t',
    'commit',
    'insert into t values (1)',
  ]);
  expect(cluster.a.plainRequests.filter(({ type }) => type === 'open')).toHaveLength(2);
});

test('LEADERSHIP_LOST (10506) for a write: the outcome is unknown, and the write is not repeated', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a, (request) =>
    request.type === 'exec-sql'
      ? [{ type: 'failure', code: 10506, message: 'leadership lost' }]
      : undefined,
  );
  const db = cluster.client.database('d');
  expect(await failure(cluster, db.execute(INSERT))).toMatchObject({
    code: 'LEADERSHIP_LOST',
    outcome: 'unknown',
    retryable: false,
  });
  expect(sqlOf(cluster.a)).toEqual([INSERT]);
});

test('LEADERSHIP_LOST (10506) within a transaction means rolled back; at its COMMIT, unknown', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  let losing = 'insert 1';
  asC(cluster, cluster.a, (request) =>
    request.type === 'exec-sql' && request.sql === losing
      ? [{ type: 'failure', code: 10506, message: 'leadership lost' }]
      : undefined,
  );
  const db = cluster.client.database('d');
  const run = () => db.transaction((tx) => tx.execute('insert 1'));
  expect(await failure(cluster, run())).toMatchObject({ outcome: 'rolled-back', retryable: true });
  losing = 'commit';
  expect(await failure(cluster, run())).toMatchObject({ outcome: 'unknown', retryable: false });
});

test('NOT_LEADER on a reused connection starts a search for the new leader', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute(INSERT));
  asC(cluster, cluster.c);
  const answer = cluster.a.onPlain;
  cluster.a.onPlain = (request) => (request.type === 'exec-sql' ? notLeader() : answer(request));
  await cluster.clock.until(db.execute(INSERT));
  expect(sqlOf(cluster.c)).toEqual([INSERT]);
});

test('RETURNING is refused if it would not be replicated', async () => {
  const cluster = new FakeCluster({ speaks: 'silent' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  const error = await failure(cluster, db.query(`${INSERT} returning x`));
  expect(error).toMatchObject({ code: 'NOT_SUPPORTED', outcome: 'rolled-back' });
  expect(sqlOf(cluster.a)).toEqual([]);
});

test('the client refuses writes in a read-only transaction', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  const tx = await cluster.clock.until(db.transaction('read'));
  expect((await failure(cluster, tx.execute(INSERT))).code).toBe('SQLITE_READONLY');
  expect(await cluster.clock.until(tx.query('select x'))).toEqual([{ x: 1 }]);
  await cluster.clock.until(tx.commit());
});

test('a statement that times out ends only its connection', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a, (request) =>
    request.type === 'exec-sql' && request.sql === 'slow' ? [] : undefined,
  );
  const db = cluster.client.database('d');
  expect(await failure(cluster, db.execute('slow', [], { timeoutMs: 500 }))).toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
  });
  await cluster.clock.until(db.execute(INSERT));
});

test('the cluster is read and changed with plain dqlite', async () => {
  for (const speaks of ['failure', 'extension'] as const) {
    const cluster = new FakeCluster({ speaks });
    asC(cluster, cluster.a, (request) =>
      request.type === 'describe'
        ? [{ type: 'metadata', failureDomain: 3n, weight: 4n }]
        : undefined,
    );
    const { cluster: api } = cluster.client;
    const { clock } = cluster;
    expect(await clock.until(api.members())).toHaveLength(3);
    expect(await clock.until(api.leader())).toEqual({ id: 1n, address: 'a:1', role: 'voter' });
    await clock.until(api.add(9n, 'i:1'));
    await clock.until(api.assign(9n, 'stand-by'));
    await clock.until(api.transfer(2n));
    await clock.until(api.remove(9n));
    expect(await clock.until(api.describe(2n))).toEqual({ failureDomain: 3, weight: 4 });
    const changes = cluster.a.plainRequests.filter(({ type }) =>
      ['add', 'assign', 'transfer', 'remove'].includes(type),
    );
    expect(changes).toEqual([
      { type: 'add', id: 9n, address: 'i:1' },
      { type: 'assign', id: 9n, role: 'stand-by' },
      { type: 'transfer', id: 2n },
      { type: 'remove', id: 9n },
    ]);
  }
});

test('without a leader the answer is undefined', async () => {
  const cluster = new FakeCluster();
  cluster.lead(undefined);
  expect(await cluster.clock.until(cluster.client.cluster.leader())).toBeUndefined();
});

test('failures of plain dqlite are converted to errors with codes and outcomes', () => {
  expect(plainFailure(1, 'no such table: t', true)).toMatchObject({
    code: 'SQLITE_ERROR',
    rawCode: 1,
    retryable: false,
  });
  expect(plainFailure(5, 'database is locked', true)).toMatchObject({
    code: 'SQLITE_BUSY',
    outcome: 'rolled-back',
    retryable: true,
  });
  expect(plainFailure(10, 'outcome unknown', true).outcome).toBe('unknown');
  expect(plainFailure(0, 'empty statement', true).code).toBe('EMPTY_STATEMENT');
  expect(plainFailure(1005, 'unrecognized', true).code).toBe('NOT_SUPPORTED');
});

test('a refused change of the membership has its code, and is sent once', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  let asked = 0;
  asC(cluster, cluster.b, ({ type }) => {
    if (type !== 'assign') return undefined;
    asked++;
    return [{ type: 'failure', code: 1, message: 'Resource not found' }];
  });
  const error = await failure(cluster, cluster.client.cluster.assign(99n, 'voter'));
  expect(error).toMatchObject({ code: 'MEMBER_NOT_FOUND', retryable: false });
  expect(asked).toBe(1);
});

test('after a failed statement that has ended the transaction, the next one does not run in autocommit mode', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  let isOpen = false;
  asC(cluster, cluster.a, (request) => {
    if (request.type !== 'exec-sql') return undefined;
    const fail = (message: string): Answer => [{ type: 'failure', code: 1, message }];
    if (request.sql.startsWith('begin')) {
      if (isOpen) return fail('cannot start a transaction within a transaction');
      isOpen = true;
    }
    if (request.sql === 'insert or rollback') isOpen = false;
    return request.sql === 'bad' || request.sql === 'insert or rollback' ? fail('no') : undefined;
  });
  const tx = await cluster.clock.until(cluster.client.database('d').transaction('write'));
  expect((await failure(cluster, tx.execute('bad'))).outcome).toBeUndefined();
  await cluster.clock.until(tx.execute('insert 1'));
  const ended = await failure(cluster, tx.execute('insert or rollback'));
  expect([ended.code, ended.outcome]).toEqual(['SQLITE_ERROR', 'rolled-back']);
  expect((await failure(cluster, tx.execute('insert 2'))).code).toBe('TX_ABORTED');
  expect(sqlOf(cluster.a)).not.toContain('insert 2');
});

test('a cancelled read is read to its end, and the transaction continues', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const tx = await cluster.clock.until(cluster.client.database('d').transaction('write'));
  const control = new AbortController();
  const read = tx.query('select x', [], { signal: control.signal });
  cluster.a.delayMs = 100;
  await cluster.clock.advance(1);
  control.abort();
  expect((await failure(cluster, read)).code).toBe('ABORTED');
  await cluster.clock.until(tx.execute('insert 1'));
  await cluster.clock.until(tx.commit());
  expect(sqlOf(cluster.a).slice(-3)).toEqual(['select x', 'insert 1', 'commit']);
});

test('a connection on which a cancelled read is still running is not used again', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  const connection = await cluster.clock.until(db.connection());
  const control = new AbortController();
  const read = connection.query('select x', [], { signal: control.signal });
  cluster.a.delayMs = 100;
  await cluster.clock.advance(1);
  control.abort();
  expect((await failure(cluster, read)).code).toBe('ABORTED');
  await connection.close();
  await cluster.clock.until(db.execute(INSERT));
  expect(sqlOf(cluster.a).slice(-2)).toEqual(['select x', INSERT]);
});

longTest(
  'many transactions at once need few connections, and the one that has begun continues',
  async () => {
    const cluster = new FakeCluster({ speaks: 'failure' });
    let isOpen = false;
    let commits = 0;
    asC(cluster, cluster.a, (request) => {
      if (request.type !== 'exec-sql') return undefined;
      if (request.sql === 'begin immediate') {
        if (isOpen) return [{ type: 'failure', code: 5, message: 'database is locked' }];
        isOpen = true;
      }
      if (request.sql === 'commit') {
        isOpen = false;
        commits++;
      }
      return undefined;
    });
    const db = cluster.client.database('d');
    const all = Array.from({ length: 1_000 }, () => db.transaction((tx) => tx.execute('insert 1')));
    await cluster.clock.until(Promise.all(all));
    expect(commits).toBe(1_000);
    expect(cluster.a.connections).toBeLessThan(10);
  },
);

test('a batch of mode read refuses writes, which would be repeated after a lost connection', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const db = cluster.client.database('d');
  const error = await failure(cluster, db.batch(['select x from t', INSERT], 'read'));
  expect(error.code).toBe('SQLITE_READONLY');
  expect(sqlOf(cluster.a)).toEqual([]);
  const read = "with a as (select x from t) select replace(x, 'a', 'b') from a";
  expect(await cluster.clock.until(db.batch([read], 'read'))).toHaveLength(1);
  expect(sqlOf(cluster.a)).toEqual(['begin', read, 'commit']);
});

test('with a frozen leader, a call that needs a new connection continues elsewhere', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  asC(cluster, cluster.a);
  const { clock } = cluster;
  await clock.until(cluster.client.database('d').execute(INSERT));
  const answer = cluster.a.onPlain;
  cluster.a.onPlain = (request) => (request.type === 'open' ? [] : answer?.(request));
  clock.after(1500, () => {
    asC(cluster, cluster.b);
    cluster.a.onPlain = () => [];
  });
  const start = clock.now();
  await clock.until(cluster.client.database('e').execute(INSERT));
  expect(sqlOf(cluster.b)).toEqual([INSERT]);
  expect(clock.now() - start).toBeLessThan(10_000);
});

test('with a frozen leader, a failure in a transaction is reported soon', async () => {
  const cluster = new FakeCluster({ speaks: 'failure' });
  const { clock } = cluster;
  asC(cluster, cluster.a, (request) => {
    if (request.type !== 'exec-sql' || request.sql !== 'bad') return undefined;
    cluster.a.onPlain = () => [];
    clock.after(1500, () => {
      asC(cluster, cluster.b);
      cluster.a.onPlain = () => [];
    });
    return [{ type: 'failure', code: 1, message: 'no' }];
  });
  const tx = await clock.until(cluster.client.database('d').transaction('write'));
  const start = clock.now();
  const error = await failure(cluster, tx.execute('bad'));
  expect([error.code, error.outcome]).toEqual(['SQLITE_ERROR', 'rolled-back']);
  expect(clock.now() - start).toBeLessThan(10_000);
});

test('with a frozen leader, a write soon has an unknown outcome, and a read is repeated elsewhere', async () => {
  for (const call of ['write', 'read'] as const) {
    const cluster = new FakeCluster({ speaks: 'failure' });
    asC(cluster, cluster.a);
    const { clock } = cluster;
    const db = cluster.client.database('d');
    await clock.until(db.execute('insert into t values (1)'));
    cluster.network.halfOpen('a:1');
    clock.after(1500, () => asC(cluster, cluster.b));
    const start = clock.now();
    if (call === 'read') {
      expect(await clock.until(db.query('select x from t'))).toEqual([{ x: 1 }]);
      expect(sqlOf(cluster.b)).toEqual(['select x from t']);
    } else {
      const error = await failure(cluster, db.execute('insert into t values (2)'));
      expect(error).toMatchObject({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' });
      await clock.until(db.execute('insert into t values (3)'));
      expect(sqlOf(cluster.b)).toEqual(['insert into t values (3)']);
    }
    expect(clock.now() - start).toBeLessThan(10_000);
  }
});
