import type * as core from '@libsql/core/api';
import { beforeEach, expect, expectTypeOf, test, vi } from 'vitest';
import { type Client, createClient, type IntMode } from '../../../dist/adapters/libsql/index.js';
import { QuorateError } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';

const { node } = await nodeForFile();
let client: Client;

beforeEach(async () => {
  client = createClient({ database: node.database('app') });
  await client.executeMultiple(
    'drop table if exists item; create table item (id integer primary key, name text unique)',
  );
});

const clientOf = (intMode: IntMode): Client =>
  createClient({ database: node.database('app'), intMode });

test('the client has the type that packages for @libsql/client accept', () => {
  expectTypeOf<Client>().toExtend<core.Client>();
});

test('rows by name, by index and in JSON', async () => {
  const { rows } = await client.execute("select 1 as id, 'a' as id, x'00ff' as b");
  const [row] = rows;
  expect(Array.from(row)).toEqual([1, 'a', new Uint8Array([0, 255]).buffer]);
  expect([row.length, row.id, row[1]]).toEqual([3, 1, 'a']);
  expect(Object.keys(row)).toEqual(['id', 'b']);
});

test('length and indices count columns, even if a column has such a name', async () => {
  const result = await client.execute(
    `select 'x' as a, 153 as length, 10 as "0", 20 as "__proto__"`,
  );
  const [row] = result.rows;
  expect(Array.prototype.slice.call(row)).toEqual(['x', 153, 10, 20]);
  expect([row.length, row[0], row[1]]).toEqual([4, 'x', 153]);
  expect(Object.keys(row)).toEqual(['a', '__proto__']);
  expect(JSON.stringify(row)).toBe('{"0":10,"a":"x","length":153,"__proto__":20}');
  expect(result.toJSON()).toMatchObject({ rows: [['x', 153, 10, 20]] });
});

test('integers too large for a number', async () => {
  const sql = 'select 9007199254740993 as big, 1 as one';
  await expect(client.execute(sql)).rejects.toThrow(RangeError);
  expect((await clientOf('bigint').execute(sql)).rows).toEqual([
    { big: 9007199254740993n, one: 1n },
  ]);
  expect((await clientOf('string').execute(sql)).rows).toEqual([
    { big: '9007199254740993', one: '1' },
  ]);
  expect(() => clientOf('number ' as IntMode)).toThrow('intMode');
});

test('a named argument may be unused, and serves every prefix', async () => {
  const { rows } = await client.execute('select :a + @a + $b as sum', { a: 1, ':b': 5, unused: 9 });
  expect(rows[0].sum).toBe(7);
  await expect(client.execute('select :a', { b: 1 })).rejects.toMatchObject({ code: 'PARAMETERS' });
});

test('errors have the names and codes of @libsql/client', async () => {
  await client.execute({ sql: 'insert into item values (1, :name)', args: { name: 'lamp' } });
  const twice = client.execute('insert into item values (2, ?)', ['lamp']);
  await expect(twice).rejects.toMatchObject({
    name: 'LibsqlError',
    code: 'SQLITE_CONSTRAINT',
    extendedCode: 'SQLITE_CONSTRAINT_UNIQUE',
    rawCode: 2067,
    message: expect.stringContaining('item.name'),
    cause: { name: 'QuorateError', outcome: 'rolled-back' },
  });
  await expect(
    client.batch(['select 1', ['insert into item values (?, ?)', [1, 'x']]]),
  ).rejects.toMatchObject({
    name: 'LibsqlBatchError',
    statementIndex: 1,
    extendedCode: 'SQLITE_CONSTRAINT_PRIMARYKEY',
  });
  await expect(client.execute('select ?')).rejects.toMatchObject({ code: 'PARAMETERS' });
  await expect(client.execute('select ?', [Number.NaN])).rejects.toThrow(RangeError);
});

test.each(['begin', 'commit', 'rollback'])(
  'a batch with %s is refused alike if outcomes are settled',
  async (control) => {
    const settling = createClient({ database: node.database('app'), settleOutcomes: true });
    await expect(settling.batch(["insert into item values (70, 'x')", control])).rejects.toThrow(
      'a batch is already a transaction',
    );
    expect((await client.execute('select * from item where id = 70')).rows).toEqual([]);
  },
);

test('migrate rebuilds a table without losing the rows that refer to it', async () => {
  await client.executeMultiple(`drop table if exists part; insert into item values (1, 'lamp');
    create table part (item integer references item on delete cascade); insert into part values (1)`);
  const results = await client.migrate([
    'create table new_item (id integer primary key, name text not null)',
    'insert into new_item select * from item',
    'drop table item',
    'alter table new_item rename to item',
    { sql: 'select count(*) as parts from part' },
  ]);
  expect(results[4].rows).toEqual([{ parts: 1 }]);
  await expect(client.execute('insert into part values (9)')).rejects.toMatchObject({
    extendedCode: 'SQLITE_CONSTRAINT_FOREIGNKEY',
  });
  await client.execute('drop table part');
});

test('migrate continues on a new connection if it loses the first', async () => {
  const database = node.database('app');
  const lost = await database.connection();
  const error = new QuorateError('CONNECTION_LOST', 'lost', {
    retryable: true,
    outcome: 'rolled-back',
  });
  vi.spyOn(lost, 'batch').mockRejectedValue(error);
  vi.spyOn(database, 'connection').mockResolvedValueOnce(lost);
  await createClient({ database }).migrate(["insert into item values (1, 'lamp')"]);
  expect(await database.query('select name from item')).toEqual([{ name: 'lamp' }]);
});

test('a transaction continues after a failed statement, and a read-only one refuses to write', async () => {
  const transaction = await client.transaction();
  const batch = transaction.batch([
    "insert into item values (1, 'a')",
    'select nothing',
    'delete from item',
  ]);
  await expect(batch).rejects.toMatchObject({ name: 'LibsqlBatchError', statementIndex: 1 });
  await transaction.execute('savepoint inner_one');
  await transaction.execute("insert into item values (2, 'b')");
  await transaction.execute('rollback to inner_one');
  await transaction.commit();
  expect(transaction.closed).toBe(true);
  await expect(transaction.execute('select 1')).rejects.toMatchObject({
    code: 'TRANSACTION_CLOSED',
  });
  await transaction.rollback();
  expect((await client.execute('select id from item')).rows).toEqual([{ id: 1 }]);
  const reading = await client.transaction('read');
  await expect(reading.execute('delete from item')).rejects.toMatchObject({
    code: 'SQLITE_READONLY',
  });
  reading.close();
});

test('closing rolls back open transactions, can be repeated, and leaves the database open', async () => {
  const transaction = await client.transaction();
  await transaction.execute("insert into item values (1, 'a')");
  client.close();
  client.close();
  expect([client.closed, transaction.closed]).toEqual([true, true]);
  await expect(client.execute('select 1')).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
  client.reconnect();
  expect((await client.execute('select * from item')).rows).toEqual([]);
  expect(await client.sync()).toBeUndefined();
});

test('a buffer may be reused as soon as the call has returned', async () => {
  const bytes = Buffer.alloc(1);
  const calls = [1, 2, 3].map((n) => client.execute('select hex(?)', [bytes.fill(n)]));
  expect((await Promise.all(calls)).map(({ rows }) => rows[0][0])).toEqual(['01', '02', '03']);
});
