import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../dist/index.js';
import { PROGRAM, Program } from '../process/program.ts';
import { INSTALLING, installPackages } from './packages.ts';
import { interoperabilityRequired } from './peers.ts';
import { type CommandResult, eventually, freePort, runCommand } from './processes.ts';

/* Programs that others wrote, as their registries have them. */

const root = mkdtempSync(join(tmpdir(), 'quorate-programs-'));
const build = fileURLToPath(new URL('../../dist', import.meta.url));
cpSync(fileURLToPath(new URL('programs', import.meta.url)), root, { recursive: true });

const PACKAGES = ['typeorm@1.1.1', 'reflect-metadata@0.2.2', 's3rver@3.7.1', 'kysely@0.29.10'];
const PIP = ['python3', '-m', 'pip', 'install', '--quiet', '--disable-pip-version-check'];
const installed = await Promise.all([
  installPackages(root, ['--ignore-scripts', ...PACKAGES]),
  runCommand([...PIP, '--target', join(root, 'python'), 'turso-serverless==0.1.0'], INSTALLING),
]);
const missing = installed.find(({ code }) => code !== 0)?.output.trim();

test('their packages can be installed where they are required', () => {
  if (interoperabilityRequired) expect(missing).toBe(undefined);
});

describe.skipIf(missing !== undefined)(`beside a node (${missing ?? 'installed'})`, () => {
  let node: QuorateNode;
  let url: string;

  beforeAll(async () => {
    const http = `127.0.0.1:${await freePort()}`;
    const address = `127.0.0.1:${await freePort()}`;
    node = await startNode({
      dir: join(root, 'node'),
      address,
      http: { address: http },
      threads: false,
    });
    await node.ready();
    url = `http://${http}`;
  });

  afterAll(async () => {
    await node.close();
    await Program.killAll();
    rmSync(root, { recursive: true, force: true });
  });

  const succeeded: CommandResult = { code: 0, output: '' };

  test('the client of libSQL for Python', async () => {
    const env = { PYTHONPATH: join(root, 'python') };
    expect(await runCommand(['python3', join(root, 'turso.py'), url], { env })).toEqual(succeeded);
  });

  test('TypeORM keeps the rows that refer to a table that its migrations rebuild', async () => {
    const command = [process.execPath, join(root, 'typeorm.mjs'), node.address, build];
    expect(await runCommand(command)).toEqual(succeeded);
  });

  test('Kysely 0.29 learns that an error has ended its transaction', async () => {
    // A copy finds this version of Kysely, not that of the checkout.
    const copy = join(root, 'node_modules/quorate');
    cpSync(build, join(copy, 'dist'), { recursive: true });
    cpSync(join(build, '../package.json'), join(copy, 'package.json'));
    const command = [process.execPath, join(root, 'kysely.mjs'), node.address];
    expect(await runCommand(command)).toEqual(succeeded);
  });

  test('an S3 server stores a backup, and a new cluster starts from it', async () => {
    const port = await freePort();
    const place = ['--address', '127.0.0.1', '--port', `${port}`, '--directory', join(root, 's3')];
    const server = new Program([
      process.execPath,
      join(root, 'node_modules/s3rver/bin/s3rver.js'),
      ...place,
      '--configure-bucket',
      'bucket',
    ]);
    await server.says('listening');
    const s3 = {
      endpoint: `http://127.0.0.1:${port}`,
      accessKeyId: 'S3RVER',
      secretAccessKey: 'S3RVER',
    };
    const to = 's3://bucket/daily';
    const logged: string[] = [];
    const source = await startNode({
      dir: join(root, 'source'),
      address: `127.0.0.1:${await freePort()}`,
      backup: { everyMs: 1_000, to, s3 },
      threads: false,
      log: ({ message }) => logged.push(message),
    });
    await source.ready();
    // Of this size it is sent in parts.
    await source.database('app').executeMultiple(`CREATE TABLE t (v);
      INSERT INTO t WITH RECURSIVE c(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM c WHERE i < 17) SELECT zeroblob(1e6) FROM c`);
    await eventually('a backup', async () => logged.includes('backup made') || undefined);
    await source.close();

    const address = `127.0.0.1:${await freePort()}`;
    const dir = join(root, 'restored');
    const env = { AWS_ACCESS_KEY_ID: s3.accessKeyId, AWS_SECRET_ACCESS_KEY: s3.secretAccessKey };
    const where = ['--s3-endpoint', s3.endpoint, '--dir', dir, '--address', address];
    const restore = new Program([process.execPath, PROGRAM, 'restore', ...where, to], { env });
    expect(await restore.finish()).toMatchObject({ code: 0 });
    const restored = await startNode({ dir, address, threads: false });
    await restored.ready();
    const sum = 'SELECT count(*) AS rows, sum(length(v)) AS bytes FROM t';
    expect(await restored.database('app').first(sum)).toMatchObject({ rows: 17, bytes: 17e6 });
    await restored.close();
  });
});
