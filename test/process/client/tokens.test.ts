import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import {
  type ConnectOptions,
  connect,
  type Database,
  defineMigrations,
  forEachDatabase,
  migrationsFromFolder,
  type QuorateNode,
  sqlMigration,
  startNode,
} from '../../../dist/index.js';
import { DropInProject, quiet } from '../../support/processes/drop-in-project.ts';
import { freePort } from '../../support/processes/processes.ts';
import { PROGRAM, Program, quorateInProcess } from '../../support/processes/program.ts';

/* What an application does, with a token and no certificate. */

const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../../testdata/tls/${name}`, import.meta.url));
const CA = pathOf('shared.crt');
const tls = { cert: readFileSync(CA), key: readFileSync(pathOf('shared.key')) };
const PATIENT = { timeout: 60_000 };
const project = new DropInProject().link();
const servers: string[] = [];
let nodes: QuorateNode[];
let operator: ReturnType<typeof connect>;

const ITEM = sqlMigration(
  '0001_item',
  'CREATE TABLE item (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT)',
);
const PRICE = sqlMigration('0002_price', 'ALTER TABLE item ADD price INTEGER', { kind: 'expand' });
const schemaOf = (...entries: (typeof ITEM)[]) => ({ migrations: defineMigrations({ entries }) });
const INSERT = 'INSERT INTO item (name) VALUES (?)';

function start(address: string): Promise<QuorateNode> {
  const dir = join(project.root, address.replace(':', '-'));
  const timing = { threads: false, electionTimeoutMs: 2_000, heartbeatMs: 300 };
  return startNode({ dir, address, peers: servers, tls, acceptTokens: true, log() {}, ...timing });
}

const tokenFor = (name: string, databases = name, readOnly = false): Promise<string> =>
  operator.cluster.tokens.add(name, { databases, readOnly });

function open(database: string, token: string, options: Partial<ConnectOptions> = {}) {
  const db = connect({ servers, database, token, tls: { ca: tls.cert }, ...options });
  onTestFinished(() => db.close());
  return db;
}

beforeAll(async () => {
  for (let i = 0; i < 3; i++) servers.push(`127.0.0.1:${await freePort()}`);
  nodes = await Promise.all(servers.map(start));
  operator = connect({ servers, database: 'other', tls });
  const roles = async () => (await operator.cluster.members()).map(({ role }) => role);
  await vi.waitFor(async () => expect(await roles()).toEqual(['voter', 'voter', 'voter']), PATIENT);
  await operator.execute('CREATE TABLE secret (x)');
});

afterAll(async () => {
  await Program.killAll();
  await operator.close();
  await Promise.all(nodes.map((node) => node.close({ handover: false })));
  rmSync(project.root, { recursive: true });
});

/** Writes one row in each possible way, and reads in each way. Returns the names of the rows. */
async function writeInEachWay(db: Database, when: string): Promise<string[]> {
  const names: string[] = [];
  const next = (way: string): string[] => {
    names.push(`${way} ${when}`);
    return names.slice(-1);
  };
  await db.execute(INSERT, next('statement'));
  await db.batch([[INSERT, next('batch')]]);
  await db.executeMultiple(`SELECT 1; INSERT INTO item (name) VALUES ('${next('script')}')`);
  await db.prepare(INSERT).execute(next('prepared'));
  for (const mode of ['write', 'deferred', 'concurrent'] as const) {
    const values = next(mode);
    await db.transaction((tx) => tx.execute(INSERT, values), { mode, retries: 20 });
  }
  await db.transaction((tx) => tx.query('SELECT name FROM item'), { mode: 'read' });
  await using connection = await db.connection();
  await connection.execute('PRAGMA foreign_keys = OFF');
  await connection.execute(INSERT, next('connection'));
  // A node that has just restarted may not have the table yet, and a local read does not wait for it.
  for (const readFrom of servers)
    await db.query('SELECT name FROM item', [], { consistency: 'linearizable', readFrom });
  for (const consistency of ['linearizable', 'lease', 'session', 'local'] as const)
    await db.query('SELECT name FROM item', [], { consistency, readFrom: 'any' });
  return names;
}

test('everything that an application does works with a token, through a failover', async () => {
  const token = await tokenFor('shop');
  const db = open('shop', token, { schema: schemaOf(ITEM) });
  await db.schema?.ready();
  const ending = new AbortController();
  const { signal } = ending;
  const seen = { rows: [] as unknown[], count: 0, jobs: 0 };
  const following = Promise.allSettled([
    (async () => {
      for await (const change of db.changes({ rows: ['item'], signal }))
        seen.rows.push(change.new?.name);
    })(),
    (async () => {
      for await (const rows of db.live('SELECT id FROM item', [], { tables: ['item'], signal }))
        seen.count = rows.length;
    })(),
  ]);
  const job = db.once('count', { every: '1s' }, async () => void seen.jobs++);
  const pay = () => db.first(`${INSERT} RETURNING id`, ['paid'], { key: 'payment' });
  const payment = await pay();
  const names = ['paid', ...(await writeInEachWay(db, 'before'))];

  await db.lock('report', {}, async (lock) => {
    const at = servers.indexOf(
      (await db.cluster.leader({ timeoutMs: PATIENT.timeout }))?.address ?? '',
    );
    await nodes[at].close({ handover: false });
    await lock.execute(INSERT, ['locked']);
    nodes[at] = await start(servers[at]);
  });

  const { jobs } = seen;
  expect(await pay()).toEqual(payment);
  names.push('locked', ...(await writeInEachWay(db, 'after')));
  const release = open('shop', token, { schema: schemaOf(ITEM, PRICE) });
  await release.schema?.ready();
  const rows = await release.query('SELECT name, price FROM item ORDER BY id');
  expect(rows.map(({ name }) => name)).toEqual(names);
  expect((await release.schema?.verify())?.filter(({ ok }) => !ok)).toEqual([]);
  await expect.poll(() => seen, PATIENT).toMatchObject({ rows: names, count: names.length });
  await expect.poll(() => seen.jobs, PATIENT).toBeGreaterThan(jobs);
  expect(inspect(db, { depth: Infinity, showHidden: true })).not.toContain(token.slice(-64));
  await job.close();
  ending.abort();
  await following;
});

test('a token for a pattern migrates its tenants, and finds no others', async () => {
  const token = await tokenFor('tenants', 'tenant-*');
  const schema = { ...schemaOf(ITEM), databases: 'tenant-*' };
  await open('tenant-template', token, { schema }).schema?.ready();
  await open('tenant-1', token, { schema: schemaOf(ITEM) }).schema?.ready();
  await open('tenant-1', token).execute(INSERT, ['lamp']);
  const each = { servers, token, tls: { ca: tls.cert } };
  const { done } = await forEachDatabase(each, (db) => db.query('SELECT name FROM item'));
  expect([...done.keys()].sort()).toEqual(['tenant-1', 'tenant-template']);
});

test.for(['same', 'template'])(
  "SQL that ran in another database holds up a token's migration, but is not shown to it (%s)",
  async (way) => {
    const [mine, theirs] = [`${way}-mine`, `${way}-theirs`];
    const folder = join(project.root, mine);
    mkdirSync(folder);
    writeFileSync(
      join(folder, '0001_item.sql'),
      'CREATE TABLE item (id INTEGER PRIMARY KEY, name)',
    );
    const old = { migrations: await migrationsFromFolder(folder) };
    await nodes[0]
      .database(mine, { schema: way === 'same' ? old : { ...old, databases: `${way}-*` } })
      .schema?.ready();
    const creator =
      way === 'same'
        ? nodes[0].database(theirs, { schema: old })
        : connect({ servers, database: theirs, tls, schema: old });
    await creator.schema?.ready();
    if (way === 'template') await creator.close();
    const other = nodes[0].database(theirs);
    await other.execute("INSERT OR IGNORE INTO item VALUES (NULL, 'lamp')");
    writeFileSync(join(folder, '0002_price.sql'), 'ALTER TABLE item ADD price INTEGER');
    const commandWith = async (name: string, databases: string) => {
      const file = join(project.root, `${name}.token`);
      writeFileSync(file, await tokenFor(name, databases));
      const place = ['-s', servers.join(','), '--ca', CA, '--token-file', file, '-d', mine];
      return async (...words: string[]) =>
        JSON.stringify(await quorateInProcess(['migrate', ...words, ...place]));
    };
    const [wide, narrow] = [await commandWith(way, `${way}-*`), await commandWith(mine, mine)];
    const check = ['check', '--dry-run', '-m', folder];
    await expect.poll(() => wide(...check), PATIENT).toMatch(/or ignore/i);
    expect(await narrow(...check)).not.toMatch(/or ignore/i);
    const migrations = await migrationsFromFolder(folder);
    const release = open(mine, await tokenFor(`${mine}-2`, `${way}-*`), { schema: { migrations } });
    release.schema?.ready().catch(() => undefined);
    await expect.poll(() => narrow('status'), PATIENT).toContain('in another database');
    expect(await narrow('status')).not.toMatch(/or ignore/i);
  },
);

test('what a token may not do fails at once, even without a timeout', async () => {
  const token = await tokenFor('limited');
  const db = open('limited', token, { timeoutMs: Infinity });
  const calls = [
    () => open('other', token, { timeoutMs: Infinity }).query('SELECT * FROM secret'),
    () => open('other', token, { schema: schemaOf(ITEM) }).schema?.ready(),
    () => db.backup(join(project.root, 'backup.sqlite')),
    () => db.cluster.transfer(),
    () => db.cluster.tokens.add('all', { databases: '*' }),
  ];
  for (const call of calls) await expect(call()).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

test('a revocation ends a lock, a feed and the wait for a schema', async () => {
  const token = await tokenFor('revoked');
  const db = open('revoked', token, { timeoutMs: Infinity });
  await db.execute('CREATE TABLE t (x)');
  const feed = db.live('SELECT x FROM t', [], { tables: ['t'] })[Symbol.asyncIterator]();
  await feed.next();
  const refusal = { code: 'UNAUTHORIZED' };
  const ended = expect(feed.next()).rejects.toMatchObject(refusal);
  let reason: unknown;
  const held = db.lock('report', {}, async ({ signal }) => {
    await Promise.all([once(signal, 'abort'), operator.cluster.tokens.remove('revoked')]);
    reason = signal.reason;
  });
  await Promise.all([ended, held.catch(() => undefined)]);
  expect(reason).toMatchObject(refusal);
  await expect(db.execute('DELETE FROM t')).rejects.toMatchObject(refusal);
  const starting = open('revoked', token, { schema: schemaOf(ITEM) });
  await expect(starting.schema?.ready()).rejects.toMatchObject(refusal);
});

test('the commands take a token from a file or the environment, and suggest commands that work', async () => {
  const token = await tokenFor('commands');
  const [file, folder] = ['commands.token', 'migrations'].map((name) => join(project.root, name));
  writeFileSync(file, `# for the commands\r\n${token}\r\n`);
  mkdirSync(folder);
  writeFileSync(join(folder, '0001_item.sql'), 'CREATE TABLE item (id INTEGER PRIMARY KEY);');
  const place = ['-s', servers.join(','), '--ca', CA];
  const migrate = (...words: string[]) =>
    quorateInProcess(['migrate', ...words, ...place, '--token-file', file, '-d', 'commands']);
  expect(await migrate('up', '-m', folder)).toMatchObject({ code: 0 });
  await open('commands', token).execute('CREATE TABLE drift (x)');
  const [, suggested] = /^\$ quorate (.*)$/m.exec((await migrate('verify')).stdout) ?? [];
  expect(await quorateInProcess(suggested.split(' '))).toMatchObject({ code: 0 });
  const rows = join(project.root, 'rows.csv');
  writeFileSync(rows, 'x\n1\n2\n');
  const importing = (...words: string[]) =>
    quorateInProcess(['import', ...place, '--token-file', file, 'commands', ...words]);
  expect(await importing(rows, '--table', 'drift', '--batch', '1')).toMatchObject({ code: 0 });
  expect(await importing('postgres://127.0.0.1/app', '--for', 'sql')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('a token can import only files'),
  });
  const shell = [
    process.execPath,
    PROGRAM,
    'shell',
    ...place,
    'commands',
    'SELECT count(*) + 42 FROM item',
  ];
  expect(await new Program(shell, { env: { QUORATE_TOKEN: token } }).finish()).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('42'),
  });
});

