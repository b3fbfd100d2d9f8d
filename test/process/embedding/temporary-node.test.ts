import { execFileSync } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { connect, type QuorateNode, startNode } from '../../../dist/index.js';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

test('needs no directory and no port, and each one has data of its own', async () => {
  await using one = await startNode({ temporary: true });
  await using other = await startNode({ temporary: true });
  await one.database('app').execute('CREATE TABLE user (name TEXT)');
  await other.database('app').execute('CREATE TABLE city (name TEXT)');
  const names = (node: QuorateNode) => node.database('app').query('SELECT name FROM sqlite_schema');
  expect((await names(one)).map(({ name }) => name)).toEqual(['user']);
  expect((await names(other)).map(({ name }) => name)).toEqual(['city']);
});

test('serves clients at the address that it reports', async () => {
  await using node = await startNode({ temporary: true });
  await node.database('app').execute('CREATE TABLE user (name TEXT)');
  const outside = connect({ servers: [node.address], database: 'app' });
  await outside.execute("INSERT INTO user VALUES ('Ada')");
  expect(await node.database('app').first('SELECT count(*) AS users FROM user')).toMatchObject({
    users: 1,
  });
  await outside.close();
});

test('answers while a test has replaced the timers, and uses their fake time', async () => {
  await using node = await startNode({ temporary: true });
  const db = node.database('app');
  vi.useFakeTimers({ now: Date.UTC(2030, 0) });
  try {
    await db.execute('CREATE TABLE visit (at TEXT DEFAULT CURRENT_TIMESTAMP)');
    await db.transaction((tx) => tx.execute('INSERT INTO visit DEFAULT VALUES'));
    expect(await db.query('SELECT at FROM visit')).toEqual([{ at: '2030-01-01 00:00:00' }]);
  } finally {
    vi.useRealTimers();
  }
  expect(await db.query('SELECT at FROM visit')).toHaveLength(1);
});

test('three make a cluster, which goes on without its leader', async () => {
  const first = await startNode({ temporary: true, electionTimeoutMs: 200 });
  const join = [first.address];
  const others = await Promise.all(
    [2, 3].map(() => startNode({ temporary: true, electionTimeoutMs: 200, join })),
  );
  await Promise.all(others.map((node) => node.ready()));
  await first.database('app').execute('CREATE TABLE user (name TEXT)');
  await expect
    .poll(async () => (await first.status()).members.filter(({ role }) => role === 'voter').length)
    .toBe(3);
  await first.close({ handover: false });
  await others[0].database('app').execute("INSERT INTO user VALUES ('Ada')");
  expect(await others[1].database('app').query('SELECT name FROM user')).toHaveLength(1);
  await Promise.all(others.map((node) => node.close({ handover: false })));
});

test('an option that a temporary node does not support is refused', async () => {
  const options = { temporary: true, dir: 'data' } as const;
  const message = expect.stringMatching(
    /a temporary node .* does not support the option dir; its options are temporary/,
  );
  await expect(startNode(options)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', message });
});

test('a program that leaves it open ends, but not before its calls have', () => {
  const program = `
    import { startNode } from 'quorate';
    const node = await startNode({ temporary: true });
    const db = node.database('app');
    await db.execute('CREATE TABLE user (name TEXT)');
    for (let i = 0; i < 200; i++) await db.query('SELECT count(*) FROM user');
    await new Promise((resolve) => setTimeout(resolve, 50));
    console.log(await db.query('SELECT 1 AS one'));`;
  const args = ['--input-type=module', '-e', program];
  const options = { cwd: CHECKOUT, encoding: 'utf8', timeout: 30_000 } as const;
  const said = execFileSync(process.execPath, args, options);
  expect(said).toBe('[ { one: 1 } ]\n');
});

test('a cluster that is left open does not keep a program alive, after calls on every node', () => {
  const program = `
    import { startNode } from 'quorate';
    const nodes = [await startNode({ temporary: true })];
    for (const _ of [2, 3]) nodes.push(await startNode({ temporary: true, join: [nodes[0].address] }));
    const hasThreeVoters = async () =>
      (await nodes[0].status()).members.filter(({ role }) => role === 'voter').length === 3;
    while (!(await hasThreeVoters())) await new Promise((resolve) => setTimeout(resolve, 20));
    await nodes[0].database('app').execute('CREATE TABLE user (name TEXT)');
    for (const node of nodes) {
      await node.database('app').execute("INSERT INTO user VALUES ('Ada')");
      for (const consistency of ['linearizable', 'lease']) {
        console.log((await node.database('app', { consistency }).query('SELECT * FROM user')).length);
      }
    }`;
  const args = ['--input-type=module', '-e', program];
  const options = { cwd: CHECKOUT, encoding: 'utf8', timeout: 30_000 } as const;
  expect(execFileSync(process.execPath, args, options)).toBe('1\n1\n2\n2\n3\n3\n');
});

test('a node with migrations does not keep a program alive either, once they are applied', () => {
  const program = `
    import { defineMigrations, sqlMigration, startNode } from 'quorate';
    const node = await startNode({ temporary: true });
    const entries = [
      sqlMigration('1', 'CREATE TABLE user (name TEXT)', { kind: 'expand' }),
      sqlMigration('2', 'DROP TABLE user', { kind: 'contract', soakMs: 3_000 }),
    ];
    const db = node.database('app', { schema: { migrations: defineMigrations({ entries }) } });
    await db.schema.ready();
    console.log('ready');
    await db.schema.wait();
    console.log('all applied');`;
  const args = ['--input-type=module', '-e', program];
  const options = { cwd: CHECKOUT, encoding: 'utf8', timeout: 30_000 } as const;
  expect(execFileSync(process.execPath, args, options)).toBe('ready\nall applied\n');
});

test('a statement may take long', async () => {
  await using node = await startNode({ temporary: true });
  const numbers =
    'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000000)';
  const row = await node.database('app').first(`${numbers} SELECT count(*) AS count FROM n`);
  expect(row?.count).toBe(3_000_000);
});
