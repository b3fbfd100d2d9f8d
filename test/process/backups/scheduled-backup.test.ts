import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type BackupSchedule, type QuorateNode, startNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { handOver } from '../../support/processes/members.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  Program,
  quorate,
  quorateInProcess,
  quorateInterrupted,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { S3Server } from '../../support/s3-server.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('scheduled');
const file = (name: string): string => join(root, name);
const nodes: QuorateNode[] = [];
let s3: S3Server;

beforeAll(async () => {
  s3 = await S3Server.start();
});

afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.close()));
});

afterAll(async () => {
  await stopAll();
  await s3.close();
});

async function start(
  name: string,
  backup: BackupSchedule | undefined,
  join: readonly string[] = [],
  logged: string[] = [],
): Promise<QuorateNode> {
  const node = await startNode({
    dir: file(name),
    address: `127.0.0.1:${await freePort()}`,
    ...(join.length === 0 ? {} : { join }),
    threads: false,
    backup,
    log: ({ message }) => logged.push(message),
  });
  nodes.push(node);
  await node.ready();
  return node;
}

const backupsIn = (place: string): string[] => (existsSync(place) ? readdirSync(place).sort() : []);
const manifestOf = (place: string, name: string) =>
  JSON.parse(readFileSync(join(place, name, 'quorate-backup.json'), 'utf8'));

test('three members with one directory make each backup once, whoever leads, and a new cluster begins with the last', async () => {
  const place = file('shared');
  const backup = { everyMs: 2_000, to: place, keep: 1_000 };
  const first = await start('a1', backup);
  const others = [
    await start('a2', backup, [first.address]),
    await start('a3', backup, [first.address]),
  ];
  const app = first.database('app');
  await app.execute('create table t (v)');
  await first.database('Shop.2').execute('create table t (v)');
  await eventually('three voters', async () => {
    const members = await first.cluster.members();
    return members.filter(({ role }) => role === 'voter').length === 3 || undefined;
  });
  let written = 0;
  for (let last = 0; last < 4; last = backupsIn(place).length) {
    await app.execute('insert into t values (?)', [++written]);
    await handOver(first);
    await eventually(`more than ${last} backups`, async () => {
      return (
        backupsIn(place).filter((name) => !name.endsWith('.partial')).length > last || undefined
      );
    });
  }
  const status = await others[0].status();
  await Promise.all(nodes.splice(0).map((node) => node.close()));
  const names = backupsIn(place);
  expect(status.backup?.problem).toBe('');
  const manifests = names.map((name) => manifestOf(place, name));
  const periods = manifests.map(({ period }) => period);
  expect(new Set(periods).size).toBe(periods.length);
  expect(
    manifests
      .at(-1)
      ?.databases.map(({ name }: { name: string }) => name)
      .sort(),
  ).toEqual(['Shop.2', 'app']);

  const listed = await quorateInProcess(['restore', '--list', place]);
  expect(listed.stdout).toContain(names[0]);
  const address = `127.0.0.1:${await freePort()}`;
  const where = ['--dir', file('a-new'), '--address', address];
  const restored = await quorateInProcess(['restore', ...where, place]);
  expect(restored).toMatchObject({ code: 0, stderr: '' });
  expect(restored.stdout).toContain(`backup ${names.at(-1)}`);
  const node = await startNode({
    dir: file('a-new'),
    address,
    threads: false,
    log: () => undefined,
  });
  nodes.push(node);
  await node.ready();
  const [row] = await node.database('app').query('select count(*) as n from t');
  expect(row.n).toBeGreaterThanOrEqual(written - 1);
  expect((await node.status()).databases).toEqual(expect.arrayContaining(['app', 'Shop.2']));
});

test('a member that takes the backups over deletes none that another member keeps, until that one is removed', async () => {
  const place = file('differing');
  const finished = (): string[] => backupsIn(place).filter((name) => !name.endsWith('.partial'));
  const first = await start('k1', { everyMs: 1_000, to: place, keep: '30d' });
  await first.database('app').execute('create table t (v)');
  const oldest = await eventually('a backup', async () => finished().at(0));
  const second = await start('k2', { everyMs: 1_000, to: place, keep: 1 }, [first.address]);
  await start('k3', undefined, [first.address]);
  await eventually('three voters', async () => {
    const members = await second.cluster.members();
    return members.filter(({ role }) => role === 'voter').length === 3 || undefined;
  });
  await nodes.shift()?.close();
  const seen = new Set(finished());
  const before = seen.size;
  await eventually('three backups by the second member', async () => {
    for (const name of finished()) seen.add(name);
    return seen.size >= before + 3 || undefined;
  });
  expect(finished()).toContain(oldest);

  await second.cluster.remove(first.id);
  await eventually('the deletion of the oldest backup', async () => {
    return !finished().includes(oldest) || undefined;
  });
});

