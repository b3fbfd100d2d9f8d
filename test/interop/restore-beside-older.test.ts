import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/app/index.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, RELEASE_2 } from './earlier-releases.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('restore-older');
const cNode = join(root, 'c-node');
const missing = await buildCNode(cNode);

const FILL = `with recursive n(i) as (select 1 union all select i + 1 from n where i < ?)
  insert into t select i, randomblob(3000) from n`;

/** `makeOlder` returns a node with the id 2 that waits to be added. */
async function restoreBeside(name: string, makeOlder: (port: number, dir: string) => NodeProcess) {
  const older = makeOlder(await freePort(), join(root, `${name}-2`));
  // C nodes send their heartbeats less often (S16).
  const timeout = ['--election-timeout', '3000'];
  const current = NodeProcess.quorate(1, await freePort(), join(root, `${name}-1`), timeout);
  const db = connect({ servers: [current.address], database: 'app' });
  onTestFinished(async () => {
    await db.close({ graceMs: 0 });
    await Promise.all([older, current].map((node) => node.stop('SIGKILL')));
  });
  mkdirSync(older.directory);
  await Promise.all([current.start(), older.start()]);
  await db.cluster.add(2n, older.address);
  const lead = (node: NodeProcess) =>
    eventually(`${node.address} leads`, async () => {
      if ((await db.cluster.leader())?.address === node.address) return true;
      await db.cluster.assign(2n, 'voter').catch(() => undefined);
      await db.cluster.transfer(node === current ? 1n : 2n);
      return undefined;
    });

  const file = join(root, `${name}.sqlite`);
  await db.execute('create table t (id integer primary key, v)');
  await db.execute(FILL, [600]);
  await db.backup(file);
  // The older node parses another schema, and the database has another size.
  for (const rows of [5, 900]) {
    await lead(older);
    await db.executeMultiple(
      'drop table t; create table if not exists u (a); create table t (x, y)',
    );
    await db.execute(FILL, [rows]);
    await expect(db.restore(file)).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
    await lead(current);
    await db.execute('vacuum');
    await db.restore(file);
    await lead(older);
    await db.execute('insert into t (v) values (0)');
    expect(await db.first('select max(id) as id from t')).toEqual({ id: 601 });
    expect(await db.first('pragma integrity_check')).toEqual({ integrity_check: 'ok' });
  }
}

test('a member of an earlier release takes part in a restore, and refuses to lead one', async () => {
  const release = join(root, 'release');
  await buildRelease(RELEASE_2, release);
  const waits = ['--id', '2', '--start', 'wait'];
  await restoreBeside('earlier', (port, dir) =>
    NodeProcess.inPlace(port, dir, waits, join(release, 'bin/quorate.js')),
  );
});

test.skipIf(missing !== undefined && !interoperabilityRequired)('so does a C node', async () => {
  await restoreBeside('c', (port, dir) => NodeProcess.c(cNode, 2, port, dir, 200));
});
