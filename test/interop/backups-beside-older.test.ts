import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, expect, test } from 'vitest';
import { parseBackupName } from '../../src/common/base/index.ts';
import { connect } from '../../src/index.ts';
import { ONE_BACKUP } from '../support/backup-interval.ts';
import { lead, votersAmong } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess, runCommand } from '../support/processes/processes.ts';
import { answerOf } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';
import { untilArchived } from './samples/directories.ts';

const root = directoryForFile('mixed-backups');
const nodes: NodeProcess[] = [];

afterEach(async () => {
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
});

test('members of this and the previous release keep one archive, whichever of them leads or archives', async () => {
  const backups = join(root, 'backups');
  const { program: old } = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
  const ports = [await freePort(), await freePort(), await freePort()];
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const programs = [undefined, old, undefined];
  const start = async (i: number): Promise<void> => {
    // The third member takes no backups, so the two releases must take over from each other.
    const schedule = i < 2 ? ['--backup-every', ONE_BACKUP.flag, '--backup-to', backups] : [];
    const flags = [...schedule, ...(i === 0 ? [] : ['--join', servers[0]])];
    nodes[i] = NodeProcess.inPlace(ports[i], join(root, `data-${i}`), flags, programs[i]);
    await nodes[i].start();
  };
  for (const i of ports.keys()) await start(i);
  await votersAmong(servers.join(), 3);
  const client = connect({ servers, database: 'app', timeoutMs: 120_000 });
  await client.execute('create table t (id integer primary key)');
  await untilArchived(backups, 1);
  for (const [id, killed] of [0, 1, 0].entries()) {
    await lead(client, servers[killed]);
    await nodes[killed].stop('SIGKILL');
    const { index } = await eventually('a write', () =>
      client.execute('insert or ignore into t values (?)', [id]),
    );
    await untilArchived(backups, index);
    await start(killed);
    await votersAmong(servers.join(), 3);
  }
  await client.close();
  expect(readdirSync(backups).flatMap((name) => parseBackupName(name) ?? [])).toHaveLength(1);

  const restore = ['restore', '-s', servers.join(), '--only', 'app', backups, '--as'];
  expect(await answerOf([...restore, 'by-new'])).toMatchObject({ code: 0 });
  expect(await runCommand([process.execPath, old, ...restore, 'by-old'])).toMatchObject({
    code: 0,
  });
  for (const database of ['by-new', 'by-old']) {
    const restored = connect({ servers, database, timeoutMs: 120_000 });
    expect(await restored.query('select id from t')).toEqual([{ id: 0 }, { id: 1 }, { id: 2 }]);
    await restored.close();
  }
});
