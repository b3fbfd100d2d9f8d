import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { QuorateNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { blocksUnder, follow } from '../../support/processes/manual.ts';
import { eventually } from '../../support/processes/processes.ts';
import {
  PROGRAM,
  Program,
  quorate,
  quorateInProcess,
  quorateInterrupted,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { S3Server } from '../../support/s3-server.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* `shell --backup`, `restore --output`, and the manual's recipes that use them. Plain SQLite is the oracle. */

const root = directoryForFile('look-into-backup');
const file = (name: string): string => join(root, name);
const [backups, temporary, oracle] = ['backups', 'temporary', 'oracle.sqlite'].map(file);

const SCHEMA = `
  create table customer (id integer primary key, region text, name text unique, photo blob, score);
  create table invoice (id integer primary key, customer_id references customer on delete cascade, total real);
  create index invoice_customer on invoice (customer_id);`;
const FILL = `
  with recursive n(i) as (select 1 union all select i + 1 from n where i < 12000)
  insert into customer select i, iif(i % 2, 'south', 'north'), 'O''Néil' || char(10) || i, cast(printf('%040d', i) as blob),
    case i % 3 when 0 then 9007199254740993 when 1 then i / 7.0 end from n;
  insert into invoice select id, id, id * 1.0 from customer where id % 5 = 0;`;
const MISTAKE = "delete from customer where region = 'north';";
const LATER = `
  update customer set name = 'renamed' where id = 1; delete from customer where id = 5;
  insert into customer (id, region, name) values (20000, 'north', 'new');`;
const ROWS = 'select * from customer order by id; select * from invoice order by id';
const PUT_BACK = ['operate/restore-a-database.md', 'Put deleted rows back'] as const;
const ENDLESS =
  'with recursive n(i) as (select 1 union all select i + 1 from n) select max(i) from n';

let node: QuorateNode;
/** A time between `FILL` and `MISTAKE`. */
let at: string;
let rowsThen: string;
let local: Record<string, string>;

function sqlite(path: string, sql: string): string {
  const args = ['-quote', '-cmd', 'pragma foreign_keys = on', path, sql];
  return execFileSync('sqlite3', args, { encoding: 'utf8', maxBuffer: 2 ** 26 });
}

async function archived(of: QuorateNode): Promise<void> {
  const now = Date.now();
  await eventually('the archived log', async () => {
    const { loggedTo = 0 } = (await of.status()).backup ?? {};
    return loggedTo > now || undefined;
  });
}

function shell(...args: string[]) {
  return quorateInProcess(['shell', '--backup', backups, '-m', 'list', ...args]);
}

function output(path: string, ...args: string[]) {
  return quorateInProcess(['restore', '--only', 'app', '--output', path, ...args, backups]);
}

beforeAll(async () => {
  fs.mkdirSync(temporary);
  node = await startInProcess(file('data'), {
    threads: true,
    backup: { everyMs: ONE_BACKUP.everyMs, to: backups },
  });
  const app = node.database('app');
  await app.executeMultiple(SCHEMA);
  await archived(node);
  await app.executeMultiple(FILL);
  // The date of a backup is rounded up to a whole second.
  await delay(1_000);
  at = new Date().toISOString();
  await delay(2);
  await app.executeMultiple(MISTAKE + LATER);
  await archived(node);
  sqlite(oracle, SCHEMA + FILL);
  rowsThen = sqlite(oracle, ROWS);
  local = {
    '/mnt/backup/quorate': backups,
    '2026-12-20T14:35:00Z': at,
    $ALL: node.address,
    '/srv/reports': file('reports'),
  };
  vi.stubEnv('TMPDIR', temporary);
});

afterEach(() => {
  expect(fs.readdirSync(temporary)).toEqual([]);
  expect(fs.readdirSync(root).filter((name) => name.startsWith('quorate-restore-'))).toEqual([]);
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await stopAll();
});

test("the manual's restore test and search for the right time", async () => {
  const [check] = blocksUnder('operate/check-backups.md', 'Test a restore');
  const checked = await follow(check, root, local);
  expect(checked).toMatchObject({ code: 0, stdout: expect.stringMatching(/ ok .*customer/s) });
  const [look] = blocksUnder('operate/restore-a-database.md', 'Restore a database');
  expect((await follow(look, root, local)).stdout).toContain('12000');
  expect(await shell('app', 'select count(*) from customer')).toMatchObject({
    stdout: '6000\n',
    stderr: expect.stringMatching(/^quorate: reading app as of \S+ from the backup \S+\n$/),
  });
});

test('a dump of an earlier state, and a file of it, have the rows that plain SQLite had', async () => {
  const dump = await quorate(['shell', '--backup', backups, '--at', at, 'app'], '.dump\n');
  execFileSync('sqlite3', [file('dumped.sqlite')], { input: dump.stdout });
  expect(sqlite(file('dumped.sqlite'), ROWS)).toBe(rowsThen);
  const path = file('then.sqlite');
  const written = JSON.parse((await output(path, '--at', at, '--json')).stdout);
  expect(written).toMatchObject({ file: path, pages: fs.statSync(path).size / 4096 });
  expect(sqlite(path, ROWS)).toBe(rowsThen);
  expect(sqlite(path, 'pragma integrity_check; pragma journal_mode')).toBe("'ok'\n'delete'\n");
  const read = await quorateInProcess([
    'shell',
    '--backup',
    path,
    '-m',
    'csv',
    'app',
    'select id from customer',
  ]);
  expect(read.stdout.match(/^id$|^12000$/gm)).toEqual(['id', '12000']);
});

test('a backup without its log is read in place, and stays as it is', async () => {
  const [folder] = fs.readdirSync(backups).map((name) => join(backups, name));
  const before = fs.readFileSync(join(folder, 'app.sqlite'));
  const count = 'select count(*) from customer';
  const read = await quorateInProcess(['shell', '--backup', folder, '-m', 'list', 'app', count]);
  expect(read.stdout).toBe('0\n');
  await quorateInProcess(['restore', '--only', 'app', '--output', file('alone.sqlite'), folder]);
  sqlite(file('alone.sqlite'), 'drop table invoice');
  expect(fs.readFileSync(join(folder, 'app.sqlite')).equals(before)).toBe(true);
});

test.each([
  [['app', 'delete from invoice'], 1, 'a backup is read-only'],
  [['app', '.import a.csv t'], 2, 'needs a cluster'],
  [['app', 'select * from missing'], 1, 'no such table'],
  [['app', 'select ?'], 1, 'PARAMETERS'],
  [['--timeout', '50ms', 'app', ENDLESS], 1, 'TIMEOUT'],
  [['apq', 'select 1'], 1, 'DATABASE_NOT_FOUND'],
  [['--at', '2001-01-01T00:00Z', 'app', 'select 1'], 1, 'has no backup from before'],
  [['-s', '127.0.0.1:1', 'app'], 2, 'not with --backup'],
  [[], 2, 'specify the database'],
])('the shell refuses %j', async (args, code, text) => {
  expect(await shell(...args)).toMatchObject({ code, stderr: expect.stringContaining(text) });
});

test('--at without --backup does not read the live data', async () => {
  const refused = await quorateInProcess([
    'shell',
    '-s',
    node.address,
    '--at',
    at,
    'app',
    'select 1',
  ]);
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('with --backup') });
});

