import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type NodeOptions, type QuorateNode, startNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import { answerOf, quorate, stopAll } from '../../support/processes/program.ts';

/* Nodes start on empty directories, while the destination has a backup that the last of the peers has taken. */

const root = mkdtempSync(join(tmpdir(), 'quorate lost disks '));
const everyMs = 365 * 86_400_000;
const peers: string[] = [];
const nodes: QuorateNode[] = [];
const original = join(root, 'original');
const newDirectory = (): string => mkdtempSync(join(root, 'dir-'));
const closeAll = () => Promise.all(nodes.splice(0).map((node) => node.close({ handover: false })));

async function start(to: string, options: Partial<NodeOptions> = {}): Promise<QuorateNode> {
  const place = { dir: newDirectory(), address: peers[2], backup: { everyMs, to } };
  const quiet = { threads: false, electionTimeoutMs: 2_000, log: () => undefined };
  const node = await startNode({ ...place, ...quiet, ...options });
  nodes.push(node);
  return node;
}

function copyOfBackups(): string {
  const to = newDirectory();
  cpSync(original, to, { recursive: true });
  return to;
}

beforeAll(async () => {
  for (let i = 0; i < 3; i++) peers.push(`127.0.0.1:${await freePort()}`);
  const node = await start(original);
  await node.database('app').execute("create table note as select 'saved' as text");
  await eventually('a backup', async () => (await node.status()).backup?.last || undefined);
  await closeAll();
});
afterEach(closeAll);
afterAll(async () => {
  await stopAll();
  rmSync(root, { recursive: true, force: true });
});

test('all peers refuse to create an empty cluster, and the printed command brings the data back', async () => {
  const to = copyOfBackups();
  const hosts = peers.map((address) => ({ dir: newDirectory(), address, peers }));
  const startAll = () => Promise.all(hosts.map((host) => start(to, host)));
  const errors = await Promise.all(
    (await startAll()).map((node) => node.ready().catch((error) => error)),
  );
  expect(errors).toMatchObject(peers.map(() => ({ code: 'ALREADY_BOOTSTRAPPED' })));
  await closeAll();
  const [, command] = errors[1].message.split('again: quorate ');
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${command}`], { encoding: 'utf8' });
  expect(await answerOf(words.trim().split('\n'))).toMatchObject({ code: 0 });
  for (const node of await startAll()) {
    await node.ready();
    expect(await node.database('app').query('select text from note')).toEqual([{ text: 'saved' }]);
  }
});

test('quorate start exits, even if the newest manifest is damaged, and starts anew with another destination', async () => {
  const [dir, to, address] = [newDirectory(), copyOfBackups(), peers[2]];
  const damaged = join(to, '2100-01-01T000000Z-9-other');
  mkdirSync(damaged);
  writeFileSync(join(damaged, 'quorate-backup.json'), '');
  await expect(start(to, { dir })).rejects.toMatchObject({ code: 'ALREADY_BOOTSTRAPPED' });
  const place = ['--dir', dir, '--address', address, '--peers', address];
  expect(
    await quorate(['start', ...place, '--backup-every', ONE_BACKUP.flag, '--backup-to', to]),
  ).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/To start anew.*quorate restore --dir/),
  });
  await (await start(join(to, 'new'), { dir, peers: [address], threads: true })).ready();
});

test('a backup that cannot be read counts as one of these nodes', async () => {
  const damaged = join(newDirectory(), '2100-01-01T000000Z-9-other');
  mkdirSync(damaged);
  writeFileSync(join(damaged, 'quorate-backup.json'), '');
  await expect(start(join(damaged, '..'))).rejects.toMatchObject({
    code: 'ALREADY_BOOTSTRAPPED',
    message: expect.stringContaining('9-other, which may be from this node'),
  });
});

test.each([
  ['has only backups of other nodes', '', 0],
  ['does not exist yet', 'new', 0],
  ['cannot be reached', 'not/mounted', 1],
])('a cluster is created if the destination %s', async (_, below, warnings) => {
  const logged: string[] = [];
  const node = await start(join(copyOfBackups(), below), {
    address: peers[0],
    log: ({ message }) => logged.push(message),
  });
  await node.ready();
  expect(logged.filter((line) => line.includes('unknown whether'))).toHaveLength(warnings);
});
