import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/app/index.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('restore-dqlite');
const cNode = join(root, 'c-node');
const missing = await buildCNode(cNode);

const FILL = `with recursive n(i) as (select 1 union all select i + 1 from n where i < ?)
  insert into t select i, randomblob(3000) from n`;

test.skipIf(missing !== undefined && !interoperabilityRequired)(
  'a C node takes part in a restore, and refuses to lead one',
  async () => {
    const theirs = NodeProcess.c(cNode, 2, await freePort(), join(root, 'theirs'), 200);
    // C nodes send their heartbeats less often (S16).
    const timeout = ['--election-timeout', '3000'];
    const ours = NodeProcess.quorate(1, await freePort(), join(root, 'ours'), timeout);
    const db = connect({ servers: [ours.address], database: 'app' });
    onTestFinished(async () => {
      await db.close({ graceMs: 0 });
      await Promise.all([theirs, ours].map((node) => node.stop('SIGKILL')));
    });
    mkdirSync(theirs.directory);
    await Promise.all([ours.start(), theirs.start()]);
    await db.cluster.add(2n, theirs.address);
    const lead = (node: NodeProcess) =>
      eventually(`${node.address} leads`, async () => {
        if ((await db.cluster.leader())?.address === node.address) return true;
        await db.cluster.assign(2n, 'voter').catch(() => undefined);
        await db.cluster.transfer(node === ours ? 1n : 2n);
        return undefined;
      });

    const file = join(root, 'app.sqlite');
    await db.execute('create table t (id integer primary key, v)');
    await db.execute(FILL, [600]);
    await db.backup(file);
    // The C node parses another schema, and the database has another size.
    for (const rows of [5, 900]) {
      await lead(theirs);
      await db.executeMultiple(
        'drop table t; create table if not exists u (a); create table t (x, y)',
      );
      await db.execute(FILL, [rows]);
      await expect(db.restore(file)).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
      await lead(ours);
      await db.execute('vacuum');
      await db.restore(file);
      await lead(theirs);
      await db.execute('insert into t (v) values (0)');
      expect(await db.first('select max(id) as id from t')).toEqual({ id: 601 });
      expect(await db.first('pragma integrity_check')).toEqual({ integrity_check: 'ok' });
    }
  },
);
