import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect, type QuorateNode } from '../../../dist/index.js';
import { eventually } from '../../support/processes/processes.ts';
import { Program, startInProcess, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('purge-backup-log');
const PATIENCE = { timeout: 90_000, interval: 200 };

afterAll(async () => {
  await stopAll();
});

test('a purge leaves no gap in the log of the backups while the member that copies it is down', async () => {
  const backup = { everyMs: 300 * 86_400_000, to: join(root, 'backups') };
  const nodes: QuorateNode[] = [];
  for (let i = 0; i < 3; i++) {
    const options = { backup, join: nodes.map(({ address }) => address) };
    nodes.push(await startInProcess(join(root, `n${i}`), options));
  }
  const servers = nodes.map(({ address }) => address);
  const kept = connect({ servers, database: 'kept' });
  const voters = async () => (await kept.cluster.members()).filter(({ role }) => role === 'voter');
  await expect.poll(voters, PATIENCE).toHaveLength(3);
  for (const name of ['gone', 'kept']) await nodes[0].database(name).execute('create table t (a)');
  const copier = await eventually('a member that copies the log', async () => {
    for (const node of nodes) if ((await node.status()).backup?.loggedTo) return node;
    return undefined;
  });
  await copier.close();
  await kept.execute('insert into t values (1)');

  const purge = Program.quorate(['delete', '-s', servers.join(), 'gone', '--purge', '--yes']);
  await purge.says('deleted gone');
  await purge.says('waiting: ');
  const { address } = copier;
  await startInProcess(join(root, `n${nodes.indexOf(copier)}`), { backup, address });
  expect(await purge.finish(120_000)).toMatchObject({ code: 0 });

  await kept.execute('insert into t values (2)');
  const restored = connect({ servers, database: 'restored' });
  const restoredRows = async () => {
    await kept.restore(backup.to, { as: 'restored', replace: true });
    return await restored.query('select a from t');
  };
  await expect
    .poll(restoredRows, { timeout: 30_000, interval: 1_000 })
    .toEqual([{ a: 1 }, { a: 2 }]);
  await Promise.all([kept.close(), restored.close()]);
}, 300_000);
