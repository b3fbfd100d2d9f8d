import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { QuorateNode } from '../../../dist/index.js';
import { eventually } from '../../support/processes/processes.ts';
import {
  answerOf,
  PROGRAM,
  Program,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A restore does not destroy the wrong thing. Production and staging share a destination; `plain` takes no backups. */

const root = directoryForFile('restore-safety');
const backups = join(root, 'backups');
const keyFile = join(root, 'key');
const KEY = 'cd'.repeat(32);
const TENANTS = ['shop-a', 'shop-b', 'shop-c', 'shop-d'];
const hasScript = spawnSync('script', ['-qec', 'true', '/dev/null']).status === 0;
const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'none', root]).status === 0;
let production: QuorateNode;
let staging: QuorateNode;
let plain: QuorateNode;

async function startWithBackup(name: string, encryptionKey?: string): Promise<QuorateNode> {
  const first = await startInProcess(join(root, name));
  for (const database of ['app', ...TENANTS]) {
    const sql = `create table t (v, pad); insert into t values ('${name}', zeroblob(200000))`;
    await first.database(database).executeMultiple(sql);
  }
  await first.close();
  const backup = { everyMs: 365 * 86_400_000, to: backups, encryptionKey };
  const node = await startInProcess(join(root, name), { address: first.address, backup });
  await eventually('a backup', async () => (await node.status()).backup?.loggedTo);
  return node;
}

beforeAll(async () => {
  writeFileSync(keyFile, KEY, { mode: 0o600 });
  production = await startWithBackup('production');
  staging = await startWithBackup('staging', KEY);
  plain = await startInProcess(join(root, 'plain'));
});

afterAll(async () => {
  await stopAll();
});

const newestOf = async (node: QuorateNode) => (await node.status()).backup?.last ?? '';
const nameOf = async (node: QuorateNode) => (await newestOf(node)).split('-').at(-1) ?? '';
const valueIn = async (node: QuorateNode, database: string) =>
  (await node.database(database).first('select v from t'))?.v;
const restore = (node: QuorateNode, ...args: string[]) =>
  answerOf(['restore', '-s', node.address, ...args]);
const saying = (code: number, text: RegExp) => ({ code, said: expect.stringMatching(text) });

test('a running cluster takes its own backups, and any other restore must select a cluster', async () => {
  expect(await restore(production, '--only', 'app', backups)).toEqual(saying(0, /own backups/));
  expect(await valueIn(production, 'app')).toBe('production');
  await production.database('app').restore(backups, { as: 'own' });
  expect(await valueIn(production, 'own')).toBe('production');

  const cluster = await nameOf(production);
  const listed = new RegExp(`--cluster ${cluster}: 1 backup .* by ${production.address} `);
  const newCluster = ['restore', '--dir', join(root, 'new'), '--address', plain.address, backups];
  expect(await answerOf(newCluster)).toEqual(saying(2, listed));
  expect(await restore(plain, '--only', 'app', backups)).toEqual(saying(2, listed));
  await expect(plain.database('app').restore(backups)).rejects.toThrow(listed);

  expect(await answerOf([...newCluster, '--cluster', cluster])).toEqual(saying(0, RegExp(cluster)));
  await staging.database('app').restore(backups, { cluster, as: 'selected' });
  expect(await valueIn(staging, 'selected')).toBe('production');
  const { said } = await restore(plain, '--only', 'app', '--cluster', cluster, backups);
  expect(said).not.toContain('replaces');
  expect(await valueIn(plain, 'app')).toBe('production');
});

test('a restore says what it replaces, and the command that it prints undoes it', async () => {
  const db = staging.database('shop-a');
  const file = join(root, 'before.sqlite');
  await db.backup(file);
  await db.executeMultiple("update t set v = 'newer'; create index by_v on t (v)");
  const { said } = await restore(
    staging,
    '--table',
    't',
    '--backup-key-file',
    keyFile,
    `shop-a=${file}`,
  );
  expect(said).toMatch(
    /index by_v on t will be dropped.*replaces the table t in the database shop-a with \S+before.sqlite\n.*restored table t/s,
  );
  expect(await valueIn(staging, 'shop-a')).toBe('staging');
  const undo = /to undo: quorate (.*)/.exec(said)?.[1].split(' ') ?? [];
  await expect
    .poll(() => answerOf(undo), { timeout: 60_000, interval: 1_000 })
    .toMatchObject({ code: 0 });
  expect(await db.query('select v from t indexed by by_v')).toEqual([{ v: 'newer' }]);

  const { notes } = await db.restore(file, { tables: ['t'], as: 'shop-a', replace: true });
  expect(notes).toEqual([expect.stringContaining('index by_v on t will be dropped')]);
  await db.execute('drop table t');
  expect((await restore(staging, '--table', 't', `shop-a=${file}`)).said).toBe(
    'restored table t in shop-a: 1 row',
  );
  const copied = await answerOf([
    'copy',
    '-s',
    staging.address,
    '--replace',
    '--json',
    'app',
    'shop-a',
  ]);
  expect(JSON.parse(copied.said).undo).toMatch(
    /--only shop-a --at-index \d+ --backup-key-file KEY-FILE /,
  );
});