test.each(['SIGINT', 'SIGKILL'] as const)('%s ends a query, and leaves no file', async (signal) => {
  const program = Program.quorate([
    'shell',
    '--backup',
    backups,
    'app',
    `select 'begun'; ${ENDLESS}`,
  ]);
  await program.says('begun');
  expect((await program.stop(signal)).code).toBe(signal === 'SIGINT' ? 130 : null);
});

test('on a terminal, the shell says what it has opened, and SIGTERM ends it', async () => {
  const asOnTerminal = ['--import', 'data:text/javascript,process.stdin.isTTY=true'];
  const command = [process.execPath, ...asOnTerminal, PROGRAM, 'shell', '--backup', backups, 'app'];
  const input = `${ENDLESS};\n`;
  const program = new Program(command, { env: { HOME: root }, input });
  await program.says('read-only. .help lists');
  expect((await program.stop('SIGTERM')).code).toBe(130);
});

test('Ctrl-C while the database is built leaves nothing, and the old file', async () => {
  const opening = await quorateInterrupted(
    ['shell', '--backup', backups, 'app', ENDLESS],
    temporary,
  );
  expect(opening.code).toBe(130);
  const directory = file('interrupted');
  const path = join(directory, 'app.sqlite');
  fs.mkdirSync(directory);
  fs.writeFileSync(path, 'old');
  const args = ['restore', '--only', 'app', '--output', path, '--replace', backups];
  expect((await quorateInterrupted(args, directory)).code).toBe(130);
  expect([fs.readdirSync(directory), fs.readFileSync(path, 'utf8')]).toEqual([
    ['app.sqlite'],
    'old',
  ]);
});

