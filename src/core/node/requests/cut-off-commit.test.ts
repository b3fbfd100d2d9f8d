import { afterEach, describe, expect, test } from 'vitest';
import { Cluster, request } from '../../../../test/support/node/cluster.ts';
import type { RequestResult } from '../contract.ts';

let cluster = new Cluster();
afterEach(() => {
  const last = cluster;
  cluster = new Cluster();
  last.expectNoneStopped();
});

const NO_LIMITS = { readOnly: false, transactionIdleMs: 0, transactionTotalMs: 0 };

function open() {
  const session = cluster.node(1n).openSession({ ...NO_LIMITS, lost: () => undefined });
  return (sql: string) =>
    new Promise<RequestResult>((resolve) => {
      session.submit(request(sql, {}), { rows: () => undefined, end: resolve });
    });
}

describe('a transaction whose leader is cut off before its COMMIT', () => {
  test.each([
    [['update t set v = 5'], ['select v from t', 'commit']],
    [[], ['update t set v = 5', 'select v from t', 'commit']],
    [[], ['select v from t', 'update t set v = 5', 'commit']],
  ])('%j, then %j at once: is rolled back, and the node goes on', async (before, after) => {
    cluster.sql = true;
    cluster.readsHere = true;
    await cluster.three();
    await cluster.when(() => cluster.node(1n).isLeader());
    await cluster.execute(1n, 'create table t(v)');
    await cluster.execute(1n, 'insert into t values(0)');
    const submit = open();
    for (const sql of ['begin immediate', ...before]) {
      expect(await cluster.until(submit(sql))).toMatchObject({ kind: 'done' });
    }
    cluster.isolate(1n);
    const told = Promise.all(after.map((sql) => submit(sql)));
    await cluster.when(() => cluster.node(2n).isLeader() || cluster.node(3n).isLeader());
    expect((await cluster.until(told)).at(-1)).toMatchObject({ kind: 'failed' });
    await cluster.run(500);
  });
});