test('S3: old backups are removed, a failed upload is reported and retried, and a restore takes the requested backup', async () => {
  const logged: string[] = [];
  const to = 's3://bucket/production';
  s3.objects.set('production/notes.txt', Buffer.from('not ours'));
  s3.objects.set('production/other/file', Buffer.from('not ours'));
  const node = await start('b1', { everyMs: 1_000, to, keep: 2, s3: s3.options }, [], logged);
  expect(await node.status()).toMatchObject({ backup: { last: '', problem: '' } });
  await node.database('app').executeMultiple("create table t (v); insert into t values ('old')");
  const names = (): string[] =>
    [...s3.objects.keys()].flatMap(
      (key) => /^production\/(.*)\/quorate-backup/.exec(key)?.[1] ?? [],
    );
  const made = (): number => logged.filter((message) => message === 'backup made').length;
  await eventually('three backups', async () => made() > 2 || undefined);
  await node.database('app').execute("insert into t values ('new')");
  const before = made();
  await eventually('two more', async () => made() > before + 1 || undefined);
  s3.fault = () => ({ kind: 'status', status: 403, code: 'AccessDenied' });
  const failing = await eventually('a failure', async () => {
    const { backup } = await node.status();
    return backup?.problem === '' ? undefined : backup;
  });
  expect(failing?.problem).toMatch(
    /AccessDenied.*allow this access key to list, read, write and delete/,
  );
  const status = await quorate(['status', '-s', node.address]);
  expect(status).toMatchObject({ code: 1, stdout: expect.stringContaining('AccessDenied') });
  expect(`${logged}${status.stdout}`).not.toContain(s3.secretAccessKey);
  s3.fault = () => undefined;
  await node.close();
  const left = names();
  expect(left.length).toBeLessThan(4);
  expect(s3.objects.has('production/notes.txt') && s3.objects.has('production/other/file')).toBe(
    true,
  );

  const run = (args: readonly string[]) =>
    new Program([process.execPath, 'bin/quorate.js', 'restore', ...args], { env: s3.env }).finish();
  const listed = await run(['--list', '--json', to]);
  expect(JSON.parse(listed.stdout)).toContainEqual(
    expect.objectContaining({ name: 'other', problem: 'is not a backup' }),
  );
  const address = `127.0.0.1:${await freePort()}`;
  const where = ['--dir', file('b-new'), '--address', address];
  const early = await run([...where, '--at', '2001-01-01T00:00Z', to]);
  expect(early).toMatchObject({ code: 1, stderr: expect.stringContaining('BACKUP_NOT_FOUND') });
  const restored = await run([...where, to]);
  expect(restored).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('other is not a backup'),
  });
  const next = await startInProcess(file('b-new'), { address });
  const shell = await quorateInProcess([
    'shell',
    '-s',
    address,
    '-m',
    'csv',
    'app',
    'select v from t',
  ]);
  expect(shell.stdout).toBe('v\nold\nnew\n');
  await next.close();
});

test('unusable backup places are reported, and the node keeps serving', async () => {
  writeFileSync(file('a-file'), '');
  const cases = [
    [join(file('not-mounted'), 'backups'), 'mount the backup disk, or create the parent directory'],
    [file('a-file'), 'it is not a directory'],
  ] as const;
  for (const [to, cure] of cases) {
    // An empty node would wait for the destination.
    const dir = file(`c${cure.length}`);
    const first = await startInProcess(dir);
    await first.close();
    const node = await startInProcess(dir, {
      address: first.address,
      backup: { everyMs: 60_000, to },
    });
    nodes.push(node);
    await node.database('app').execute('create table t (v)');
    const problem = await eventually(
      cure,
      async () => (await node.status()).backup?.problem || undefined,
    );
    expect(problem).toContain(cure);
    await node.database('app').execute('insert into t values (1)');
  }
  expect(existsSync(file('not-mounted'))).toBe(false);
  const inside = { everyMs: 60_000, to: join(file('d1'), 'backups') };
  await expect(start('d1', inside)).rejects.toMatchObject({ code: 'OPTIONS' });
});

