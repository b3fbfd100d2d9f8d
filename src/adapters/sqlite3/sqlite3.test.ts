import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Sqlite3Database, sqlite3 } from '../../../dist/adapters/sqlite3/index.js';
import type { Database, QuorateNode } from '../../../dist/index.js';
import { startTestNode } from '../../../test/support/adapters/test-node.ts';

let node: QuorateNode;
let database: Database;
let number = 0;

beforeAll(async () => {
  node = await startTestNode();
});

afterAll(() => node.close());

interface Told {
  readonly self: { readonly lastID: number; readonly changes: number } | undefined;
  readonly error: unknown;
  readonly answer: unknown;
}

async function open(): Promise<Sqlite3Database> {
  database = node.database(`sqlite3-${++number}`);
  await database.executeMultiple(`
    create table shop (id integer primary key, name text unique);
    create table item (shop integer not null references shop on delete cascade)`);
  const module = sqlite3({ database }).verbose();
  return new Promise((resolve) => {
    const mode = module.OPEN_READWRITE | module.OPEN_CREATE;
    const opened: Sqlite3Database = new module.Database('x.db', mode, () => resolve(opened));
  });
}

function call(
  db: Sqlite3Database,
  method: 'run' | 'get' | 'all',
  sql: string,
  ...parameters: unknown[]
): Promise<Told> {
  return new Promise((resolve) => {
    db[method](sql, ...parameters, function (this: Told['self'], error: unknown, answer: unknown) {
      resolve({ self: this, error, answer });
    });
  });
}

test.each<[string, unknown[]]>([
  ['?, ?', [7, 'Ada']],
  ['?, ?', [[7, 'Ada']]],
  ['$id, $name', [{ $id: 7, $name: 'Ada' }]],
  ['$1, $2', [{ $1: 7, $2: 'Ada' }]],
])('parameters for %s may be %j', async (places, parameters) => {
  const db = await open();
  const insert = `insert into shop (id, name) values (${places})`;
  expect(await call(db, 'run', insert, ...parameters)).toEqual({
    self: { lastID: 7, changes: 1 },
    error: null,
    answer: undefined,
  });
  const row = { id: 7, name: 'Ada' };
  expect(await call(db, 'get', 'select * from shop')).toMatchObject({ answer: row });
  expect(await call(db, 'all', 'select * from shop')).toMatchObject({ answer: [row] });
});

test.each<[string, unknown[]]>([
  ['?, ?', [new Date(7), undefined]],
  ['?, ?', [[new Date(7), undefined]]],
  ['$id, $name', [{ $id: new Date(7), $name: undefined }]],
])('dates are milliseconds and missing values NULL: %s', async (places, parameters) => {
  const db = await open();
  await call(db, 'run', `insert into shop (id, name) values (${places})`, ...parameters);
  const row = { id: 7, name: null };
  expect(await call(db, 'all', 'select * from shop')).toMatchObject({ answer: [row] });
});

test('a violated constraint has the code, the number and the message of the package', async () => {
  const db = await open();
  await call(db, 'run', "insert into shop (name) values ('a')");
  const { error } = await call(db, 'run', "insert into shop (name) values ('a')");
  expect(error).toMatchObject({
    code: 'SQLITE_CONSTRAINT',
    errno: 19,
    message: 'SQLITE_CONSTRAINT: UNIQUE constraint failed: shop.name',
  });
});

test('calls run in order, in a transaction of their connection, which close() rolls back', async () => {
  const db = await open();
  db.serialize(() => {
    db.run('BEGIN DEFERRED TRANSACTION;');
    db.run("insert into shop (name) values ('a')");
  });
  expect(await call(db, 'get', 'select count(*) as n from shop')).toMatchObject({
    answer: { n: 1 },
  });
  await new Promise((resolve) => db.close(resolve));
  expect(await database.query('select * from shop')).toEqual([]);
  expect(await call(db, 'get', 'select 1')).toMatchObject({ error: { code: 'SQLITE_MISUSE' } });
});

test('a table that Sequelize rebuilds keeps the rows that refer to it', async () => {
  const db = await open();
  for (const sql of [
    "insert into shop values (1, 'a')",
    'insert into item values (1)',
    'CREATE TABLE IF NOT EXISTS `shop_backup` (`id` INTEGER PRIMARY KEY);',
    'INSERT INTO `shop_backup` SELECT `id` FROM `shop`;',
    'DROP TABLE `shop`;',
    'CREATE TABLE IF NOT EXISTS `shop` (`id` INTEGER PRIMARY KEY);',
    'INSERT INTO `shop` SELECT `id` FROM `shop_backup`;',
    'DROP TABLE `shop_backup`;',
  ])
    expect(await call(db, 'run', sql)).toMatchObject({ error: null });
  expect(await database.query('select shop, id from item join shop on id = shop')).toHaveLength(1);
  expect(await database.query("select 1 from sqlite_schema where name = 'shop_backup'")).toEqual(
    [],
  );
});

test('the `this` of a callback is a Statement, from which alone Sequelize reads the ids of a bulk insert', async () => {
  const { self } = await call(await open(), 'run', "insert into shop (name) values ('a'), ('b')");
  expect(self).toEqual({ lastID: 2, changes: 2 });
  expect(self?.constructor.name).toBe('Statement');
});

test('only exec runs a second statement', async () => {
  const db = await open();
  const two = "insert into shop (name) values (null); insert into shop (name) values (';')";
  expect(await call(db, 'run', two)).toMatchObject({ error: null });
  expect(await new Promise((resolve) => db.exec(two, resolve))).toBe(null);
  expect(await database.query('select id from shop')).toHaveLength(3);
  const emitted = new Promise((resolve) => db.once('error', resolve).exec(two));
  expect(await emitted).toMatchObject({ code: 'SQLITE_CONSTRAINT' });
});

test('releasing an inner savepoint of the same name commits nothing', async () => {
  const db = await open();
  const script = `savepoint s; insert into shop (name) values ('a'); savepoint s; release s;
    rollback to s; release s`;
  expect(await new Promise((resolve) => db.exec(script, resolve))).toBe(null);
  expect(await database.query('select id from shop')).toEqual([]);
});
