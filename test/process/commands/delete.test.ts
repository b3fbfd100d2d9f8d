import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import { eventually } from '../../support/processes/processes.ts';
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
