import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { migrationsFromFolder, restoreCluster, startNode } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A relative path means the working directory at the moment of the call, wherever the program goes afterwards. */

const root = directoryForFile('cwd');
const before = process.cwd();
const home = join(root, 'home');
const elsewhere = join(root, 'elsewhere');
mkdirSync(home);
mkdirSync(elsewhere);

beforeEach(() => process.chdir(home));

afterAll(() => {
  process.chdir(before);
});

test.each([true, false])(
  'a node, its backups and a restore stay where they were named (threads: %s)',
  async (threads) => {
    const address = `127.0.0.1:${await freePort()}`;
    const dir = `data-${threads}`;
    const file = `backup-${threads}.sqlite`;
    const starting = startNode({ dir, address, threads, snapshot: { threshold: 4 } });
    process.chdir(elsewhere);
    const node = await starting;
    await node.ready();
    const database = node.database('app');
    await database.execute('CREATE TABLE t (x)');
    // Each fills a quarter of a segment, so that new ones are begun.
    for (let i = 0; i < 10; i++) {
      await database.execute('INSERT INTO t VALUES (randomblob(2000000))');
    }
    process.chdir(home);
    const backup = database.backup(file);
    process.chdir(elsewhere);
    await backup;
    await node.close();
    expect(existsSync(join(home, file))).toBe(true);

    process.chdir(home);
    const restore = restoreCluster({ dir: `new-${threads}`, address, databases: { app: file } });
    process.chdir(elsewhere);
    await restore;
    expect(readdirSync(join(home, `new-${threads}`))).toContain('info.yaml');
    expect(readdirSync(elsewhere)).toEqual([]);
  },
);

test('a folder of migrations is read where it was named', async () => {
  mkdirSync('migrations');
  writeFileSync('migrations/0001_a.sql', 'create table a (x);\n');
  const reading = migrationsFromFolder('migrations');
  process.chdir(elsewhere);
  expect((await reading).program.manifest.entries).toHaveLength(1);
});
