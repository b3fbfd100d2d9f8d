import { expect, test, vi } from 'vitest';
import { AdapterConnection } from '../../../dist/adapters/connection/index.js';
import { databaseHandleOf } from '../../../dist/client/index.js';
import { QuorateError } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';

/* When a transaction must be resumed, and when not. proof/sim/adapters and test/process/drop-in/failover.test.ts meet real faults. */

const LOST = { code: 'CONNECTION_LOST', outcome: 'rolled-back' };
const { node } = await nodeForFile();
let number = 0;

/** An open transaction that has inserted 'mine'. */
async function begin() {
  const database = node.database(`resumed-${++number}`);
  await database.executeMultiple(
    'create table own (x); create table t (x unique); insert into t values (1)',
  );
  const settings = { database, settleOutcomes: true, resumesTransactions: true };
  const connection = new AdapterConnection(settings);
  const run = (sql: string, ...values: unknown[]) => connection.execute(sql, values);
  await run('begin');
  await run("insert into own values ('mine')");
  const lose = (): void =>
    databaseHandleOf(database).endCalls(
      new QuorateError('CONNECTION_LOST', 'lost', { retryable: true }),
    );
  const stored = async () => (await database.query('select x from own')).map(({ x }) => x);
  return { database, connection, run, lose, stored };
}

test('savepoints, failed statements and the original bytes of a parameter are run again', async () => {
  const { database, run, lose, stored } = await begin();
  const buffer = Buffer.from('ab');
  await run('insert into own values (cast(? as text))', buffer);
  buffer.fill('z');
  await expect(run('insert into t values (1)')).rejects.toThrow('UNIQUE');
  await run('savepoint a');
  await run('delete from own');
  lose();
  await database.execute('insert into t values (2)');
  await run('rollback to a');
  lose();
  await run('commit');
  expect(await stored()).toEqual(['mine', 'ab']);
});

test.each([
  ['select x from t', 'update t set x = 2'],
  ['select x from t', "update t set x = '1'"],
  ['select x from t', 'insert into t values (2)'],
  ['select * from t', 'alter table t rename x to y'],
  ['delete from t', 'insert into t values (2)'],
  ['insert into t values (3)', 'insert into t values (2)'],
  ['insert into t values (2)', 'update t set x = 2'],
  ['insert into t values (1)', 'delete from t'],
  ['select hex(randomblob(16))', 'select 1'],
  ['select zeroblob(9000000)', 'select 1'],
  ['pragma case_sensitive_like = 1', 'select 1'],
])('a transaction with "%s" stays lost after "%s"', async (own, meanwhile) => {
  const { database, run, lose, stored } = await begin();
  await run(own).catch((error: Error) => expect(error.message).toContain('UNIQUE'));
  lose();
  await database.execute(meanwhile);
  for (const sql of ['insert into own values (1)', 'insert into own values (2)', 'commit'])
    await expect(run(sql)).rejects.toMatchObject(LOST);
  expect(await stored()).toEqual([]);
});

test('streamed rows are not recorded, so their transaction stays lost', async () => {
  const { connection, run, lose } = await begin();
  for await (const row of connection.stream('select x from t', [])) expect(row).toEqual({ x: 1 });
  lose();
  await expect(run('commit')).rejects.toMatchObject(LOST);
});

test('a transaction that SQLite has rolled back does not come back', async () => {
  const { run, stored } = await begin();
  await expect(run('insert or rollback into t values (1)')).rejects.toThrow('UNIQUE');
  await expect(run('commit')).rejects.toMatchObject({ code: 'TX_ABORTED' });
  expect(await stored()).toEqual([]);
});

test('a rollback during the rerun ends the new transaction too', async () => {
  const { database, run, lose } = await begin();
  lose();
  const next = await database.transaction('write');
  vi.spyOn(database, 'transaction').mockImplementationOnce(() => run('rollback').then(() => next));
  await expect(run('select 1')).rejects.toMatchObject(LOST);
  expect(next.closed).toBe(true);
});