test('a file for BI tools is refreshed atomically, and only on request', async () => {
  const [refresh] = blocksUnder('operate/query-a-backup.md', 'Refresh a file');
  const path = file('reports/app.sqlite');
  expect(await output(path, '--at', at)).toMatchObject({ code: 0 });
  expect(fs.statSync(path).mode & 0o777).toBe(0o600);
  fs.chmodSync(path, 0o640);
  const old = fs.readFileSync(path);
  const reader = fs.openSync(path, 'r');
  expect((await output(path)).stderr).toMatch(/FILE_EXISTS.*--replace/);
  fs.writeFileSync(`${path}-wal`, 'x');
  expect((await output(path, '--replace')).stderr).toMatch(/FILE_EXISTS.*-wal exists/);
  fs.rmSync(`${path}-wal`);
  expect((await output(file('reports'), '--replace')).stderr).toContain('is not a file');
  expect(await follow(refresh, root, local)).toMatchObject({ code: 0, stderr: '' });
  expect(fs.readFileSync(reader).equals(old)).toBe(true);
  fs.closeSync(reader);
  expect(sqlite(path, 'select count(*) from customer')).toBe('6000\n');
  expect(fs.statSync(path).mode & 0o777).toBe(0o640);
  expect(fs.readdirSync(file('reports'))).toEqual(['app.sqlite']);
});

test('no file of a backup is replaced, also through a link, but a new one may be written beside it', async () => {
  const [name] = fs.readdirSync(backups).filter((each) => /^\d{4}-/.test(each));
  const folder = file(join('downloads', name));
  fs.cpSync(join(backups, name), folder, { recursive: true });
  const own = join(folder, 'app.sqlite');
  const before = fs.readFileSync(own);
  fs.symlinkSync(own, file('link.sqlite'));
  for (const path of [own, file('link.sqlite')]) {
    const refused = await output(path, '--replace');
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('folder of a backup'),
    });
  }
  expect(fs.readFileSync(own).equals(before)).toBe(true);
  expect(await output(join(folder, 'for-support.db'), '--replace')).toMatchObject({ code: 0 });
});

test('deleted rows are put back without undoing later writes, or not at all', async () => {
  const [, select, insert] = blocksUnder(...PUT_BACK);
  const app = node.database('app');
  expect(await follow(select, root, local)).toMatchObject({ code: 0 });
  // Each statement names its columns, also beyond the first part of a result.
  expect(fs.readFileSync(file('rows.sql'), 'utf8')).not.toMatch(/^INSERT INTO \w+ VALUES/m);
  await app.execute("insert into customer (id, name) values (11000, 'has taken an id')");
  const refused = await follow(insert, root, local);
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('UNIQUE constraint') });
  expect(await app.first('select count(*) as n from customer')).toEqual({ n: 6001 });
  await app.execute('delete from customer where id = 11000');
  expect(await follow(insert, root, local)).toMatchObject({ code: 0, stderr: '' });
  await app.backup(file('mended.sqlite'));
  sqlite(oracle, LATER);
  expect(sqlite(file('mended.sqlite'), ROWS)).toBe(sqlite(oracle, ROWS));
});

test('rows are not put back over a later one, nor with what triggers have made of them', async () => {
  const [, , insert] = blocksUnder(...PUT_BACK);
  const page = fs.readFileSync(
    new URL('../../../docs/operate/restore-a-database.md', import.meta.url),
  );
  const [correction] = /update customer set balance.*;/.exec(String(page)) ?? [''];
  const shop = node.database('shop');
  await shop.executeMultiple(`
    create table customer (id integer primary key, email unique on conflict replace, boss references customer, balance);
    create table invoice (id integer primary key, customer_id references customer, total);
    create trigger billed after insert on invoice begin
      update customer set balance = balance + new.total where id = new.customer_id;
    end;
    insert into customer values (3, 'a', null, 0)`);
  fs.writeFileSync(
    file('rows.sql'),
    `INSERT INTO old_customer VALUES (1, 'a', 2, 100);\nINSERT INTO old_customer VALUES (2, 'b', NULL, 0);
    INSERT INTO old_invoice VALUES (1, 1, 100);`,
  );
  const inShop = { ...local, ' app ': ' shop ' };
  const balances = () => shop.first("select group_concat(id || '=' || balance) as v from customer");
  expect((await follow(insert, root, inShop)).stderr).toContain('UNIQUE constraint failed');
  await shop.execute("update customer set email = 'c'");
  expect((await follow(insert, root, inShop)).stderr).toContain('rows_changed_by_triggers');
  expect(await balances()).toEqual({ v: '3=0' });
  const corrected = insert.replace(/^-- Correct.*/m, correction);
  expect(await follow(corrected, root, inShop)).toMatchObject({ code: 0, stderr: '' });
  expect(await balances()).toEqual({ v: '1=100,2=0,3=0' });
});

