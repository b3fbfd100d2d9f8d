import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, defineMigrations, type QuorateNode, sqlMigration } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { eventually } from '../../support/processes/processes.ts';
import {
  answerOf,
  quorateInProcess,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('restore-running');
const backups = join(root, 'backups');
const keyFile = join(root, 'key');
const KEY = 'ab'.repeat(32);
let node: QuorateNode;
let files = 0;

beforeAll(async () => {
  writeFileSync(keyFile, KEY, { mode: 0o600 });
  const backup = { everyMs: ONE_BACKUP.everyMs, to: backups, encryptionKey: KEY };
  node = await startInProcess(join(root, 'node'), { backup });
});

afterAll(async () => {
  await stopAll();
});

async function saved(name: string): Promise<string> {
  const file = join(root, `${name}-${++files}.sqlite`);
  await node.database(name).backup(file);
  return file;
}

async function withTable(name: string) {
  const db = node.database(name);
  await db.executeMultiple(
    'create table t (id integer primary key, v); insert into t values (1, 1)',
  );
  return db;
}

const quorate = (command: string, ...args: string[]) =>
  answerOf([command, '-s', node.address, ...args]);

test('a file is restored byte for byte, but for the schema cookie, and every kind of read sees it', async () => {
  const db = await withTable('exact');
  await db.executeMultiple('pragma user_version = 5; pragma application_id = 6');
  const file = await saved('exact');
  await db.executeMultiple('drop table t; create table t (other); pragma user_version = 9');
  const connection = await db.connection();
  const readers = [() => db.query('select * from t'), () => connection.query('select * from t')];
  const read = async () => [
    db.local?.all('select * from t'),
    ...(await Promise.all(readers.map((each) => each()))),
  ];
  expect(await read()).toEqual([[], [], []]);
  await db.restore(file);
  expect(await read()).toEqual(Array(3).fill([{ id: 1, v: 1 }]));
  const [before, after] = [file, await saved('exact')].map((each) =>
    readFileSync(each).fill(0, 40, 44),
  );
  expect(after.equals(before)).toBe(true);
  await connection.close();
});

test('a lock stays with its holder, a former holder stays locked out, and tokens grow', async () => {
  const db = await withTable('locked');
  const withoutLocks = await saved('locked');
  const former = await db.lock('l', {}, async ({ token }) => ({
    token,
    file: await saved('locked'),
  }));
  const fence = (token: number) =>
    db.execute('insert into __quorate_fence values (?, ?)', ['l', token]);
  let last = former.token;
  for (const file of [former.file, withoutLocks]) {
    await db.lock('l', { timeoutMs: 0 }, async (lock) => {
      expect(lock.token).toBeGreaterThan(last);
      last = lock.token;
      await db.restore(file);
      await lock.execute('update t set v = v + 1');
      await expect(fence(former.token)).rejects.toThrow('LOCK_LOST');
      const second = db.lock('l', { timeoutMs: 0 }, async () => undefined);
      await expect(second).rejects.toMatchObject({ code: 'TIMEOUT' });
    });
    await db.restore(file);
    expect(await db.query("select seq from sqlite_sequence where name = '__quorate_lock'")).toEqual(
      [{ seq: last }],
    );
  }
  await db.lock('l', {}, () => db.copyTo('unlocked'));
  await node.database('unlocked').lock('l', { timeoutMs: 0 }, async () => undefined);
});

test('a job does not run again for the same time, but a write with an idempotency key that was undone does', async () => {
  const db = await withTable('once');
  const file = await saved('once');
  const write = () => db.execute('update t set v = v + 1', [], { key: 'k' });
  await write();
  let runs = 0;
  const job = db.once('daily', { every: '365d' }, async () => void runs++);
  await expect.poll(() => runs).toBe(1);
  await job.close();
  const recorded = await db.query('select * from __quorate_job');
  await db.restore(file);
  expect(recorded).toHaveLength(1);
  expect(await db.query('select * from __quorate_job')).toEqual(recorded);
  await Promise.all([write(), write()]);
  expect(await db.query('select v from t')).toEqual([{ v: 2 }]);
});

test('a copy that is made during a run of a job neither repeats that run, nor counts it as failed', async () => {
  const db = await withTable('scheduled');
  const yearly = { every: '365d', onError: () => undefined } as const;
  const copied = Promise.withResolvers<unknown>();
  const snapshot = db.once('snapshot', yearly, async () => {
    copied.resolve(await db.copyTo('scheduled-copy'));
  });
  await copied.promise;
  await snapshot.close();
  await using copy = node.database('scheduled-copy');
  let runs = 0;
  copy.once('snapshot', yearly, async () => void runs++);
  // This job needs more requests until it is reported than the one before it.
  copy.once('broken', yearly, () => Promise.reject(new Error('mine')));
  const failing = async () =>
    (await node.cluster.status(node.address)).failingJobs?.map(({ name }) => name);
  await expect.poll(failing).toContain('broken');
  expect([runs, await failing()]).toEqual([0, ['broken']]);
});

test.each([[undefined], [['t']]])(
  'live queries go on, and a listener learns that its changes were undone (tables: %j)',
  async (tables) => {
    const name = `heard-${tables?.length ?? 0}`;
    const db = await withTable(name);
    const rows = db.changes({ rows: ['t'], after: 0 });
    await rows.next();
    const file = await saved(name);
    await db.execute('update t set v = 2');
    expect((await rows.next()).value).toMatchObject({ new: { v: 2 } });
    const live = db.live('select v from t');
    expect((await live.next()).value).toEqual([{ v: 2 }]);
    await db.restore(file, { tables });
    expect((await live.next()).value).toEqual([{ v: 1 }]);
    await expect(rows.next()).rejects.toMatchObject({ code: 'CHANGES_LOST' });
    const anew = db.changes({ rows: ['t'], after: 0 });
    expect((await anew.next()).value).toMatchObject({ new: { v: 1 } });
    await db.execute('update t set v = 3');
    expect((await anew.next()).value).toMatchObject({ old: { v: 1 }, new: { v: 3 } });
    await Promise.all([live.return?.(), anew.return?.()]);
  },
);

test('the history of migrations is restored, and a running application applies what it lacks again', async () => {
  const steps = [
    sqlMigration('0001_t', 'create table t (a)'),
    sqlMigration('0002_b', 'alter table t add column b', { kind: 'expand' }),
  ];
  const release = async (count: number) => {
    const schema = { migrations: defineMigrations({ entries: steps.slice(0, count) }) };
    const db = connect({ servers: [node.address], database: 'migrated', schema });
    await db.schema?.ready();
    return db;
  };
  const first = await release(1);
  await first.execute('insert into t values (1)');
  const file = await saved('migrated');
  await first.close();
  const second = await release(2);
  await second.execute('insert into t values (2, 2)');
  await second.restore(file, { as: 'migrated-before' });
  const history = 'select name from __quorate_schema_history';
  expect(await node.database('migrated-before').query(history)).toEqual([{ name: '0001_t' }]);
  await second.restore(file);
  expect(await second.query('select a, b from t')).toEqual([{ a: 1, b: null }]);
  await second.close();
});

test('a restore or copy is refused while a running instance would drop the column again', async () => {
  const steps = [
    'create table shop (id, fax)',
    'alter table shop add note',
    'alter table shop drop fax',
  ];
  const release = async (count: number) => {
    const entries = steps
      .slice(0, count)
      .map((sql, i) => sqlMigration(`000${i + 1}_step`, sql, { kind: 'auto' }));
    const schema = { migrations: defineMigrations({ entries }), release: `v${count}` };
    const db = connect({ servers: [node.address], database: 'dropped', schema });
    await db.schema?.ready();
    return db;
  };
  const first = await release(1);
  await first.execute("insert into shop values (1, '555')");
  const file = await saved('dropped');
  await first.copyTo('dropped-before');
  await first.close();
  const second = await release(2);
  await second.restore(file);
  expect(await second.query('select fax, note from shop')).toEqual([{ fax: '555', note: null }]);
  await second.close();

  const third = await release(3);
  await third.execute('insert into shop (id) values (2)');
  const restore = ['restore', '-s', node.address, '--only', 'dropped', file];
  const copy = ['copy', '-s', node.address, '--replace', 'dropped-before', 'dropped'];
  const ids = () => third.query('select * from shop');
  for (const command of [restore, copy]) {
    const { code, stderr } = await quorateInProcess(command);
    expect(code).toBe(1);
    expect(stderr).toMatch(/MIGRATION_WOULD_REPEAT.*release v3.*0003_step.*--repeat-migrations/s);
    expect(await ids()).toHaveLength(2);
  }
  for (const command of [restore, copy]) {
    expect(await quorateInProcess([...command, '--repeat-migrations'])).toMatchObject({ code: 0 });
    expect(await ids()).toEqual([{ id: 1, note: null }]);
  }
  await third.close();
  expect(await quorateInProcess(restore)).toMatchObject({ code: 0 });
  expect(await node.database('dropped').query('select fax from shop')).toEqual([{ fax: '555' }]);
});

test('a table from before a rename is not restored while an older release runs, which would lose all old names', async () => {
  const steps = [
    'create table user (full_name); create table post (title); create table tag (word)',
    'alter table user rename column full_name to name',
    'alter table post rename column title to heading',
  ].map((sql, i) => sqlMigration(`000${i + 1}_step`, sql, { kind: 'expand' }));
  const release = async (count: number) => {
    const schema = { migrations: defineMigrations({ entries: steps.slice(0, count) }) };
    const db = connect({ servers: [node.address], database: 'renamed', schema });
    await db.schema?.ready();
    return db;
  };
  const older = await release(1);
  const before = await saved('renamed');
  const newer = await release(3);
  await expect(newer.restore(before, { tables: ['user'] })).rejects.toMatchObject({
    code: 'SCHEMA_UNUSABLE',
    message: expect.stringContaining('renames of migration 2 '),
  });
  await newer.restore(before, { tables: ['tag'] });
  const after = await saved('renamed');
  await newer.execute('drop table user');
  await newer.restore(after, { tables: ['user', 'post'] });
  expect(await older.query('select full_name, title from user, post')).toEqual([]);
  expect(await newer.query('select name, heading from user, post')).toEqual([]);
  await older.close();
  await newer.restore(before, { tables: ['user'] });
  await newer.close();
});

test('a copy of a template follows it, also after a restore, and waits for none of its nodes', async () => {
  const entries = [
    sqlMigration('0001_t', 'create table t (a, b)'),
    sqlMigration('0002_c', 'alter table t drop column b'),
  ];
  const release = async (count: number) => {
    const migrations = defineMigrations({ entries: entries.slice(0, count) });
    const db = node.database('template', { schema: { migrations, databases: 'shop-*' } });
    await db.schema?.ready();
    return db;
  };
  const first = await release(1);
  await first.copyTo('shop-1');
  const file = await saved('shop-1');
  await first.close();
  const second = await release(2);
  const shop = node.database('shop-1');
  const columns = () =>
    shop.transaction((tx) => tx.query("select name from pragma_table_info('t')"));
  expect(await columns()).toEqual([{ name: 'a' }]);
  await expect(shop.restore(file)).rejects.toMatchObject({ code: 'MIGRATION_WOULD_REPEAT' });
  await shop.restore(file, { repeatMigrations: true });
  expect(await columns()).toEqual([{ name: 'a' }]);
  await second.close();
});

test('the methods refuse what they do not understand, before anything changes', async () => {
  const db = await withTable('careful');
  const file = await saved('careful');
  await db.execute('update t set v = 2');
  const damaged = join(root, 'damaged.sqlite');
  writeFileSync(damaged, readFileSync(file).fill(0xee, 4096));
  const refusals: [string, () => Promise<unknown>][] = [
    ['INVALID_ARGUMENT', () => db.restore(file, { table: 't' } as never)],
    ['INVALID_ARGUMENT', () => db.restore(file, { tables: [] })],
    ['INVALID_ARGUMENT', () => db.restore(file, { at: 0 })],
    ['INVALID_ARGUMENT', () => db.restore(backups, { at: new Date('never') })],
    ['INVALID_ARGUMENT', () => db.copyTo('careful')],
    ['DATABASE_NAME', () => db.copyTo('a/b')],
    ['DATABASE_NAME', () => db.copyTo('_quorate-tokens', { replace: true })],
    ['DATABASE_NAME', () => db.copyTo('_quorate-backups', { replace: true })],
    ['DATABASE_NAME', () => db.restore(file, { as: '_quorate-backups', replace: true })],
    ['DATABASE_NAME', () => node.database('_quorate-backups').restore(file)],
    ['INVALID_ARGUMENT', () => db.restore(file, { cluster: 'other' })],
    ['DATABASE_EXISTS', () => db.restore(file, { as: 'careful' })],
    ['DATABASE_NOT_FOUND', () => node.database('none').copyTo('careful', { replace: true })],
    ['NOT_A_DATABASE', () => db.restore(keyFile)],
    ['NOT_A_DATABASE', () => db.restore(damaged)],
    ['SQLITE_CORRUPT', () => db.restore(damaged, { tables: ['t'] })],
    ['NO_SUCH_TABLE', () => db.restore(file, { tables: ['u'] })],
    ['ABORTED', () => db.restore(file, { signal: AbortSignal.abort() })],
  ];
  for (const [code, call] of refusals)
    await expect(call(), `${call}`).rejects.toMatchObject({ code });
  const abort = new AbortController();
  const progress = (done: number, total: number) => done === total && abort.abort();
  await expect(db.restore(file, { signal: abort.signal, progress })).rejects.toMatchObject({
    code: 'ABORTED',
    outcome: 'rolled-back',
  });
  expect(await db.query('select v from t')).toEqual([{ v: 2 }]);
});

test('the command line restores files and tables, and copies', async () => {
  const db = await withTable('cli');
  const file = await saved('cli');
  await db.executeMultiple(
    'insert into t values (2, 2); create table c (t references t); insert into c values (2)',
  );
  expect(await quorate('copy', 'cli', 'cli-2')).toEqual({
    code: 0,
    said: expect.stringMatching(/^copied cli to cli-2: [\d.]+ KiB$/),
  });
  expect(await quorate('copy', 'cli', 'cli-2')).toMatchObject({
    code: 1,
    said: expect.stringContaining('--replace'),
  });
  expect(await quorate('restore', '--only', 'cli', '--as', 'cli-2', file)).toMatchObject({
    code: 1,
  });
  expect(await quorate('restore', `cli=${file}`, '--as', 'cli-2', '--replace')).toMatchObject({
    code: 0,
  });
  expect(await node.database('cli-2').query('select id from t')).toEqual([{ id: 1 }]);
  const { said } = await quorate('restore', '--only', 'cli', '--table', 't', file);
  expect(said).toContain('restored table t in cli: 1 row\n');
  expect(said).toContain('table c has 1 row whose foreign key refers to a missing row');
  for (const wrong of [
    [file],
    [backups],
    ['--only', 'cli-*', file],
    ['--only', 'cli', '--at', '2026-01-01T00:00Z', file],
    ['--only', 'cli', '--dir', root, file],
    ['--only', 'cli', '--replace', file],
    ['--only', 'cli', '--table', '', file],
    ['--only', 'cli*', '--as', 'x', backups],
  ]) {
    expect(await quorate('restore', ...wrong), wrong.join(' ')).toMatchObject({ code: 2 });
  }
  expect(await answerOf(['restore', '--table', 't', `cli=${file}`])).toMatchObject({ code: 2 });
});

test('a pattern restores several databases from encrypted backups, also deleted ones', async () => {
  const [a, b] = await Promise.all(['tenant-a', 'tenant-b'].map(withTable));
  const written = Date.now();
  const at = await eventually('the log of the backups', async () => {
    await node.database('clock').execute('create table if not exists t (a)');
    await node.database('clock').execute('insert into t values (1)');
    const listed = await answerOf(['restore', '--list', '--json', backups]);
    const loggedTo = Date.parse(JSON.parse(listed.said).at(-1)?.loggedTo);
    return loggedTo > written + 1_500 ? new Date(loggedTo).toISOString() : undefined;
  });
  expect((await answerOf(['restore', '--list', backups])).said).toContain('is not listed, but');
  await a.execute('delete from t');
  await b.deleteDatabase();
  const args = ['--at', at, '--backup-key-file', keyFile, '--json', backups];
  const { code, said } = await quorate('restore', '--only', 'tenant-*', ...args);
  expect([code, JSON.parse(said).databases.length]).toEqual([0, 2]);
  for (const db of [a, b]) expect(await db.query('select v from t')).toEqual([{ v: 1 }]);
  expect((await quorate('restore', '--only', 'nobody', ...args)).said).toContain(
    'DATABASE_NOT_FOUND',
  );
});

test('a moment that the backups have not reached is refused, since earlier writes would be lost', async () => {
  const db = await withTable('ahead');
  const written = Date.now();
  await eventually('the log of the backups', async () =>
    ((await node.status()).backup?.loggedTo ?? 0) > written ? true : undefined,
  );
  await db.execute('update t set v = 2');
  const options = { at: Date.now() + 3_600_000, backupKey: KEY };
  const refusal = await db.restore(backups, options).catch((error) => error);
  expect(refusal).toMatchObject({ code: 'BACKUP_NOT_FOUND' });
  expect(await db.query('select v from t')).toEqual([{ v: 2 }]);
  expect(refusal.message).toMatch(/^the last change .* Check the time and its time zone/);
  const soon = db.restore(backups, { ...options, at: Date.now() + 30_000 });
  await expect(soon).rejects.toThrow(/^try again in a few seconds/);
  const at = new Date(/--at (\S+Z)/.exec(refusal.message)?.[1] ?? '');
  await db.restore(backups, { ...options, at, as: 'behind' });
  expect(await node.database('behind').query('select id from t')).toEqual([{ id: 1 }]);
});