test.runIf(hasScript).each([
  ['n\n', [], 1, 'kept'],
  ['\n', [], 1, 'kept'],
  ['\x04', [], 1, 'kept'],
  ['\x03', [], 130, 'kept'],
  ['y\n', [], 0, 'production'],
  ['', ['--yes'], 0, 'production'],
])('on a terminal it asks, and is answered %j %j', async (keys, options, code, value) => {
  const sql = "drop table if exists t; create table t (v); insert into t values ('kept')";
  await plain.database('app').executeMultiple(sql);
  const source = join(backups, await newestOf(production));
  const args = ['restore', '-s', plain.address, '--only', 'app', ...options, source];
  const line = `exec ${[process.execPath, PROGRAM, ...args].join(' ')}`;
  const child = spawn('script', ['-qec', line, '/dev/null'], { timeout: 60_000 });
  let printed = '';
  child.stdout.on('data', (chunk) => {
    printed += chunk;
    if (printed.endsWith('[y/N] ')) child.stdin.write(keys);
  });
  expect((await once(child, 'close'))[0], printed).toBe(code);
  expect(printed).toMatch(/CANNOT undo this, because the cluster takes no scheduled backups/);
  expect(await valueIn(plain, 'app')).toBe(value);
});

test('tenants whose files are lost or damaged do not stop the others', async () => {
  const name = await newestOf(production);
  const folder = join(root, 'damaged', name);
  cpSync(join(backups, name), folder, { recursive: true });
  rmSync(join(folder, 'shop-a.sqlite'));
  const file = join(folder, 'shop-c.sqlite');
  writeFileSync(file, readFileSync(file).fill(1, 5000, 5010));
  for (const only of [['shop-*'], TENANTS]) {
    const args = [...only.flatMap((each) => ['--only', each]), join(root, 'damaged')];
    expect(await restore(plain, ...args)).toEqual(saying(1, /NOT restored: shop-a, shop-c$/));
    expect(await plain.cluster.databases('shop-*')).toEqual(['shop-b', 'shop-d']);
    await plain.database('shop-d').deleteDatabase();
  }
  for (const only of ['shop-c', '*-c']) {
    expect(await restore(plain, '--only', only, folder)).toEqual(
      saying(1, /^quorate: BACKUP_DAMAGED/),
    );
  }
  const rest = await restore(plain, '--only', 'shop-*', '--except', '*a', '--except', '*c', folder);
  expect(rest.code).toBe(0);
});

test.each(['_quorate-tokens', '_quorate-backups'])('%s is not overwritten', async (name) => {
  const refused = saying(1, /^quorate: DATABASE_NAME: .* is reserved/);
  expect(await restore(production, '--only', 'app', '--as', name, '--replace', backups)).toEqual(
    refused,
  );
  expect(await answerOf(['copy', '-s', production.address, '--replace', 'app', name])).toEqual(
    refused,
  );
});

test.runIf(canMount)('a full temporary directory gives a message, and is left empty', async () => {
  const small = join(root, 'small');
  mkdirSync(small);
  const source = ['--backup-key-file', keyFile, '--cluster', await nameOf(staging), backups];
  const targets = [
    ['-s', plain.address, '--only', '*'],
    ['--dir', join(root, 'unfinished'), '--address', plain.address],
  ];
  for (const target of targets) {
    const script =
      'mount -t tmpfs -o size=300k none "$TMPDIR"; "$@"; code=$?; ls "$TMPDIR"; exit $code';
    const command = [process.execPath, PROGRAM, 'restore', ...target, ...source];
    const program = new Program(['unshare', '-rm', 'sh', '-c', script, 'sh', ...command], {
      env: { TMPDIR: small },
    });
    expect(await program.finish()).toEqual({
      code: 1,
      stdout: '',
      stderr: `quorate: DISK_FULL: the disk of ${small} is full: free some space, or set TMPDIR to a directory on another disk\n`,
    });
  }
  expect(readdirSync(root)).not.toContain('unfinished');
});

test('a running cluster keeps its revocations, and a new one lists the tokens that it restores', async () => {
  const { tokens } = plain.cluster;
  const names = async () => (await tokens.list()).map(({ name }) => name);
  const file = join(root, 'tokens.sqlite');
  const source = `_quorate-tokens=${file}`;
  for (const name of ['kept', 'leaked', 'rotated']) await tokens.add(name, { databases: 'app' });
  await plain.database('_quorate-tokens').backup(file);
  for (const name of ['leaked', 'rotated']) await tokens.remove(name);
  for (const part of [[], ['--table', 'token']]) {
    await tokens.add('rotated', { databases: 'app' });
    const answer = await restore(plain, ...part, source);
    expect(await names()).toEqual(['kept']);
    expect(answer).toEqual(saying(0, /are valid: kept\..*NOT restored.*: leaked, rotated\./s));
  }
  await tokens.remove('kept');
  await plain.database('_quorate-tokens').restore(file);
  expect(await names()).toEqual([]);

  const listed = saying(0, /are valid: kept, leaked, rotated\./);
  await answerOf(['delete', '-s', plain.address, '_quorate-tokens', '--yes']);
  expect(await restore(plain, source)).toEqual(listed);
  const newCluster = ['--dir', join(root, 'with-tokens'), '--address', plain.address];
  expect(await answerOf(['restore', ...newCluster, source])).toEqual(listed);
});

test('the full-text index of a restored table finds its rows', async () => {
  const db = plain.database('searched');
  const file = join(root, 'searched.sqlite');
  await db.executeMultiple("create table t (v); insert into t values ('red fox')");
  await db.backup(file);
  await db.executeMultiple('delete from t; create virtual table f using fts5 (v, content = t)');
  const answer = await restore(plain, '--table', 't', `searched=${file}`);
  expect(await db.query("select v from f('fox')")).toEqual([{ v: 'red fox' }]);
  expect(answer).toEqual(saying(0, /rebuilt the full-text index f in searched/));
});
