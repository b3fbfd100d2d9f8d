import { expect, test, vi } from 'vitest';
import { AdapterDatabase } from '../../../dist/adapters/connection/index.js';
import { databaseHandleOf } from '../../../dist/client/index.js';
import { type Database, QuorateError, type ResultSet } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';

/* proof/sim/adapters and test/process/client/adapters-bank.test.ts lose real leaders. */

const INSERT = 'insert into item (name) values (?) returning id, name';
const MARKERS = 'select changes from __quorate_key_marker';
const { node } = await nodeForFile();
let number = 0;

async function open() {
  const database = node.database(`recorded-${++number}`);
  await database.execute('create table item (id integer primary key, name text)');
  const transaction = vi.spyOn(database, 'transaction');
  const names = async () => (await database.query('select name from item')).map(({ name }) => name);
  return { database, adapter: new AdapterDatabase(database, true), transaction, names };
}

/** Lets the next batch go without an answer. Returns a function that sends it again. */
function loseNextAnswer(database: Database, arrives = true): () => Promise<unknown> {
  const send = database.batch.bind(database);
  let deliver: () => Promise<unknown> = async () => undefined;
  vi.spyOn(database, 'batch').mockImplementationOnce(async (statements) => {
    deliver = () => send(statements);
    if (arrives) await deliver();
    throw new QuorateError('OUTCOME_UNKNOWN', 'no answer', { outcome: 'unknown' });
  });
  return () => deliver();
}

function contentOf({ columns, columnTypes, rows, rowsAffected, lastInsertRowid }: ResultSet) {
  return { columns, columnTypes, rows, rowsAffected, lastInsertRowid };
}

test('writes with rows need no transaction, share log entries and keep their order', async () => {
  const { adapter, transaction, names } = await open();
  const wanted = Array.from({ length: 60 }, (_, i) => `item ${i}`);
  const writes = [
    (name: string) => adapter.execute(INSERT, [name], {}),
    (name: string) => adapter.execute('insert into item (name) values (?)', [name], {}),
    async (name: string) =>
      (await adapter.batch([{ sql: INSERT, args: [name] }, { sql: 'select 1' }], 'write', {}))[0],
  ];
  const results = await Promise.all(wanted.map((name, i) => writes[i % writes.length](name)));
  expect(transaction).not.toHaveBeenCalled();
  expect(new Set(results.map(({ index }) => index)).size).toBeLessThan(wanted.length);
  expect(await names()).toEqual(wanted);
});

const BATCHES = {
  RETURNING: ["insert into item values (7, 'a'), (9, null) returning *, x'00ff', 1.5, 1 << 62"],
  'RETURNING without rows': ['delete from item returning id'],
  'statements with and without rows': [
    "insert into item (name) values ('a')",
    "insert into item (name) values ('a')",
    'select * from item',
    'create table other (x)',
    "update item set name = 'b' returning id",
    'delete from item where id = 1',
  ],
  'many row batches': [
    `with recursive n(i) as (select 1 union all select i + 1 from n limit 3000)
     insert into item select i, printf('%.100c', 'x') from n returning *`,
    'select count(*) from item',
  ],
};

test.for(Object.entries(BATCHES))('a lost answer gives the same results: %s', async ([, texts]) => {
  const statements = texts.map((sql) => ({ sql }));
  const [lost, answered] = [await open(), await open()];
  // The first write of a client also creates the table of markers.
  for (const options of [{}, { rows: 'plain', integers: 'bigint' }] as const) {
    loseNextAnswer(lost.database);
    const settled = await lost.adapter.batch(statements, 'write', options);
    const expected = await answered.database.batch(statements, 'write', options as object);
    expect(settled.map(contentOf)).toEqual(expected.map(contentOf));
    expect(await lost.names()).toEqual(await answered.names());
    for (const { database } of [lost, answered])
      await database.executeMultiple('delete from item; drop table if exists other');
  }
  expect(lost.transaction).not.toHaveBeenCalled();
});

