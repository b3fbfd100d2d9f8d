import {
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  connect,
  defineMigrations,
  type QuorateNode,
  restoreCluster,
  sqlMigration,
  startNode,
} from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { Program, quorate, quorateInProcess } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('backup');
const file = (name: string): string => join(root, name);
const TABLES = sqlMigration(
  '0001_tables',
  'create table a (id integer primary key, v text); create table b (id integer primary key)',
  { kind: 'expand' },
);
const MORE = sqlMigration('0002_more', 'alter table a add column w text', { kind: 'expand' });

let node: QuorateNode;

beforeAll(async () => {
  node = await startNode({ dir: file('old'), address: `127.0.0.1:${await freePort()}` });
  await node.ready();
});

afterAll(async () => {
  await node.close();
  await Program.killAll();
});

test('a backup made during writes starts a new cluster that has all acknowledged writes', async () => {
  const schema = { migrations: defineMigrations({ entries: [TABLES] }) };
  const app = node.database('app', { schema });
  await app.schema?.ready();
  const session = app.session();
  let written = 0;
  let isOver = false;
  const writer = async (): Promise<void> => {
    while (!isOver) {
      const row = ['insert into a (v) values (?)', ['x'.repeat(2_000)]] as const;
      await session.batch([{ sql: row[0], args: row[1] }, 'insert into b default values']);
      written++;
    }
  };
  const writers = Promise.all([writer(), writer(), writer()]);
  const remote = connect({ servers: [node.address], database: 'app' });
  const least: number[] = [];
  for (const [i, from] of [app, remote, app].entries()) {
    while (written < 100 * (i + 1)) await new Promise((resolve) => setTimeout(resolve, 5));
    least.push(written);
    const { index, pages } = await from.backup(file(`backups/${i}.sqlite`));
    expect(index).toBeGreaterThan(0);
    expect(pages).toBeGreaterThan(50 * (i + 1));
  }
  isOver = true;
  await writers;
  await remote.close();
  expect(readdirSync(file('backups'))).toEqual(['0.sqlite', '1.sqlite', '2.sqlite']);

  const address = `127.0.0.1:${await freePort()}`;
  const databases = Object.fromEntries(
    least.map((_, i) => [`app${i}`, file(`backups/${i}.sqlite`)]),
  );
  await restoreCluster({ dir: file('new'), address, databases });
  const restored = await startNode({ dir: file('new'), address });
  try {
    await restored.ready();
    for (const [i, count] of least.entries()) {
      const database = restored.database(`app${i}`);
      expect(await database.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
      const [{ a, b }] = await database.query<{ a: number; b: number }>(
        'select (select count(*) from a) as a, (select count(*) from b) as b',
      );
      expect(a).toBe(b);
      expect(a).toBeGreaterThanOrEqual(count);
    }
    // Whoever has a session of the old cluster reads on, and migrations go on where they were.
    const migrations = defineMigrations({ entries: [TABLES, MORE] });
    const last = restored.database('app2', { schema: { migrations } });
    await last.schema?.ready();
    const rows = await last.session(session.token).query('select w from a limit 1', [], {
      timeoutMs: 5_000,
    });
    expect(rows).toEqual([{ w: null }]);
  } finally {
    await restored.close();
  }
});

test('the command line makes a backup, starts a new cluster from it, and refuses mistakes', async () => {
  const shop = node.database('shop');
  await shop.executeMultiple("create table t (v); insert into t values ('kept')");
  const at = ['-s', node.address, 'shop'];
  const backup = await quorate(['backup', ...at, file('shop.sqlite')]);
  expect(backup).toMatchObject({
    code: 0,
    // A busy host gets the notice.
    stderr: expect.stringMatching(/^(quorate: waiting for an answer from \S+\n)?$/),
    stdout: expect.stringMatching(/^shop: [\d.]+ KiB in .*shop\.sqlite\n$/),
  });
  const again = await quorate(['backup', ...at, file('shop.sqlite')]);
  expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('FILE_EXISTS') });
  for (const directory of [`${file('daily')}/`, file('daily')]) {
    expect(await quorateInProcess(['backup', ...at, directory])).toMatchObject({ code: 0 });
  }
  const names = readdirSync(file('daily'));
  expect(names).toHaveLength(2);
  for (const name of names) expect(name).toMatch(/^shop-\d{4}-\d\d-\d\dT\d{6}Z(-2)?\.sqlite$/);
  const none = await quorateInProcess(['backup', '-s', node.address, 'none', file('none.sqlite')]);
  expect(none).toMatchObject({ code: 1, stderr: expect.stringContaining('DATABASE_NOT_FOUND') });

  const address = `127.0.0.1:${await freePort()}`;
  const where = ['--dir', file('shop'), '--address', address];
  const restore = await quorate(['restore', ...where, `shop=${file('shop.sqlite')}`]);
  expect(restore).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('quorate start --dir'),
  });
  const twice = await quorateInProcess(['restore', ...where, `shop=${file('shop.sqlite')}`]);
  expect(twice).toMatchObject({ code: 1, stderr: expect.stringContaining('ALREADY_BOOTSTRAPPED') });
  const program = Program.quorate(['start', ...where]);
  await program.says('serves');
  const { stdout } = await quorateInProcess([
    'shell',
    '-s',
    address,
    '-m',
    'csv',
    'shop',
    'select v from t',
  ]);
  expect(stdout).toBe('v\nkept\n');
  await program.stop();
});

