import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import {
  type LogSink,
  type NodeOptions,
  type QuorateNode,
  startNode,
} from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import { answerOf, Program, quorate, stopAll } from '../../support/processes/program.ts';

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

test('the backups of another cluster are named, and nobody is told to move them', async () => {
  const to = copyOfBackups();
  const error = await start(to, { address: peers[0] }).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'ALREADY_BOOTSTRAPPED' });
  expect(error.message).toContain(`backups of the node at ${peers[2]}`);
  expect(error.message).not.toContain('move');
  await (await start(join(to, 'staging'), { address: peers[0] })).ready();
});

/** A destination on a disk that is not mounted, and the log of the nodes that wait for it. */
function unmounted() {
  const disk = join(newDirectory(), 'disk');
  const waits: string[] = [];
  const log: LogSink = ({ message }) =>
    void (message.startsWith('waiting to create a cluster') && waits.push(message));
  const untilWaiting = () => eventually('the warning', async () => waits[0]);
  return { disk, to: join(disk, 'quorate'), log, untilWaiting };
}

describe.each([true, false])('with an unreadable destination and threads: %s', (threads) => {
  test('a node waits, and then finds its backups', async () => {
    const { disk, to, log, untilWaiting } = unmounted();
    const starting = start(to, { threads, log }).catch((error) => error);
    await untilWaiting();
    const mounted = newDirectory();
    cpSync(original, join(mounted, 'quorate'), { recursive: true });
    renameSync(mounted, disk);
    expect(await starting).toMatchObject({ code: 'ALREADY_BOOTSTRAPPED' });
  });

  test('a first start waits, and then creates the cluster', async () => {
    const { disk, to, log, untilWaiting } = unmounted();
    const node = await start(to, { threads, log, peers: [peers[2]] });
    await untilWaiting();
    expect(await node.status()).toMatchObject({ lastIndex: 0 });
    mkdirSync(disk);
    await node.ready();
  });

  test('an aborted start ends the wait, and a start without backups then works', async () => {
    const { to, log, untilWaiting } = unmounted();
    const [dir, abort] = [newDirectory(), new AbortController()];
    const starting = start(to, { dir, threads, log, signal: abort.signal }).catch((error) => error);
    await untilWaiting();
    abort.abort();
    expect(await starting).toBe(abort.signal.reason);
    await (await start(to, { dir, backup: undefined })).ready();
    await closeAll();
    await (await start(to, { dir })).ready();
  });

  test('close() ends the wait, so that the process can end', async () => {
    const backup = { everyMs, to: unmounted().to };
    const options = { dir: newDirectory(), address: peers[0], peers: [peers[0]], threads, backup };
    const script = `import { startNode } from '${new URL('../../../dist/index.js', import.meta.url)}';
      const log = ({ message }) => message.startsWith('waiting to create') && starting.then((node) => node.close());
      const starting = startNode({ ...${JSON.stringify(options)}, log });`;
    const program = new Program([process.execPath, '--input-type=module', '-e', script]);
    expect(await program.finish()).toMatchObject({ code: 0, stderr: '' });
  });
});

test.each(['alone', 'with peers'])('Ctrl-C ends the wait of quorate start %s', async (kind) => {
  const place = ['--dir', newDirectory(), '--address', peers[0]];
  const backups = ['--backup-every', ONE_BACKUP.flag, '--backup-to', unmounted().to];
  const others = kind === 'alone' ? [] : ['--peers', peers[0]];
  const program = Program.quorate(['start', ...place, ...others, ...backups]);
  await eventually(
    'the warning',
    async () => program.stderr.includes('waiting to create') || undefined,
  );
  expect(await program.stop('SIGINT')).toMatchObject({ code: 0, stdout: '' });
});

test('a peer that waits for its destination joins the cluster that another has restored', async () => {
  const { to, log, untilWaiting } = unmounted();
  const pair = peers.slice(1);
  const waiting = await start(to, { address: pair[0], peers: pair, log, threads: true });
  const empty = await start(to, { peers: pair });
  await untilWaiting();
  await empty.close({ handover: false });
  const dir = newDirectory();
  const restore = ['restore', '--dir', dir, '--address', peers[2], original];
  expect(await answerOf(restore)).toMatchObject({ code: 0 });
  await start(copyOfBackups(), { dir, peers: pair });
  await waiting.ready();
  expect(await waiting.database('app').query('select text from note')).toEqual([{ text: 'saved' }]);
});