test('no backup is made without a leader, and one is made when there is a leader again', async () => {
  const backup = { everyMs: 2_000, to: file('leaderless') };
  const first = await start('f1', backup);
  const second = await start('f2', undefined, [first.address]);
  const third = await start('f3', undefined, [first.address]);
  await first.database('app').execute('create table t (v)');
  await eventually('three voters', async () => {
    const members = await first.cluster.members();
    return members.filter(({ role }) => role === 'voter').length === 3 || undefined;
  });
  await eventually('a backup', async () => (await first.status()).backup?.last || undefined);
  await Promise.all([second, third].map((node) => node.close({ handover: false })));
  const problem = await eventually('the failure', async () => {
    return (await first.status()).backup?.problem || undefined;
  });
  expect(problem).toContain('leaderless failed');
  const made = backupsIn(file('leaderless')).filter((name) => !name.endsWith('.partial'));
  const again = await startNode({ dir: file('f2'), address: second.address, threads: false });
  nodes.push(again);
  await eventually('a newer backup', async () => {
    const { last = '', problem: left } = (await first.status()).backup ?? {};
    return (left === '' && !made.includes(last)) || undefined;
  });
});

test('a database keeps its name, also one that a new one could not have', async () => {
  const place = file('names');
  const node = await start('g1', { everyMs: 1_000, to: place });
  await node.database('app').execute('create table t (v)');
  await eventually('a backup', async () => (await node.status()).backup?.last || undefined);
  await node.close();
  const [name] = backupsIn(place);
  const manifest = manifestOf(place, name);
  manifest.databases[0].name = 'my db/../ü';
  writeFileSync(join(place, name, 'quorate-backup.json'), JSON.stringify(manifest));
  const address = `127.0.0.1:${await freePort()}`;
  const where = ['--dir', file('g2'), '--address', address];
  expect(await quorateInProcess(['restore', ...where, join(place, name)])).toMatchObject({
    code: 0,
  });
  const to = file('names-2');
  const backup = { everyMs: 1_000, to };
  const restored = await startNode({ dir: file('g2'), address, threads: false, backup });
  nodes.push(restored);
  await eventually('its backup', async () => (await restored.status()).backup?.last || undefined);
  const token = await restored.cluster.tokens.add('mine', { databases: 'my db*' });
  expect(token).toMatch(/^quorate_/);
  await restored.close();
  expect(manifestOf(to, backupsIn(to)[0]).databases).toMatchObject([
    { name: 'my db/../ü', file: 'my_db_..__.sqlite' },
  ]);
});

test('a program that is stopped during a backup or a restore leaves no partial result', async () => {
  mkdirSync(file('stopped'));
  const address = `127.0.0.1:${await freePort()}`;
  const dir = file('e1');
  const node = await startNode({ dir, address });
  await node.ready();
  await node.database('app').execute('create table t (v)');
  await node
    .database('app')
    .execute('insert into t select randomblob(100000) from json_each(?)', [
      JSON.stringify(Array.from({ length: 1_000 }, () => 0)),
    ]);
  await node.close();
  const schedule = ['--backup-every', ONE_BACKUP.flag, '--backup-to', file('stopped')];
  const command = ['start', '--dir', dir, '--address', address, ...schedule];
  expect(await quorateInterrupted(command, file('stopped'))).toMatchObject({ code: 0 });
  expect(backupsIn(file('stopped')).filter((name) => name.endsWith('.partial'))).toEqual([]);
  // It goes on as if nothing had been.
  const again = Program.quorate(command);
  await again.says('backup made');
  await again.stop();
  const [name, ...others] = backupsIn(file('stopped'));
  expect(others).toEqual([]);

  const copy = join(file('stopped'), name, 'app.sqlite');
  const bytes = readFileSync(copy);
  bytes[50_000] ^= 1;
  writeFileSync(copy, bytes);
  const where = ['--dir', file('e-new'), '--address', address];
  const damaged = await quorate(['restore', ...where, join(file('stopped'), name)]);
  expect(damaged).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('app.sqlite does not match its checksum'),
  });
  expect(existsSync(file('e-new'))).toBe(false);
});
