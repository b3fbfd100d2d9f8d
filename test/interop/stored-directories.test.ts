import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { Socket, type TcpSocketConnectOpts } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseBackupName } from '../../src/common/base/index.ts';
import type { LogRecord, NodeOptions, QuorateNode } from '../../src/index.ts';
import { freePort } from '../support/processes/processes.ts';
import { answerOf } from '../support/processes/program.ts';
import { directoryForTest } from '../support/temporary-directory.ts';
import { isSince, RELEASE_NAMES, type ReleaseName, succeed } from './earlier-releases.ts';
import { formatsIn } from './log-formats.ts';
import {
  addItems,
  BACKUP_HOURS,
  CLUSTER,
  ENCRYPTED,
  ITEMS,
  ITEMS_IN_FILE,
  PLAIN,
  untilArchived,
} from './samples/directories.ts';
import { expectItems } from './samples/expect-items.ts';
import { noted, openDirectory, unpack } from './samples/open.ts';
import {
  KEY,
  releasesWith,
  type Sample,
  STORED_ADDRESSES,
  STORED_PORTS,
} from './samples/sample.ts';

/* The data directories and backups of every release open whole. */

const sampleOf = (release: ReleaseName, sample: Sample): Promise<string> =>
  unpack(directoryForTest('stored'), release, sample);

/** Runs a command in this process, and returns what it has printed. */
async function run(...args: readonly string[]): Promise<string> {
  const { code, said } = await answerOf(args);
  if (code !== 0) throw new Error(said);
  return said;
}

async function expectDirectory(dir: string, count: number, options: Partial<NodeOptions> = {}) {
  const records: LogRecord[] = [];
  await using node = await openDirectory(dir, { ...options, log: (each) => records.push(each) });
  await expectItems(node.database('app'), count);
  const complaints = records.filter(({ level }) => level === 'warn' || level === 'error');
  expect(JSON.stringify(complaints)).not.toMatch(/damaged|not used|quarantined/);
}

/** Checks a new cluster that `quorate restore` makes of `source`. */
async function expectRestored(count: number, ...source: readonly string[]): Promise<void> {
  const dir = join(directoryForTest('restored'), 'n1');
  await run('restore', '--address', STORED_ADDRESSES[0], '--dir', dir, ...source);
  const encryptionKey = source.includes('--key-file') ? KEY : undefined;
  await expectDirectory(dir, count, { encryptionKey });
}

describe.each([PLAIN, ENCRYPTED])('a killed node with $name data', (sample) => {
  test.each(releasesWith(sample))('the directory and the backups of %s', async (release) => {
    const folder = await sampleOf(release, sample);
    const [dir, keyFile] = [join(folder, 'n1'), join(folder, 'key')];
    const encryptionKey = sample === ENCRYPTED ? KEY : undefined;
    const keyFlag = (flag: string): string[] => (encryptionKey ? [flag, keyFile] : []);
    expect(await formatsIn(dir, encryptionKey)).toContain(isSince(release, '0.2.0') ? 2 : 1);
    const inspected = JSON.parse(await run('inspect', dir, '--json', ...keyFlag('--key-file')));
    if (isSince(release, '0.1.0-build-3')) expect(inspected.checkpointIndex).toBeGreaterThan(0);
    await expectDirectory(dir, ITEMS, { encryptionKey, threads: release === RELEASE_NAMES.at(-1) });
    if (sample === PLAIN) await expectRestored(ITEMS_IN_FILE, `app=${join(folder, 'app.sqlite')}`);
    if (!isSince(release, '0.1.0-build-2')) return;
    const keys = [...keyFlag('--key-file'), ...keyFlag('--backup-key-file')];
    await expectRestored(ITEMS, ...keys, join(folder, 'backups'));
  });
});

