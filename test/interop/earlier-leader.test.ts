import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../src/index.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForTest } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

it('a transaction moves from the thread of an application to a leader of the previous release', async () => {
  const root = directoryForTest('earlier-leader');
  const { program } = await buildRelease(PREVIOUS_RELEASE, join(root, 'earlier'));
  const port = await freePort();
  const leader = NodeProcess.inPlace(port, join(root, 'leader'), [], program);
  onTestFinished(async () => {
    await leader.stop('SIGKILL');
  });
  await leader.start();
  const node = await startNode({
    dir: join(root, 'follower'),
    address: `127.0.0.1:${await freePort()}`,
    join: [`127.0.0.1:${port}`],
    threads: false,
    log: () => undefined,
  });
  onTestFinished(() => node.close());
  await node.ready();
  const db = node.database('app', { rows: 'plain' });
  await db.execute('create table note (text)');

  const rows = await db.transaction(async (tx) => {
    await tx.execute("insert into note values ('short')");
    return tx.query('select length(?) as length', ['x'.repeat(100_000)]);
  });
  expect(rows).toEqual([{ length: 100_000 }]);
  expect(await db.query('select * from note')).toEqual([{ text: 'short' }]);
});
