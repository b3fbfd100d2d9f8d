import { expect, onTestFinished, test } from 'vitest';
import { LIMITS } from '../common/base/index.ts';
import { connect } from './connect.ts';
import { startNode } from './start-node.ts';

test('a row above resultRowBytes is refused, and the write that returns it is undone', async () => {
  const node = await startNode({ temporary: true, log: () => undefined });
  onTestFinished(() => node.close({ handover: false }));
  const db = node.database('app');
  await db.execute('create table t (x)');
  const values = [1, 2, 3].map((at) => `zeroblob(${45_000_000 + at})`);
  await expect(db.query(`select ${values}`)).rejects.toMatchObject({ code: 'RESULT_TOO_LARGE' });
  await expect(db.execute(`insert into t values (1) returning ${values}`)).rejects.toMatchObject({
    code: 'SQLITE_TOOBIG',
    outcome: 'rolled-back',
  });
  expect(await db.query('select x from t')).toEqual([]);
});

test('the largest row reaches a client on a socket, after a smaller one', async () => {
  const node = await startNode({ temporary: true, log: () => undefined });
  const db = connect({ servers: [node.address], database: 'app' });
  onTestFinished(async () => {
    await db.close();
    await node.close({ handover: false });
  });
  const half = LIMITS.resultRowBytes / 2;
  const rows = await db.query<{ a: Uint8Array; b: Uint8Array }>(
    'select zeroblob(column1) as a, zeroblob(column1) as b from (values (10000), (?))',
    [half],
  );
  expect(rows.map(({ a, b }) => a.length + b.length)).toEqual([20_000, 2 * half]);
});
