import { afterAll, beforeAll, expect, test } from 'vitest';
import { defineMigrations, sqlMigration } from '../migrations/index.ts';
import { type ConnectOptions, connect } from './connect.ts';
import { forEachDatabase } from './each-database.ts';
import type { LogRecord, QuorateNode } from './options.ts';
import { startNode } from './start-node.ts';

const DATABASES = 100;
let node: QuorateNode;

beforeAll(async () => {
  node = await startNode({ temporary: true, limits: { connections: 70 } });
});
afterAll(() => node.close());

const open = (database: string) => connect({ servers: [node.address], database, timeoutMs: 5_000 });

test('a program can use more databases than a node accepts connections', async () => {
  const databases = Array.from({ length: DATABASES }, (_, i) => open(`customer-${i}`));
  for (const [i, db] of databases.entries()) {
    await db.execute('create table t (a)');
    await db.execute('insert into t values (?)', [i]);
  }
  // Closing some databases does not affect the others.
  const [even, odd] = [0, 1].map((rest) => databases.filter((_, i) => i % 2 === rest));
  await Promise.all(even.map((db) => db.close()));
  await expect(even[0].query('select a from t')).rejects.toMatchObject({ code: 'CLOSED' });
  const found = await Promise.all(odd.map((db) => db.first('select a from t')));
  expect(found).toEqual(odd.map((_, i) => ({ a: 2 * i + 1 })));
  await Promise.all(odd.map((db) => db.close()));
  const again = open('customer-0');
  expect(await again.first('select a from t')).toEqual({ a: 0 });
  await again.close();
});

test('a database with refused options leaves nothing open', async () => {
  for (let i = 0; i < DATABASES; i++) expect(() => open('')).toThrow('a database name must be');
  const db = open('customer-1');
  expect(await db.first('select 1 as one')).toEqual({ one: 1 });
  await db.close();
  await expect(db.cluster.members({ timeoutMs: 1_000 })).rejects.toThrow();
});

test('a missing name or argument is an error that says what is expected', () => {
  const options = { servers: [node.address] } as unknown as ConnectOptions;
  expect(() => connect(options)).toThrow('database must be a name, not undefined');
  expect(() => connect('127.0.0.1:9001' as unknown as ConnectOptions)).toThrow(
    'not "127.0.0.1:9001"',
  );
  expect(() => connect(undefined as unknown as ConnectOptions)).toThrow(
    "database: 'NAME' }, not undefined",
  );
});

test('forEachDatabase passes the warnings about migrations to its log', async () => {
  await node.database('logged').execute('create table t (a)');
  const migrations = defineMigrations({ entries: [sqlMigration('1_wrong', 'drop table nowhere')] });
  const records: LogRecord[] = [];
  const log = (record: LogRecord): void => void records.push(record);
  const options = { servers: [node.address], databases: 'logged', schema: { migrations }, log };
  const { failed } = await forEachDatabase(options, async (db) => db.schema?.ready());
  expect([...failed.keys()]).toEqual(['logged']);
  expect(records.map(({ message }) => message).join()).toContain('1_wrong');
});
