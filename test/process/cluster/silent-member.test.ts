import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startNode } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

test.for([
  ['frozen', true, 'CONNECTION_LOST rolled-back', ['other']],
  ['busy', false, 'committed', ['holder', 'other']],
] as const)(
  'the transaction of a %s instance (threads: %s) ends as %s',
  { timeout: 120_000 },
  async ([fault, threads, end, rows], { onTestFinished }) => {
    const root = directoryForTest('silent');
    const leader = await startNode({
      dir: join(root, '1'),
      address: `127.0.0.1:${await freePort()}`,
    });
    onTestFinished(() => leader.close({ handover: false }));
    const db = leader.database('app');
    await db.execute('CREATE TABLE t (x)');
    const address = `127.0.0.1:${await freePort()}`;
    const options = JSON.stringify({
      dir: join(root, '2'),
      address,
      join: [leader.address],
      threads,
    });
    const holder = fork(new URL('lock-holder.mjs', import.meta.url), [options, fault], {
      execArgv: [],
    });
    onTestFinished(() => void holder.kill('SIGKILL'));
    await once(holder, 'message');
    const ended = once(holder, 'message');
    await db.execute("INSERT INTO t VALUES ('other')");
    holder.kill('SIGCONT');
    expect((await ended)[0]).toBe(end);
    expect(await db.query('SELECT x FROM t')).toEqual(rows.map((x) => ({ x })));
  },
);
