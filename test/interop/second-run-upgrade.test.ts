import { expect, test } from 'vitest';
import * as current from '../../src/index.ts';
import { directoryForTest } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';
import { rebuild } from './samples/migrations.ts';

test('a function runs again when a leader of 0.8.0 asks for that, and its own error is not hidden', async () => {
  const { library } = await buildRelease(PREVIOUS_RELEASE, directoryForTest('second-run'));
  await using node = await library.startNode({ temporary: true, log: () => undefined });
  const open = (database: string, migrations: current.Migrations): current.Database =>
    current.connect({
      servers: [node.address],
      database,
      schema: { migrations },
      log: () => undefined,
    });

  // The first run fails on the rows that the DROP has kept, and the second has its ON DELETE actions.
  await using db = open('rebuild', rebuild(current));
  await db.schema?.ready();
  expect(await db.query('select name from member')).toEqual([{ name: 'Ada' }]);

  const mistake = current.codeMigration('0001', {
    revision: 1,
    run: async (tx) => void (await tx.execute('select * from missing')),
  });
  await using failing = open('mistake', current.defineMigrations({ entries: [mistake] }));
  await expect(failing.schema?.ready()).rejects.toThrow('no such table');
});
