import { cpSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { QuorateNode } from '../../dist/index.js';
import { ONE_BACKUP } from '../support/backup-interval.ts';
import { eventually, freePort } from '../support/processes/processes.ts';
import { PROGRAM, Program, startInProcess, stopAll } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';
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

function run(command: readonly string[], secret = s3.secretAccessKey) {
  const env = { AWS_ACCESS_KEY_ID: s3.accessKeyId, AWS_SECRET_ACCESS_KEY: secret };
  return new Program(command, { env }).finish();
}

function restore(args: readonly string[], secret?: string) {
  return run(
    [process.execPath, PROGRAM, 'restore', '--s3-endpoint', s3.endpoint, ...args, TO],
    secret,
  );
}

function reported(node: QuorateNode, field: 'last' | 'problem', pattern: RegExp) {
  return eventually(
    `${pattern}`,
    async () => pattern.exec((await node.status()).backup?.[field] ?? '') ?? undefined,
    120_000,
  );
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

  test.concurrent.each([
    ['lacks writes', 'line1', '7a'.repeat(32)],
    ['is up to date', 'line2', undefined],
  ])('the drill with a copy that %s', async (_, productionLine, encryptionKey) => {
    const home = join(root, productionLine);
    const backup = {
      everyMs: ONE_BACKUP.everyMs,
      to: `${TO} ${productionLine}`,
      s3,
      encryptionKey,
    };
    const address = `127.0.0.1:${await freePort()}`;
    // A copy has the address of its original, on a host of its own. Here it only listens elsewhere.
    const start = async (name: string) =>
      startInProcess(join(home, name), { address, bind: `127.0.0.1:${await freePort()}`, backup });
    const write = (node: QuorateNode, who: string) =>
      node.database('app').execute('INSERT INTO t VALUES (?)', [who]);
    const other = (await startInProcess(join(home, 'other'))).database('app');
    const restored = async (cluster?: string): Promise<string> => {
      await other.restore(backup.to, { s3, backupKey: encryptionKey, cluster });
      return (await other.query('SELECT v FROM t')).map(({ v }) => v).join();
    };
    const untilArchived = async (): Promise<void> => {
      const since = Date.now();
      await eventually('the log', async () => {
        const { loggedTo = 0, lagMs } = (await production.status()).backup ?? {};
        return (loggedTo > since && lagMs === 0) || undefined;
      });
    };
    const copyDisk = (): void =>
      cpSync(join(home, 'production'), join(home, 'copy'), {
        recursive: true,
        filter: (path) => !/lock[^/]*$/.test(path) && !lstatSync(path).isSocket(),
      });

    const production = await start('production');
    await production.database('app').execute('CREATE TABLE t (v)');
    await reported(production, 'last', /Z-/);
    await untilArchived();
    if (productionLine === 'line1') copyDisk();
    await write(production, 'before');
    await untilArchived();
    if (productionLine === 'line2') copyDisk();
    const copy = await start('copy');
    await write(copy, 'copy');
    const advice = /--cluster (\w+).*run "quorate (lines keep .*?)"/;
    const [, copyLine] = await reported(copy, 'problem', advice);
    const [, line, remedy] = await reported(production, 'problem', advice);
    expect(line).toContain(productionLine);
    const isRefused = async () => /--cluster/.test(await restored().catch(String)) || undefined;
    await eventually('a restore that asks for a line', isRefused);

    const follow = async (): Promise<void> => {
      const done = await run(['sh', '-c', `"$0" "$1" ${remedy}`, process.execPath, PROGRAM]);
      expect(done).toMatchObject({
        code: 0,
        stdout: expect.stringContaining(`retired ${copyLine}`),
      });
    };
    await follow();
    await reported(copy, 'problem', /was retired/);
    await copy.close();
    await follow();
    await reported(production, 'problem', /^$/);
    await write(production, 'after');
    await production.close();
    expect(await restored()).toBe('before,after');
    expect(await restored(copyLine)).toMatch(/copy$/);

    if (encryptionKey !== undefined) return;
    const { program } = await buildRelease(PREVIOUS_RELEASE, join(home, 'release'));
    const older = [process.execPath, program, 'restore'];
    const place = ['--dir', join(home, 'restored'), '--address', address];
    const source = ['--cluster', line, '--s3-endpoint', s3.endpoint, backup.to];
    expect(await run([...older, ...place, ...source])).toMatchObject({ code: 0 });
    const rows = await (await startInProcess(place[1], { address }))
      .database('app')
      .query('SELECT v FROM t');
    expect(rows).toEqual([{ v: 'before' }, { v: 'after' }]);
  });
});