test.each(releasesWith(PLAIN).filter((release) => isSince(release, '0.1.0-build-6')))(
  'this release continues the archived log of %s',
  async (release) => {
    const folder = await sampleOf(release, PLAIN);
    const backups = join(folder, 'backups');
    // At a later date, a new full backup would be due.
    const { now } = Date;
    const shiftMs = noted(folder, 'written-at') + 60_000 - now();
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + shiftMs);
    onTestFinished(() => clock.mockRestore());
    const backup = { everyMs: BACKUP_HOURS * 3_600_000, to: backups };
    await using node = await openDirectory(join(folder, 'n1'), { backup });
    const db = node.database('app');
    await addItems(db, ITEMS + 1, ITEMS + 5);
    const moment = new Date(Date.now()).toISOString();
    await delay(2);
    await addItems(db, ITEMS + 6, ITEMS + 7);
    await untilArchived(backups, (await node.status()).commit);
    await node.close();
    clock.mockRestore();
    expect(readdirSync(backups).flatMap((name) => parseBackupName(name) ?? [])).toHaveLength(1);
    await expectRestored(ITEMS + 5, '--at', moment, backups);
  },
);

/**
 * Starts the first `count` members of a stored cluster together. They listen on free ports, to which this process
 * forwards its connections to their stored addresses.
 */
async function openCluster(folder: string, count: number): Promise<QuorateNode[]> {
  const ports = new Map<number, number>();
  for (const port of STORED_PORTS) ports.set(port, await freePort());
  const { connect } = Socket.prototype;
  const forwarding = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (
    this: Socket,
    ...args: unknown[]
  ) {
    const options = args[0] as TcpSocketConnectOpts;
    const port = ports.get(options.port);
    return Reflect.apply(connect, this, port === undefined ? args : [{ ...options, port }]);
  });
  onTestFinished(() => forwarding.mockRestore());
  return await Promise.all(
    STORED_PORTS.slice(0, count).map(async (port, i) => {
      const node = await openDirectory(join(folder, `n${i + 1}`), {
        address: STORED_ADDRESSES[i],
        bind: `127.0.0.1:${ports.get(port)}`,
        electionTimeoutMs: 2_000,
      });
      onTestFinished(() => node.close({ handover: false }));
      await node.ready();
      return node;
    }),
  );
}

test.each(releasesWith(CLUSTER))('all members of %s restart together', async (release) => {
  const nodes = await openCluster(await sampleOf(release, CLUSTER), 3);
  for (const [i, node] of nodes.entries()) await expectItems(node.database('app'), ITEMS + i);
  const count = 'select count(*) as n from item';
  for (const node of nodes) {
    await expect.poll(() => node.database('app').local?.get(count)?.n).toBe(ITEMS + 3);
  }
  const members = await nodes[0].cluster.members();
  expect(members.map(({ address }) => address).sort()).toEqual(STORED_ADDRESSES);
});

describe('the directories in testdata/release-1', () => {
  const data = fileURLToPath(new URL('../../testdata/release-1', import.meta.url));
  const content = JSON.parse(readFileSync(join(data, 'content.json'), 'utf8'));
  const sha256 = (bytes: string | Uint8Array): string =>
    createHash('sha256').update(bytes).digest('hex');

  test.each([
    ['clean', 1],
    ['killed', 1],
    ['snapshot', 1],
    ['three', 3],
  ])('%s', async (name, count) => {
    const folder = directoryForTest('release-1');
    await succeed(['tar', '-xzf', join(data, `${name}.tar.gz`), '-C', folder]);
    await openCluster(folder, count);
    const servers = STORED_ADDRESSES.slice(0, count).join();
    const backup = join(folder, 'other.sqlite');
    await run('backup', '-s', servers, 'other', backup);
    expect(sha256(readFileSync(backup))).toBe(content.other);
    for (const [query, hash] of Object.entries(content.shop)) {
      const printed = await run('shell', '-m', 'csv', '-s', servers, 'shop', query);
      expect(sha256(`${printed}\n`)).toBe(hash);
    }
  });
});