test('a write that has not arrived is repeated, and fails if it arrives later', async () => {
  const { database, adapter, names } = await open();
  const deliver = loseNextAnswer(database, false);
  expect((await adapter.execute(INSERT, ['a'], {})).rows).toEqual([{ id: 1, name: 'a' }]);
  await expect(deliver()).rejects.toMatchObject({ extendedCode: 'SQLITE_CONSTRAINT_NOTNULL' });
  expect(await names()).toEqual(['a']);
});

test('an integer that does not fit is reported as committed after a lost answer too', async () => {
  const { database, adapter } = await open();
  loseNextAnswer(database);
  const write = adapter.execute(`${INSERT}, 1 << 62`, ['a'], { integers: 'number' });
  await expect(write).rejects.toMatchObject({ code: 'INTEGER_RANGE', outcome: 'committed' });
});

test('a marker does not show the rows of its write, and does not keep large ones', async () => {
  const { database, adapter } = await open();
  const stored = async () => Buffer.from((await database.first(MARKERS))?.changes as Uint8Array);
  await adapter.execute(INSERT, ['a secret'], {});
  expect((await stored()).length).toBeGreaterThan('a secret'.length);
  expect((await stored()).includes('a secret')).toBe(false);
  await adapter.execute(INSERT, ['x'.repeat(100_000)], {});
  await expect.poll(stored).toHaveLength(0);
});

test('errors name only statements of the application', async () => {
  const { database, adapter } = await open();
  await database.execute('create table part (item references item deferrable initially deferred)');
  const failing = (sql: string) =>
    adapter.batch([{ sql: INSERT, args: ['a'] }, { sql }], 'write', {});
  await expect(failing('select * from missing')).rejects.toMatchObject({ statementIndex: 1 });
  await expect(failing('insert into part values (9)')).rejects.toMatchObject({
    code: 'SQLITE_CONSTRAINT',
    outcome: 'rolled-back',
    statementIndex: undefined,
  });
});

test('under a leader that stores no results, as C dqlite, a write with rows runs as a transaction', async () => {
  const { database, adapter, transaction } = await open();
  const batch = vi.spyOn(database, 'batch');
  const leader = databaseHandleOf(database).context.tracker.leading;
  Object.assign(leader ?? {}, { protocol: 'plain' });
  try {
    expect((await adapter.execute(INSERT, ['a'], {})).rows).toEqual([{ id: 1, name: 'a' }]);
  } finally {
    Object.assign(leader ?? {}, { protocol: 'extension' });
  }
  expect([batch.mock.calls.length, transaction.mock.calls.length]).toEqual([0, 1]);
});

test('the handles of a database share their markers', async () => {
  const { database } = await open();
  for (let i = 0; i < 3; i++) {
    const handle = node.database(database.name, { timeoutMs: 60_000 + i });
    await new AdapterDatabase(handle, true).execute(INSERT, ['a'], {});
  }
  expect(await database.query(MARKERS)).toHaveLength(1);
});

test('quorate_batch_results() fails outside a batch, and without a key', async () => {
  const { database } = await open();
  const write = (key: string) => `insert into item (name) values (quorate_batch_results(${key}))`;
  await expect(database.execute(write('zeroblob(32)'))).rejects.toThrow('only in a write batch');
  await expect(database.batch([write('null')])).rejects.toThrow('a key of 32 bytes');
});

test('a conflict says so if OR FAIL has kept no rows', async () => {
  const { adapter, names } = await open();
  const insert = (verb: string) =>
    adapter.execute(`${verb} into item values (1, 'a'), (1, 'b')`, [], {});
  await expect(insert('insert or fail')).rejects.toThrow(/item\.id\. .* has kept no rows/);
  await expect(insert('insert')).rejects.toThrow(/item\.id$/);
  expect(await names()).toEqual([]);
});
