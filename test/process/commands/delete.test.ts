import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import { eventually, freeAddress } from '../../support/processes/processes.ts';
import { quorate, startInProcess, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('delete');

afterAll(async () => {
  await stopAll();
});

test('a database is deleted when that was confirmed, and no other one', async () => {
  const { address } = await startInProcess(join(root, '1'));
  const [app, other] = ['app', 'other'].map((database) =>
    connect({ servers: [address], database }),
  );
  for (const db of [app, other]) await db.execute('create table t (a)');
  const remove = (...args: string[]) => quorate(['delete', '-s', address, ...args]);
  expect(await remove('app')).toMatchObject({ code: 2, stderr: expect.stringContaining('--yes') });
  expect(await remove('--yes')).toMatchObject({ code: 2 });
  expect(await app.query('select * from t')).toEqual([]);
  expect(await remove('app', '--yes')).toMatchObject({ code: 0, stdout: 'deleted app\n' });
  await expect(app.query('select * from t')).rejects.toThrow('no such table');
  expect(await remove('app', '--yes')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('the database app does not exist'),
  });
  await other.deleteDatabase();
  await eventually('a list without databases', async () => {
    const { databases } = await other.cluster.status(address);
    return databases.length === 0 ? true : undefined;
  });
  await expect(other.deleteDatabase()).rejects.toMatchObject({ code: 'DATABASE_NOT_FOUND' });
  await Promise.all([app.close(), other.close()]);
});

test('a token never opens the next database of its name, unless it was kept for that', async () => {
  const http = await freeAddress();
  const { address } = await startInProcess(join(root, '2'), { http: { address: http } });
  await using acme = connect({ servers: [address], database: 'acme' });
  const { tokens } = acme.cluster;
  const remove = (...args: string[]) =>
    quorate(['delete', '-s', address, 'acme', '--yes', ...args]);
  const create = () => acme.execute('create table t (a)');
  const names = async () => (await tokens.list()).map(({ name }) => name);
  await create();
  const token = await tokens.add('provisioning', { databases: 'ac*' });
  await tokens.add('first-customer', { databases: 'acme' });
  const deleteOverHttp = async (): Promise<unknown> => {
    const sql = 'begin immediate; pragma delete_database; commit';
    const response = await fetch(`http://${http}/acme/v2/pipeline`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify({ requests: [{ type: 'sequence', sql }, { type: 'close' }] }),
    });
    return JSON.parse(await response.text()).results[0];
  };

  const refusal = {
    code: 'DATABASE_HAS_TOKENS',
    message: expect.stringContaining('(first-customer)'),
  };
  expect(await remove()).toMatchObject({ code: 1, stderr: refusal.message });
  await expect(acme.deleteDatabase()).rejects.toMatchObject(refusal);
  const pragma = acme.transaction((tx) => tx.execute('pragma delete_database'));
  await expect(pragma).rejects.toMatchObject(refusal);
  expect(await deleteOverHttp()).toMatchObject({ type: 'error', error: refusal });
  expect(await remove('--purge', '--keep-tokens')).toMatchObject({ code: 2 });
  expect(await acme.query('select * from t')).toEqual([]);

  expect(await remove('--keep-tokens')).toMatchObject({ code: 0 });
  await create();
  await acme.deleteDatabase({ keepTokens: true });
  await create();
  expect(await names()).toEqual(['first-customer', 'provisioning']);
  expect(await remove('--purge')).toMatchObject({ code: 0 });
  expect(await names()).toEqual(['provisioning']);
  await create();
  expect(await deleteOverHttp()).toMatchObject({ type: 'ok' });
  await expect(acme.query('select * from t')).rejects.toThrow('no such table');
});
