import { cpSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { QuorateNode } from '../../dist/index.js';
import { openStorage } from '../../src/backups/index.ts';
import { ONE_BACKUP } from '../support/backup-interval.ts';
import { eventually, freePort } from '../support/processes/processes.ts';
import { PROGRAM, Program, startInProcess, stopAll } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';
import { seaweedfsProblem, startSeaweedfs } from './seaweedfs.ts';

/* Backups to an S3 server that others wrote. */

const root = directoryForFile('s3');
const missing = await seaweedfsProblem();
/** With characters that must be encoded, in a URL and in its signature. */
const TO = 's3://bucket/daily backups/ü+1';
let s3: Awaited<ReturnType<typeof startSeaweedfs>>;

afterAll(async () => {
  await stopAll();
});

test('SeaweedFS is installed where it is required', () => {
  if (interoperabilityRequired) expect(missing).toBe(undefined);
});

function restore(args: readonly string[], secret = s3.secretAccessKey) {
  const env = { AWS_ACCESS_KEY_ID: s3.accessKeyId, AWS_SECRET_ACCESS_KEY: secret };
  const command = [process.execPath, PROGRAM, 'restore', '--s3-endpoint', s3.endpoint];
  return new Program([...command, ...args, TO], { env }).finish();
}

describe.skipIf(missing !== undefined)(`SeaweedFS (${missing ?? 'installed'})`, () => {
  beforeAll(async () => {
    s3 = await startSeaweedfs(join(root, 'seaweedfs'));
  }, 150_000);

  test('it refuses a wrong signature', async () => {
    const refused = await restore(['--list'], 'another secret');
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('SignatureDoesNotMatch'),
    });
  });

  test('it stores backups and their log, old ones are removed, and a new cluster starts from it', async () => {
    const dir = join(root, 'source');
    const first = await startInProcess(dir);
    // Of this size it is sent in parts.
    await first.database('app').executeMultiple(`CREATE TABLE t (v);
      INSERT INTO t WITH RECURSIVE c(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM c WHERE i < 17) SELECT zeroblob(1e6) FROM c`);
    await first.close();
    const { address } = first;
    const logged: string[] = [];
    const start = (everyMs: number) =>
      startInProcess(dir, {
        address,
        backup: { everyMs, to: TO, s3, keep: 1 },
        log: ({ message }) => logged.push(message),
      });
    const backups = (): number => logged.filter((message) => message === 'backup made').length;
    let source = await start(1_000);
    await eventually('two backups', async () => backups() >= 2 || undefined);
    await source.close();
    const before = backups();
    source = await start(300 * 86_400_000);
    await eventually('the last backup', async () => backups() > before || undefined);

    await source.database('app').execute("INSERT INTO t VALUES ('logged')");
    const writtenAt = Date.now();
    const report = await eventually('the log', async () => {
      const { backup } = await source.status();
      return backup?.lagMs === 0 && (backup.loggedTo ?? 0) > writtenAt ? backup : undefined;
    });
    expect(report.problem).toBe('');
    await eventually('only the newest backup', async () => {
      const listed: { name: string }[] = JSON.parse((await restore(['--list', '--json'])).stdout);
      return listed.map(({ name }) => name).join() === report.last || undefined;
    });
    await source.close();

    const place = { dir: join(root, 'restored'), address: `127.0.0.1:${await freePort()}` };
    expect(await restore(['--dir', place.dir, '--address', place.address])).toMatchObject({
      code: 0,
    });
    const restored = await startInProcess(place.dir, { address: place.address });
    const sum = 'SELECT count(*) AS rows, sum(length(v)) AS bytes FROM t';
    expect(await restored.database('app').first(sum)).toMatchObject({ rows: 18, bytes: 17e6 + 6 });
  });

  test('with encryption, a stop completes the archive, and a started copy does not take it over', async () => {
    const backup = {
      everyMs: ONE_BACKUP.everyMs,
      to: `${TO} drill`,
      s3,
      encryptionKey: '7a'.repeat(32),
    };
    const [dir, copyDir] = [join(root, 'production'), join(root, 'copy')];
    const reported = (node: QuorateNode, field: 'last' | 'problem' | 'history', pattern: RegExp) =>
      eventually(
        `${pattern}`,
        async () => pattern.exec((await node.status()).backup?.[field] ?? '') ?? undefined,
      );
    const other = (await startInProcess(join(root, 'other'))).database('app');
    const restoredRows = async (cluster?: string): Promise<number> => {
      await other.restore(backup.to, { s3, backupKey: backup.encryptionKey, cluster });
      return (await other.query('SELECT v FROM t')).length;
    };
    let node = await startInProcess(dir, { backup });
    const { address } = node;
    await node.database('app').execute('CREATE TABLE t (v)');
    await reported(node, 'last', /Z-/);
    await node.close();
    cpSync(dir, copyDir, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
    // The copy gets an address of its own, and never reaches the original.
    const moved = await startInProcess(copyDir, { moved: true });
    await eventually(
      'the move',
      async () => (await moved.cluster.members())[0].address === moved.address || undefined,
    );
    await moved.close();

    node = await startInProcess(dir, { address, backup });
    for (let i = 0; i < 20; i++) await node.database('app').execute('INSERT INTO t VALUES (1)');
    await node.close();
    expect(await restoredRows()).toBe(20);

    node = await startInProcess(dir, { address, backup });
    await reported(node, 'history', /^own/);
    const copy = await startInProcess(copyDir, { address: moved.address, backup });
    await reported(copy, 'last', /line2$/);
    await copy.close();
    const [, line, suffix] = await reported(
      node,
      'problem',
      /--cluster (\w+).*the folders \*(\S+)/,
    );
    await node.close();
    await expect(restoredRows()).rejects.toThrow(`--cluster ${line}`);
    expect(await restoredRows(line)).toBe(20);

    node = await startInProcess(dir, { address, backup });
    await reported(node, 'problem', /another copy/);
    const storage = await openStorage(backup);
    for (const { name, files } of await storage.folders())
      if (name.endsWith(suffix)) await storage.remove(name, [...files.keys()]);
    await reported(node, 'problem', /^$/);
    expect(await restoredRows()).toBe(20);
  });
});