test('what a cascade has deleted is found, and put back with its bytes while the service writes', async () => {
  const [list, select, insert] = blocksUnder(...PUT_BACK);
  const busy = node.database('busy');
  await busy.executeMultiple(`
    create table customer (id integer primary key, region text, name text);
    create table invoice (id text primary key, customer_id references Customer on delete cascade);
    create table line (invoice_id references invoice on delete cascade);
    create table visit (id integer primary key, customer_id references customer on delete set null);
    create table click (visit_id references visit on delete cascade);
    insert into customer values (1, 'north', cast(x'4dfc6c6c6572' as text)), (2, 'north', char(65533)), (3, 'south', '');
    insert into invoice values ('a', 1), ('b', 3)`);
  const content = () =>
    busy.query(`select c.id, hex(name) as name, typeof(name) as type, i.id as invoice
      from customer as c left join invoice as i on customer_id = c.id order by 1`);
  const before = await content();
  await delay(2);
  const inBusy = { ...local, '2026-12-20T14:35:00Z': new Date().toISOString(), ' app ': ' busy ' };
  await delay(2);
  await busy.execute(MISTAKE);
  await archived(node);

  const { stdout } = await follow(list.replace('shell', 'shell -m list'), root, inBusy);
  expect(stdout.trim().split('\n').sort()).toEqual([
    'invoice|customer_id|Customer|CASCADE',
    'line|invoice_id|invoice|CASCADE',
    'visit|customer_id|customer|SET NULL',
  ]);
  expect(await follow(select, root, inBusy)).toMatchObject({ code: 0 });
  let isServing = true;
  const service = (async () => {
    while (isServing) await busy.execute('insert into visit default values');
  })();
  const result = await follow(insert, root, inBusy);
  isServing = false;
  await service;
  expect(result).toMatchObject({ code: 0, stderr: '' });
  expect(await content()).toEqual(before);

  const checks = [...insert.matchAll(/select \* from (\w+) where id in/g)].map(
    ([, table]) => table,
  );
  expect(checks).toEqual(['customer', 'invoice']);
  const explained = insert.replaceAll('insert into compared', 'explain query plan $&');
  await busy.execute(MISTAKE);
  const { stdout: plans } = await follow(explained, root, inBusy);
  for (const table of checks) expect(plans).toMatch(`SEARCH ${table} USING`);
});

test('an encrypted backup in S3 is read with its key', async () => {
  const s3 = await S3Server.start();
  const [to, encryptionKey] = ['s3://bucket/quorate', randomBytes(32).toString('hex')];
  fs.writeFileSync(file('key'), encryptionKey, { mode: 0o600 });
  const backup = { everyMs: ONE_BACKUP.everyMs, to, s3: s3.options, encryptionKey };
  const other = await startInProcess(file('encrypted'), { backup });
  try {
    await other.database('app').execute('create table t (v)');
    await archived(other);
    await other.database('app').execute("insert into t values ('secret')");
    await other.close();
    for (const [name, value] of Object.entries(s3.env)) vi.stubEnv(name, value);
    const query = ['shell', '--backup', to, '-m', 'list', 'app', 'select v from t'];
    expect((await quorateInProcess(query)).stderr).toContain('--backup-key-file');
    const key = ['--backup-key-file', file('key')];
    expect((await quorateInProcess([...query, ...key])).stdout).toBe('secret\n');
    await quorateInProcess([
      'restore',
      '--only',
      'app',
      '--output',
      file('plain.sqlite'),
      ...key,
      to,
    ]);
    expect(sqlite(file('plain.sqlite'), 'select v from t')).toBe("'secret'\n");
  } finally {
    await s3.close();
  }
});
