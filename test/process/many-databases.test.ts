import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../src/app/index.ts';
import { eventually } from '../interop/processes.ts';
import { Program, quorate, quorateInProcess, startProgram } from './program.ts';

const root = mkdtempSync(join(tmpdir(), 'quorate-many-'));
const CUSTOMERS = 12;
let address: string;

beforeAll(async () => {
  address = (await startProgram(join(root, '1'))).address;
  for (let i = 0; i < CUSTOMERS; i++) {
    await using db = connect({ servers: [address], database: `customer-${i}` });
    await db.execute('create table note (id integer primary key, text text)');
  }
  await using app = connect({ servers: [address], database: 'app' });
  await app.execute('create table note (id integer primary key, text text)');
});

afterAll(async () => {
  await Program.killAll();
  rmSync(root, { recursive: true, force: true });
});

test('one command migrates, checks and saves all databases that match, and names those that failed', async () => {
  const migrations = join(root, 'migrations');
  mkdirSync(migrations);
  writeFileSync(join(migrations, '0001_task.sql'), 'create table task (id integer primary key);\n');
  // Somebody has made the table by hand.
  await using odd = connect({ servers: [address], database: 'customer-3' });
  await odd.execute('create table task (other)');
  const up = ['migrate', 'up', '-m', migrations, '-s', address, '-d', 'customer-*'];
  const migrated = await quorate([...up, '--timeout', '20']);
  expect(migrated).toMatchObject({ code: 1, stdout: `migrated ${CUSTOMERS - 1} databases\n` });
  expect(migrated.stderr).toMatch(/^quorate: customer-3: .*already exists/m);
  expect(migrated.stderr).not.toContain('customer-4');
  await using fine = connect({ servers: [address], database: 'customer-4' });
  expect(await fine.query('select * from task')).toEqual([]);
  await using app = connect({ servers: [address], database: 'app' });
  await expect(app.query('select * from task')).rejects.toThrow('no such table');

  await odd.deleteDatabase();
  const backups = join(root, 'backups');
  mkdirSync(backups);
  const saved = await quorate(['backup', '-s', address, 'customer-*', backups, '--json']);
  const { done, failed } = JSON.parse(saved.stdout);
  expect([saved.code, Object.keys(done).length, failed]).toEqual([0, CUSTOMERS - 1, {}]);
  expect(readdirSync(backups)).toHaveLength(CUSTOMERS - 1);
  expect(done['customer-4'].file).toContain('customer-4-2');

  const verify = ['migrate', 'verify', '-s', address, '-d', '*'];
  expect(await quorateInProcess(verify)).toMatchObject({
    code: 0,
    stdout: `checked ${CUSTOMERS} databases\n`,
  });
  expect(
    await quorateInProcess(['backup', '-s', address, 'custmer-*', `${backups}/`]),
  ).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no database matches custmer-*'),
  });
  expect(
    await quorateInProcess(['backup', '-s', address, '*', join(root, 'one.sqlite')]),
  ).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('need a directory'),
  });
});

test('Ctrl-C stops a command on many databases, and leaves no partial file', async () => {
  const slow = connect({ servers: [address], database: 'large' });
  await slow.execute('create table t (a)');
  await slow.execute(
    'with n (i) as (select 1 union all select i + 1 from n where i < 60) insert into t select randomblob(1000000) from n',
  );
  await slow.close();
  const files = join(root, 'stopped');
  mkdirSync(files);
  const program = Program.quorate(['backup', '-s', address, 'large*', files]);
  await eventually(
    'a file that is being written',
    async () => readdirSync(files).length > 0 || undefined,
  );
  const { code, stderr } = await program.stop('SIGINT');
  expect(code).toBe(130);
  expect(stderr).toContain('stopped; no database was saved');
  expect(readdirSync(files)).toEqual([]);
});
