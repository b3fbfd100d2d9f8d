import { afterEach, describe, expect, test } from 'vitest';
import { Cluster, request } from '../../../test/support/node/cluster.ts';
import type { NodeId } from '../../common/base/index.ts';
import type { NodeRequest, RequestResult } from './contract.ts';

let cluster = new Cluster();
afterEach(() => {
  cluster.expectNoneStopped();
  cluster = new Cluster();
});

/** A session on node `id`, and a way to run statements in it. */
function open(id: NodeId, limits: { idleMs?: number; totalMs?: number; readOnly?: boolean } = {}) {
  const session = cluster.node(id).openSession({
    readOnly: limits.readOnly ?? false,
    transactionIdleMs: limits.idleMs ?? 0,
    transactionTotalMs: limits.totalMs ?? 0,
    lost: () => undefined,
  });
  const submit = (sql: string, options: Partial<NodeRequest> = {}) =>
    new Promise<RequestResult>((resolve) => {
      session.submit(request(sql, options), { rows: () => undefined, end: resolve });
    });
  return { submit, run: (sql: string) => cluster.until(submit(sql)) };
}

async function single(): Promise<void> {
  cluster.sql = true;
  await cluster.start(1n, 'bootstrap');
  await cluster.when(() => cluster.node(1n).isLeader());
  await cluster.execute(1n, 'create table t(v)');
}

describe('sessions', () => {
  test('after a statement has failed to begin a transaction, reads are not redirected in circles', async () => {
    await single();
    for (const bad of ['begin nonsense', 'savepoint', 'attach nonsense']) {
      const session = open(1n);
      expect(await session.run(bad)).toMatchObject({ kind: 'failed' });
      expect(await session.run('select 1')).toMatchObject({ kind: 'done' });
    }
    const owner = open(1n);
    await owner.run('begin immediate');
    const other = open(1n);
    const begin = other.submit('begin immediate', { timeoutMs: 50 });
    expect(await cluster.until(begin)).toMatchObject({ kind: 'failed' });
    expect(await other.run('select 1')).toMatchObject({ kind: 'done' });
  });

  test('after an abort by the server a read fails too, until ROLLBACK (M12)', async () => {
    await single();
    const session = open(1n, { idleMs: 100 });
    await session.run('begin');
    await session.run('insert into t values(1)');
    await cluster.run(500);
    expect(await session.run('select count(*) from t')).toMatchObject({ kind: 'done' });
    await cluster.execute(1n, 'insert into t values(2)');
    expect(await session.run('select count(*) from t')).toMatchObject({
      kind: 'failed',
      failure: { code: 'TX_ABORTED' },
    });
    expect(await session.run('rollback')).toMatchObject({ kind: 'done' });
    expect(await session.run('select count(*) from t')).toMatchObject({ kind: 'done' });
  });
});

describe('how often a majority is asked whether this node leads', () => {
  const rounds = () => cluster.node(1n).status().counters.readRounds;

  async function three(): Promise<void> {
    cluster.sql = true;
    await cluster.three();
    await cluster.when(() => cluster.node(1n).isLeader());
    await cluster.execute(1n, 'create table t(v)');
    await cluster.execute(1n, 'insert into t values(0)');
  }

  async function asked(texts: string, options: Partial<NodeRequest> = {}): Promise<number> {
    const session = open(1n);
    const before = rounds();
    for (const sql of texts.split('; ')) {
      const script = {
        action: 'script',
        sql,
        parameters: { kind: 'positional', values: [] },
        rows: 'drop',
      } as const;
      const work = sql.includes(';') ? { work: script } : {};
      const result = await cluster.until(session.submit(sql, { ...options, ...work }));
      expect(result).toMatchObject({ kind: 'done' });
    }
    return rounds() - before;
  }

  test.each([
    ['begin; select * from t; select * from t; commit', 1],
    ['begin; insert into t values(1); commit', 0],
    ['begin; insert into t values(1); rollback', 1],
    ['begin immediate; select * from t; update t set v = 2; rollback', 1],
    ['begin; update t set v = 1 where v = 99; commit', 1],
    ['begin; insert into t values(1) returning v; select * from t; commit', 1],
    ['begin; commit', 1],
    ['begin; select * from t; commit;begin; select * from t; select * from t', 2],
    ['select * from t; select * from t', 2],
  ])('%s: %i times, and never under a lease', async (texts, times) => {
    await three();
    for (const format of ['dqlite', 'extension'] as const) {
      expect(await asked(texts, { format })).toBe(times);
      await cluster.execute(1n, 'select * from t');
      expect(await asked(texts, { format, consistency: 'lease' })).toBe(0);
    }
  });

  test('transactions on a partitioned leader get no stale data, and commit nothing (M6)', async () => {
    await three();
    const begun = async () => {
      const session = open(1n);
      expect(await session.run('begin')).toMatchObject({ kind: 'done' });
      return session;
    };
    const [reads, looks, writes] = [await begun(), await begun(), await begun()];
    const readOnly = open(1n, { readOnly: true });
    cluster.isolate(1n);
    const told = Promise.all([
      reads.submit('select v from t'),
      looks.submit('update t set v = 2 where v = 1'),
      writes.submit('update t set v = 3').then(() => writes.submit('commit')),
      readOnly.submit('begin'),
    ]);
    await cluster.when(() => cluster.node(2n).isLeader() || cluster.node(3n).isLeader());
    const leader = cluster.node(2n).isLeader() ? 2n : 3n;
    await cluster.execute(leader, 'update t set v = 1');
    const results = await cluster.until(told);
    expect(results.map(({ kind }) => kind)).toEqual(['failed', 'failed', 'failed', 'failed']);
    const late = open(1n).submit('begin');
    expect(await cluster.until(late)).toMatchObject({ failure: { code: 'NOT_LEADER' } });
  });

  test('a transaction that has changed stale rows fails at its end, even with ROLLBACK (M6)', async () => {
    await three();
    const session = open(1n);
    await session.run('begin');
    cluster.isolate(1n);
    await cluster.when(() => cluster.node(2n).isLeader() || cluster.node(3n).isLeader());
    const leader = cluster.node(2n).isLeader() ? 2n : 3n;
    await cluster.execute(leader, 'update t set v = 1');
    expect(cluster.node(1n).isLeader()).toBe(true);
    const results = [{ rowsAffected: 1 }];
    expect(await session.run('update t set v = 2 where v = 0')).toMatchObject({ results });
    expect(await session.run('rollback')).toMatchObject({ kind: 'failed' });
  });

  test('the leadership check of a transaction does not cover later statements in the same text', async () => {
    await three();
    const session = open(1n);
    await session.run('begin');
    await session.run('select * from t');
    cluster.isolate(1n);
    const sql = 'commit; select nothing from t';
    const work = {
      action: 'script',
      sql,
      parameters: { kind: 'positional', values: [] },
      rows: 'drop',
    } as const;
    const result = await cluster.until(session.submit(sql, { work }));
    expect(result).toMatchObject({ failure: { code: 'LEADERSHIP_LOST' } });
  });

  test('a lease does not cover a later statement of the transaction that needs a leadership check', async () => {
    await three();
    const session = open(1n);
    await cluster.execute(1n, 'select * from t');
    const before = rounds();
    await session.run('begin');
    await cluster.until(session.submit('select * from t', { consistency: 'lease' }));
    expect(rounds() - before).toBe(0);
    await session.run('select * from t');
    expect(rounds() - before).toBe(1);
  });
});
