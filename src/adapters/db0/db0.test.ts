import { type Connector, createDatabase } from 'db0';
import { expect, test } from 'vitest';
import { quorateConnector } from '../../../dist/adapters/db0/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';

const { node } = await nodeForFile();

test('db0 writes, reads and prepares statements', async () => {
  const connector: Connector = quorateConnector({ database: node.database('app') });
  const db = createDatabase(connector);
  await db.exec(
    'create table item (id integer primary key, name text); create index i on item (name)',
  );
  const made = await db.sql`insert into item (name) values (${'lamp'}), (${undefined}) returning *`;
  expect(made.rows).toEqual([
    { id: 1, name: 'lamp' },
    { id: 2, name: null },
  ]);
  expect(await db.sql`update item set name = 'x' where id = 2`).toMatchObject({ changes: 1 });
  const inserted = await db.prepare('insert into item (name) values (?)').bind('desk').run();
  expect(inserted).toMatchObject({ success: true, changes: 1, lastInsertRowid: 3 });
  const byId = db.prepare('select name from item where id = ?');
  expect(await byId.get(3)).toEqual({ name: 'desk' });
  expect(await byId.bind(1).all()).toEqual([{ name: 'lamp' }]);
  expect(await byId.get(9)).toBeUndefined();
  await expect(db.prepare('select * from nowhere').all()).rejects.toThrow('nowhere');
});

test('a query that begins with WITH returns its rows', async () => {
  const db = createDatabase(quorateConnector({ database: node.database('app') }));
  expect((await db.sql`with x as (select 1 as a) select * from x`).rows).toEqual([{ a: 1 }]);
});

test('dispose leaves the database open', async () => {
  const database = node.database('app');
  const db = createDatabase(quorateConnector({ database }));
  await db.dispose();
  await expect(async () => db.sql`select 1`).rejects.toThrow('disposed');
  expect(await database.first('select 1 as one')).toEqual({ one: 1 });
});

test('get fetches only the first row of a query', async () => {
  const db = createDatabase(quorateConnector({ database: node.database('app') }));
  const endless =
    'with recursive n(i) as (select ? union all select i + 1 from n) select i * 2 from n';
  expect(await db.prepare(`${endless}; -- never ends`).get(4)).toEqual({ 'i * 2': 8 });
  expect(await db.prepare(`${endless} limit 1 offset 2`).get(4)).toEqual({ 'i * 2': 12 });
  expect(await db.prepare('values (1), (2)').get()).toEqual({ column1: 1 });
  await expect(db.prepare('select * from').get()).rejects.toThrow('incomplete input');
});

test('db0 is told that the connector has no transactions', async () => {
  const db = createDatabase(quorateConnector({ database: node.database('app') }));
  expect(db.capabilities.transactions).toBe(false);
  await expect(db.exec('begin')).rejects.toMatchObject({ code: 'TRANSACTION_OPEN' });
});
