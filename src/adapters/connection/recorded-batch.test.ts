import { expect, test, vi } from 'vitest';
import { AdapterDatabase } from '../../../dist/adapters/connection/index.js';
import { databaseHandleOf } from '../../../dist/client/index.js';
import { codeOf, randomBelow, SeededRandom } from '../../../dist/common/base/index.js';
import { connect, type Database, QuorateError, type ResultSet } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';
import { seedsOr } from '../../../test/support/seeds.ts';

/* proof/sim/adapters and test/process/client/adapters-bank.test.ts lose real leaders. */

const INSERT = 'insert into item (name) values (?) returning id, name';
const MARKERS = 'select changes from __quorate_key_marker';
const { node, access } = await nodeForFile();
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

test('a marker does not show the rows of its write', async () => {
  const { database, adapter } = await open();
  await adapter.execute(INSERT, ['a secret'], {});
  const stored = Buffer.from((await database.first(MARKERS))?.changes as Uint8Array);
  expect(stored.length).toBeGreaterThan('a secret'.length);
  expect(stored.includes('a secret')).toBe(false);
});

const LARGE = 'x'.repeat(100_000);
const COUNT = 'update item set id = id + 1';
const LARGE_RESULTS = {
  RETURNING: [`${COUNT} returning name`],
  'a query in a batch': [COUNT, 'select name from item'],
  'many statements': [COUNT, ...Array<string>(5_000).fill('delete from item where id = 0')],
};

test.for(Object.entries(LARGE_RESULTS))('a large result is not stored: %s', async ([, texts]) => {
  const [{ database, adapter }, plain] = [await open(), await open()];
  const statements = texts.map((sql) => ({ sql }));
  for (const each of [adapter, plain.adapter]) await each.execute(INSERT, [LARGE], {});
  await database.execute('vacuum');
  const pages = async () => (await database.first('pragma page_count'))?.page_count;
  const before = await pages();
  const batch = vi.spyOn(database, 'batch');
  for (let i = 0; i < 3; i++) {
    const results = await adapter.batch(statements, 'write', {});
    expect(results.map(contentOf)).toEqual((await plain.database.batch(statements)).map(contentOf));
  }
  expect(await pages()).toBe(before);
  expect(await database.query('select id from item')).toEqual([{ id: 4 }]);
  // The leader has to refuse the write at most once.
  expect(batch.mock.calls.length).toBeLessThanOrEqual(1);
});

test('a statement needs no transaction once its result is small again', async () => {
  const { adapter, transaction } = await open();
  for (const name of [LARGE, 'a', 'b', 'c']) await adapter.execute(INSERT, [name], {});
  expect(transaction).toHaveBeenCalledTimes(2);
});

test('a large result arrives although the answer to its commit is lost', async () => {
  const { database, adapter, transaction, names } = await open();
  transaction.mockImplementationOnce(async () => {
    const open = await database.session().transaction('write');
    const commit = open.commit.bind(open);
    vi.spyOn(open, 'commit').mockImplementationOnce(async () => {
      await commit();
      throw new QuorateError('OUTCOME_UNKNOWN', 'no answer', { outcome: 'unknown' });
    });
    return open;
  });
  expect((await adapter.execute(INSERT, [LARGE], {})).rows).toEqual([{ id: 1, name: LARGE }]);
  expect([transaction.mock.calls.length, await names()]).toEqual([1, [LARGE]]);
});

test.for(seedsOr(2))('no write overtakes one with a large result, seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const [{ database, adapter, names }, plain] = [await open(), await open()];
  for (const each of [database, plain.database])
    await each.execute('create table part (item references item)');
  const draw = (id: number): string[] => {
    const item = `insert into item values (${id}, (select count(*) from item))`;
    const padding = `zeroblob(${randomBelow(random, 3) === 0 ? 5_000 : 5})`;
    const choices = [
      [item],
      [`${item} returning name, ${padding}`],
      [item, `select count(*), ${padding} from part`],
      // These fail or succeed, depending on the write before them.
      [`insert into part values (${id - 1})`],
      [`insert into item values (${id - 1}, 'late')`],
    ];
    return choices[randomBelow(random, choices.length)];
  };
  const outcomeOf = (write: Promise<ResultSet[]>) =>
    write.then((results) => results.map(contentOf), codeOf);
  const writes = Array.from({ length: 60 }, (_, i) => draw(i).map((sql) => ({ sql })));
  const outcomes = [];
  for (const statements of writes) {
    outcomes.push(outcomeOf(adapter.batch(statements, 'write', {})));
    // Later writes are called while earlier ones are refused, wait or run again.
    if (randomBelow(random, 8) === 0) await database.query('select 1');
  }
  const expected = writes.map((statements) => outcomeOf(plain.database.batch(statements)));
  expect(await Promise.all(outcomes)).toEqual(await Promise.all(expected));
  expect(await names()).toEqual(await plain.names());
});

test('a write that waits behind a large one can be aborted, and holds up no other', async () => {
  const { database, adapter, transaction, names } = await open();
  const holder = await database.transaction('write');
  const statements = Array.from({ length: 200 }, () => ({ sql: 'delete from item' }));
  const large = adapter.batch(statements, 'write', {});
  const controller = new AbortController();
  const aborted = adapter.execute(INSERT, ['a'], { signal: controller.signal });
  const last = adapter.execute(INSERT, ['b'], {});
  controller.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', outcome: 'rolled-back' });
  await holder.commit();
  await Promise.all([large, last]);
  expect([transaction.mock.calls.length, await names()]).toEqual([2, ['b']]);
});

test('close lets running writes finish although one has a large result, and refuses new ones', async () => {
  const { database: other, names } = await open();
  const database = connect({ ...access, database: other.name });
  const adapter = new AdapterDatabase(database, true);
  const wanted = ['a', LARGE, 'b'];
  const writes = Promise.all(wanted.map((name) => adapter.execute(INSERT, [name], {})));
  const closed = database.close({ graceMs: 60_000 });
  while (!databaseHandleOf(database).isClosing) await undefined;
  await expect(adapter.execute(INSERT, ['late'], {})).rejects.toMatchObject({ code: 'CLOSED' });
  await Promise.all([writes, closed]);
  expect(await names()).toEqual(wanted);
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

test('the functions for stored results fail outside a batch, and without a key', async () => {
  const { database } = await open();
  const write = (key: string) => `insert into item (name) values (quorate_batch_results(${key}))`;
  await expect(database.execute(write('zeroblob(32)'))).rejects.toThrow('only in a write batch');
  await expect(database.query('select quorate_check_results(1)')).rejects.toThrow('write batch');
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