const DRIVERS = `import { once } from 'node:events';
import { inspect, promisify } from 'node:util';
import { isMainThread, Worker } from 'node:worker_threads';
import Database from 'better-sqlite3';
import sqlite3 from 'sqlite3';
const db = new Database('app/main.db');
db.exec('CREATE TABLE IF NOT EXISTS t (x)');
db.transaction(() => db.prepare('INSERT INTO t VALUES (1)').run())();
if (isMainThread) {
  await once(new Worker(new URL(import.meta.url)), 'exit');
  const other = new sqlite3.Database('app/main.db');
  console.log((await promisify(other.get.bind(other))('SELECT count(*) AS n FROM t')).n);
  console.log(/quorate_\\w{16}_/.test(inspect([db, other], { depth: Infinity, showHidden: true })));
}`;
const READER = `import Database from 'better-sqlite3';
import sqlite3 from 'sqlite3';
new sqlite3.Database('app/main.db', sqlite3.OPEN_READONLY).serialize(function () {
  for (const sql of ['PRAGMA table_info(t)', 'BEGIN', 'SELECT * FROM t', 'COMMIT', 'PRAGMA foreign_keys = ON'])
    this.all(sql, (error) => error && console.log(sql, error.message));
});
console.log(new Database('app/main.db', { readonly: true }).prepare('SELECT count(*) AS n FROM t').get().n);`;

