import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, migrationsFromFolder } from '../../../src/app/index.ts';
import {
  Program,
  quorate,
  quorateInProcess,
  quorateInterrupted,
  startProgram,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('many');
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
    stderr: expect.stringContaining('specify a directory'),
  });
});

test('status, check and up for a pattern respect the instances that use a template', async () => {
  const folder = join(root, 'tenants');
  mkdirSync(folder);
  writeFileSync(
    join(folder, '0001_note.sql'),
    'create table note (id integer primary key, text text);',
  );
  const migrations = await migrationsFromFolder(folder);
  const servers = [address];
  const schema = { migrations, release: '1', databases: 'tenant-*' };
  await using template = connect({ servers, database: 'tenant-template', schema });
  await template.schema?.ready();
  // More than are migrated at a time, so that all of those would wait for the template.
  for (let i = 0; i < 9; i++) {
    await using created = connect({ servers, database: `tenant-${i}`, schema: { migrations } });
    await created.schema?.ready();
  }
  await using request = connect({ servers, database: 'tenant-4' });
  await request.execute("insert into note values (null, 'call'), (null, 'call')");
  const pattern = ['-s', address, '-d', 'tenant-*'];
  const check = ['migrate', 'check', '-m', folder, ...pattern, '--dry-run'];

  writeFileSync(join(folder, '0002_star.sql'), 'alter table note add column star integer;');
  const waiting = await quorateInProcess(check);
  expect(waiting.code).toBe(3);
  expect(waiting.stdout).toMatch(
    /^tenant-template\n {2}namespace app: version 1, this build would wait/m,
  );
  expect(waiting.stdout).toContain('table note has 3 columns but 2 values were supplied');

  writeFileSync(join(folder, '0002_star.sql'), 'create unique index one on note (text);');
  const failing = await quorateInProcess(check);
  expect(failing.code).toBe(4);
  expect(failing.stdout).toMatch(/^tenant-4\n(?: .*\n)* .*0002_star FAILS: .*UNIQUE/m);

  writeFileSync(join(folder, '0002_star.sql'), 'create table star (id integer primary key);');
  const up = await quorateInProcess(['migrate', 'up', '-m', folder, ...pattern]);
  expect(up).toMatchObject({ code: 0, stdout: 'migrated 10 databases\n' });
  const status = await quorateInProcess(['migrate', 'status', ...pattern]);
  expect(status.stdout).toMatch(
    /^tenant-0, .* more\n {2}namespace app: version 2, last applied: 0002_star\n$/,
  );
  await request.execute("insert into note values (null, 'again')");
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
  const { code, stderr } = await quorateInterrupted(
    ['backup', '-s', address, 'large*', files],
    files,
  );
  expect(code).toBe(130);
  expect(stderr).toContain('stopped; no databases were saved');
  expect(readdirSync(files)).toEqual([]);
});
