import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Database, QuorateNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { blocksUnder, follow } from '../../support/processes/manual.ts';
import { eventually } from '../../support/processes/processes.ts';
import { quorateInProcess, startInProcess, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Restores, copies and VACUUM of databases that are larger than one transaction may be, and the ways that they advise. */

const root = directoryForFile('beyond-a-transaction');
const backups = join(root, 'backups');
const PAGE = 'operate/free-disk-space.md';
const LIMIT_PAGES = 256;
const limits = { transactionBytes: LIMIT_PAGES * 4096 };
/** Adds 100 pages. */
const ADD = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 400)
  insert into t (body) select randomblob(1000) from n`;

let node: QuorateNode;

async function filled(of: QuorateNode, name: string, hundredsOfPages: number): Promise<Database> {
  const database = of.database(name);
  await database.execute('create table if not exists t (id integer primary key, body)');
  for (let i = 0; i < hundredsOfPages; i++) await database.execute(ADD);
  return database;
}

async function deleteWhere(database: Database, condition: string): Promise<void> {
  const sql = `delete from t where id in (select id from t where ${condition} limit 200)`;
  while ((await database.execute(sql)).rowsAffected > 0);
}

async function pagesOf(database: Database): Promise<number> {
  return Number((await database.first('pragma page_count'))?.[0]);
}

async function archived(): Promise<void> {
  const now = Date.now();
  await eventually('the archived log', async () => {
    const { loggedTo = 0 } = (await node.status()).backup ?? {};
    return loggedTo > now || undefined;
  });
}

beforeAll(async () => {
  const dir = join(root, 'data');
  const first = await startInProcess(dir, { limits });
  for (const name of ['app', 'shrunk']) await filled(first, name, 6);
  await first.close();
  const backup = { everyMs: ONE_BACKUP.everyMs, to: backups };
  node = await startInProcess(dir, { limits, backup, threads: true, address: first.address });
  await archived();
});

afterAll(stopAll);

test('a restore under a new name is refused before it reads the database, and a copy before it begins', async () => {
  const [folder] = fs.readdirSync(backups);
  // Had the restore read this file, it would report the damage.
  const damaged = join(root, 'damaged');
  fs.cpSync(join(backups, folder), join(damaged, folder), { recursive: true });
  const path = join(damaged, folder, 'app.sqlite');
  fs.writeFileSync(path, Buffer.alloc(fs.statSync(path).size));
  const app = node.database('app');
  await expect(app.restore(damaged, { as: 'other' })).rejects.toMatchObject({
    code: 'TX_TOO_LARGE',
    outcome: 'rolled-back',
    message: expect.stringMatching(/shell --backup.*restore --output.*restore --dir/),
  });
  const args = ['restore', '-s', node.address, '--only', 'app', '--as', 'other', damaged];
  expect((await quorateInProcess(args)).stderr).toMatch(/TX_TOO_LARGE.*shell --backup/);
  const progress = (): never => expect.unreachable();
  await expect(app.copyTo('other', { progress })).rejects.toThrow(/quorate backup.*restore --dir/);
  expect(await node.cluster.databases()).not.toContain('other');
});

test('a restore in place still fits, as does one of a database that has shrunk since its backup', async () => {
  const shrunk = node.database('shrunk');
  await deleteWhere(shrunk, 'id > 400');
  await shrunk.execute('vacuum');
  await archived();
  expect((await shrunk.restore(backups, { as: 'small' })).pages).toBeLessThan(LIMIT_PAGES);
  expect((await node.database('app').restore(backups)).pages).toBeGreaterThan(LIMIT_PAGES);
});

test('a VACUUM that fits runs, also if the used pages exceed the limit', async () => {
  const sparse = await filled(node, 'sparse', 4);
  await deleteWhere(sparse, 'id % 2');
  expect(await sparse.first('pragma freelist_count')).toEqual({
    freelist_count: expect.toSatisfy((free) => 400 - free > LIMIT_PAGES),
  });
  await sparse.execute('vacuum');
  expect(await pagesOf(sparse)).toBeLessThan(LIMIT_PAGES);
  await node
    .database('app')
    .executeMultiple("attach '' as aside; create table aside.t (v); vacuum aside");
});

test('a VACUUM that only just exceeds the limit gets the same advice', async () => {
  const database = node.database('loose');
  await database.execute('create table t (body)');
  // Each of these rows leaves half of its page empty.
  const add = ADD.replace('400', '150').replace('1000', '2100');
  for (let i = 0; i < 2; i++) await database.execute(add);
  await expect(database.execute('vacuum')).rejects.toThrow('incremental_vacuum');
});

test('auto_vacuum frees the space of a large database in steps', async () => {
  const [turnOn, release] = blocksUnder(PAGE, 'Free space in steps');
  const local = { $ALL: node.address, ' app ': ' stepwise ', 25000: '200' };
  const database = await filled(node, 'stepwise', 1);
  expect(await follow(turnOn, root, local)).toMatchObject({ code: 0, stderr: '' });
  await filled(node, 'stepwise', 6);
  await deleteWhere(database, 'id <= 1200');
  await expect(database.execute('vacuum')).rejects.toThrow('incremental_vacuum');
  expect(await follow(release, root, local)).toMatchObject({ code: 0, stdout: '', stderr: '' });
  expect(await pagesOf(database)).toBeLessThan(420);
  expect(await database.first('select count(*) as n from t')).toEqual({ n: 1600 });
  // Without the setting, free pages stay, and the loop must end all the same.
  await deleteWhere(await filled(node, 'unset', 1), 'id <= 400');
  const unset = { ...local, ' app ': ' unset ' };
  expect(await follow(release, root, unset)).toMatchObject({ code: 0, stderr: '' });
});

test('a VACUUM that cannot fit is refused, and the way that it names works', async () => {
  const app = node.database('app');
  await deleteWhere(app, 'id <= 800');
  await expect(app.execute('vacuum')).rejects.toMatchObject({
    code: 'TX_TOO_LARGE',
    outcome: 'rolled-back',
    message: expect.stringMatching(/^VACUUM.*restore --dir/),
  });
  const [save, restore] = blocksUnder(PAGE, 'Shrink a database');
  const { address } = node;
  const local = { $ALL: address, 'n1:9001': address };
  await node.cluster.tokens.add('web', { databases: 'app' });
  const saveTokens = 'quorate backup -s $ALL _quorate-tokens tokens.sqlite';
  expect(await follow(save + saveTokens, root, local)).toMatchObject({ code: 0 });
  await node.close();
  const withTokens = `${restore.trimEnd()} _quorate-tokens=tokens.sqlite`;
  expect(await follow(withTokens, root, local)).toMatchObject({ code: 0 });
  node = await startInProcess(join(root, 'data'), { limits, address });
  expect(await pagesOf(node.database('app'))).toBeLessThan(420);
  expect(await node.database('app').first('select count(*) as n from t')).toEqual({ n: 1600 });
  expect(await node.cluster.tokens.list()).toMatchObject([{ name: 'web' }]);
});