test('the drop-in drivers work with a token, in worker threads and with a standby too', async () => {
  mkdirSync(join(project.root, 'app'));
  writeFileSync(join(project.root, 'app.token'), await tokenFor('app', 'app*'));
  const env = {
    QUORATE_SERVERS: servers.join(','),
    QUORATE_CA: CA,
    QUORATE_STATE_DATABASE: 'app.state',
    // The database is then named after the path. The token does not cover the bare name `main.db`.
    QUORATE_FILES: 'app/**',
  };
  const run = async (code: string, more: NodeJS.ProcessEnv) =>
    quiet(await project.start(code, { ...env, ...more }).finish());
  const writer = { QUORATE_TOKEN_FILE: 'app.token' };
  expect(await run(DRIVERS, writer)).toEqual({ code: 0, stdout: '2\nfalse\n', stderr: '' });
  const reader = { QUORATE_TOKEN: await tokenFor('reader', 'app*', true) };
  expect(await run(READER, reader)).toEqual({ code: 0, stdout: '2\n', stderr: '' });
  expect(await run(READER, { ...writer, QUORATE_STANDBY: '1' })).toMatchObject({
    code: 0,
    stdout: '2\n',
  });
  await operator.cluster.tokens.remove('app');
  expect(await run(READER, writer)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('refuses the token'),
  });
});
