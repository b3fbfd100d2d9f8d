import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../dist/index.js';
import { freePort } from '../interop/processes.ts';
import { Program } from './program.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

afterAll(() => Program.killAll());

test('a node whose package is removed, as by an update before its restart, still answers long queries', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-replaced-'));
  const installed = join(dir, 'quorate');
  mkdirSync(installed);
  for (const name of ['bin', 'dist', 'package.json']) {
    cpSync(join(ROOT, name), join(installed, name), { recursive: true });
  }
  symlinkSync(join(ROOT, 'node_modules'), join(installed, 'node_modules'));
  const address = `127.0.0.1:${await freePort()}`;
  const start = ['start', '--dir', join(dir, 'data'), '--address', address];
  const node = new Program([process.execPath, join(installed, 'bin/quorate.js'), ...start]);
  await node.says('serves on');
  const db = connect({ servers: [address], database: 'app' });
  // A node says that it serves while its SQL thread is still being loaded. After a write, the start is over.
  await db.execute('CREATE TABLE t (a)');
  rmSync(installed, { recursive: true });
  await db.execute('INSERT INTO t VALUES (1)');
  const count =
    'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n LIMIT 1000000) SELECT count(*) AS n FROM n';
  expect(await db.query(count)).toEqual([{ n: 1_000_000 }]);
  await db.close();
  await node.stop();
  rmSync(dir, { recursive: true });
});