test('an existing file with the name of a backup is not overwritten', async () => {
  const small = node.database('taken');
  await small.execute('create table t (v)');
  symlinkSync('nowhere', file('link'));
  for (const name of ['link', 'backups']) {
    await expect(small.backup(file(name))).rejects.toMatchObject({ code: 'FILE_EXISTS' });
  }
  expect(readlinkSync(file('link'))).toBe('nowhere');
  await expect(small.backup(`${file('new')}/`)).rejects.toMatchObject({ code: 'FILE_FAILED' });
  const both = await Promise.allSettled([small.backup(file('same')), small.backup(file('same'))]);
  expect(both.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expect(readdirSync(root).filter((name) => name.endsWith('.partial'))).toEqual([]);
});

test('invalid options are refused at once', async () => {
  const small = node.database('taken');
  const wrong = { signal: 'no signal', from: node.address, consistency: 'lease', progress: 1 };
  for (const [name, value] of Object.entries(wrong)) {
    const options: object = { [name]: value };
    await expect(small.backup(file('never'), options)).rejects.toThrow(name);
    if (name === 'signal') await expect(small.query('select 1', [], options)).rejects.toThrow(name);
  }
  const good = { dir: file('never'), address: '127.0.0.1:9001', databases: { app: file('same') } };
  const restores = { databases: [file('same')], dir: 5, id: 7, join: ['127.0.0.1:9002'] };
  for (const [name, value] of Object.entries(restores)) {
    const options = { ...good, [name]: value };
    await expect(restoreCluster(options)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
  expect(existsSync(file('never'))).toBe(false);
});

test('files that a cluster cannot use as a database are refused, and the directory stays usable', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  await node.database('small').execute('create table t (v)');
  await node.database('small').backup(file('small.sqlite'));
  const good = readFileSync(file('small.sqlite'));
  const changed = (name: string, change: (bytes: Buffer) => Buffer): string => {
    writeFileSync(file(name), change(Buffer.from(good)));
    return file(name);
  };
  const byte = (at: number, value: number) => (bytes: Buffer) => {
    bytes[at] = value;
    return bytes;
  };
  const refused = async (path: string): Promise<string> => {
    const restoring = restoreCluster({ dir: file('free'), address, databases: { app: path } });
    return await restoring.then(
      () => 'taken',
      (error: Error) => error.message,
    );
  };
  expect(await refused(changed('text', () => Buffer.from('no database at all')))).toMatch(
    'not a SQLite',
  );
  expect(await refused(changed('pages', byte(16, 32)))).toMatch('malformed');
  expect(await refused(changed('utf16', byte(59, 2)))).toMatch('UTF-16');
  expect(await refused(changed('cut', (bytes) => bytes.subarray(0, 4_096)))).toMatch('truncated');
  const zeroed = changed('zeroed', (bytes) => bytes.fill(0, 4_096, 8_192));
  expect(await refused(zeroed)).toMatch(/zeroed fails SQLite's integrity check.*allowUnusable/s);
  const anyway = { dir: file('damaged'), address, databases: { app: zeroed }, allowUnusable: true };
  expect(await restoreCluster(anyway)).toMatchObject({ databases: [{ name: 'app' }] });
  expect(await refused(file('missing'))).toMatch('cannot be read');
  const aborted = restoreCluster({
    dir: file('free'),
    address,
    databases: { app: file('small.sqlite') },
    signal: AbortSignal.abort(),
  });
  await expect(aborted).rejects.toThrow();
  writeFileSync(file('small.sqlite-wal'), 'SQLite ignores this');
  expect(await refused(file('small.sqlite'))).toBe('taken');
});
