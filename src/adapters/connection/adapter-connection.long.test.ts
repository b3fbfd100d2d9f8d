import { expect, test, vi } from 'vitest';
import { AdapterConnection } from '../../../dist/adapters/connection/index.js';
import { DriverConnection } from '../../../dist/adapters/driver/index.js';
import { connect, type Database, QuorateError } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';

/* Single steps of the state machine. proof/sim/adapters and test/process/client/adapters-bank.test.ts meet real faults. */

const INSERT = "insert into item (name) values ('lamp')";
const { node, access } = await nodeForFile();
let number = 0;

/** A connection that settles outcomes and has written once, so that its next statement goes out as a batch. */
async function open() {
  const database = node.database(`connection-${++number}`);
  const connection = new AdapterConnection({ database, settleOutcomes: true });
  const run = (sql: string) => connection.execute(sql, []);
  await run('create table item (id integer primary key, name unique)');
  const names = async () => (await database.query('select name from item')).map(({ name }) => name);
  return { database, connection, run, names };
}

const unknown = () => new QuorateError('OUTCOME_UNKNOWN', 'no answer', { outcome: 'unknown' });

/** Lets the next batch go without an answer. Returns a function that delivers it to the leader, unless `arrives` does. */
function loseNextBatch(database: Database, arrives: boolean): () => Promise<unknown> {
  const send = database.batch.bind(database);
  let deliver: () => Promise<unknown> = async () => undefined;
  vi.spyOn(database, 'batch').mockImplementationOnce(async (statements) => {
    deliver = () => send(statements);
    if (arrives) await deliver();
    throw unknown();
  });
  return () => deliver();
}

test('a statement whose answer was lost gets its result from the marker', async () => {
  const { database, run, names } = await open();
  loseNextBatch(database, true);
  const result = await run("insert into item values (7, 'a'), (9, 'b')");
  expect(result).toEqual({ columns: [], rows: [], rowsAffected: 2, lastInsertRowid: 9n });
  loseNextBatch(database, true);
  expect(await run('create table other (x)')).toMatchObject({ rowsAffected: 0 });
  expect(await names()).toEqual(['a', 'b']);
});

test('total_changes() counts the work of triggers although the answer was lost', async () => {
  const { database, run } = await open();
  await run('create trigger renaming after insert on item begin update item set name = 1; end');
  const driver = new DriverConnection({ database, settleOutcomes: true });
  loseNextBatch(database, true);
  await driver.execute(INSERT, []);
  expect((await driver.execute('select changes(), total_changes()', [])).rows).toEqual([[1, 2]]);
});

test('a statement that has not arrived is repeated, and fails if it arrives later', async () => {
  const { database, run, names } = await open();
  const deliver = loseNextBatch(database, false);
  await run('insert into item (name) values (null)');
  await expect(deliver()).rejects.toMatchObject({ extendedCode: 'SQLITE_CONSTRAINT_NOTNULL' });
  expect(await names()).toEqual([null]);
});

test.for([false, true])(
  'an unknown time zone fails only its uses, and they store nothing (settled: %s)',
  async (settleOutcomes) => {
    const { database } = await open();
    const timeZone = () => 'Mars/Olympus';
    const connection = new AdapterConnection({ database, settleOutcomes, timeZone });
    const run = (sql: string) => connection.arrays(sql, []);
    const refused = { code: 'NOT_SUPPORTED' };
    await run("CREATE TABLE visit (id, at DEFAULT (datetime('now', 'localtime')))");
    await run("INSERT INTO visit VALUES (1, datetime('now'))");
    for (const write of [
      'INSERT INTO visit (id) VALUES (2)',
      'INSERT INTO visit (id) VALUES (2), (3) RETURNING at',
      "DELETE FROM visit WHERE unixepoch(at, 'utc')",
      "CREATE TABLE copy AS SELECT time(at, 'utc') FROM visit",
    ]) {
      await expect(run(write)).rejects.toMatchObject({ ...refused, outcome: 'rolled-back' });
      await run('BEGIN');
      await expect(run("SELECT time('now', 'localtime')")).rejects.toMatchObject(refused);
      await run('INSERT INTO visit VALUES (4, NULL)');
      await expect(run(write)).rejects.toMatchObject(refused);
      await expect(run('COMMIT')).rejects.toMatchObject({ code: 'TX_ABORTED' });
    }
    await Promise.allSettled([
      run('INSERT INTO visit VALUES (5, NULL)'),
      run('INSERT INTO visit (id) VALUES (6)'),
      run('INSERT INTO visit VALUES (7, NULL)'),
    ]);
    expect((await run('SELECT id FROM visit ORDER BY id')).rows).toEqual([[1], [5], [7]]);
  },
);

test.for([true, false])(
  'a concurrent commit without an answer is settled (arrived: %s)',
  async (arrives) => {
    const { database, run, names } = await open();
    const transaction = await database.transaction('concurrent');
    const commit = transaction.commit.bind(transaction);
    vi.spyOn(database, 'transaction').mockResolvedValueOnce(transaction);
    vi.spyOn(transaction, 'commit').mockImplementationOnce(async () => {
      if (arrives) await commit();
      throw unknown();
    });
    await run('begin concurrent');
    await run("insert into item values (1, 'a')");
    if (arrives) await run('commit');
    else {
      await expect(run('commit')).rejects.toMatchObject({ outcome: 'rolled-back' });
      await expect(commit()).rejects.toMatchObject({ extendedCode: 'SQLITE_BUSY_SNAPSHOT' });
    }
    expect(await names()).toEqual(arrives ? ['a'] : []);
  },
);

test('an outcome stays unknown if no leader can be asked', async () => {
  const database = node.database('unreachable', { timeoutMs: 2_000 });
  const connection = new AdapterConnection({ database, settleOutcomes: true });
  await expect.poll(() => connection.execute('create table if not exists t (x)', [])).toBeDefined();
  const lost = unknown();
  vi.spyOn(database, 'batch').mockRejectedValue(lost);
  await expect(connection.execute('insert into t values (1)', [])).rejects.toBe(lost);
});

test('writes go on after the table of markers was dropped, inside and outside a transaction', async () => {
  const { database, run, names } = await open();
  await database.execute('drop table __quorate_key_marker');
  await run(INSERT);
  for (const sql of ['BEGIN', 'drop table __quorate_key_marker', 'COMMIT']) await run(sql);
  expect(await names()).toEqual(['lamp']);
  expect(await database.query('select id from __quorate_key_marker')).toHaveLength(1);
});

test('a new marker deletes those that are old, except for the newest thousand', async () => {
  const { database } = await open();
  await database.execute(`with recursive n(i) as (select 1 union all select i + 1 from n limit 1500)
    insert into __quorate_key_marker select i, 1, 0, 0, i from n`);
  const other = connect({ ...access, database: database.name });
  await new AdapterConnection({ database: other, settleOutcomes: true }).execute(INSERT, []);
  await other.close();
  expect(await database.query('select id from __quorate_key_marker')).toHaveLength(1_000);
});

test('a transaction that only reads commits nothing, and a failed statement is no batch', async () => {
  const { database, run } = await open();
  await run(INSERT);
  const before = await database.query('select * from __quorate_key_marker');
  for (const sql of ['BEGIN', 'select * from item', 'COMMIT']) await run(sql);
  expect(await database.query('select * from __quorate_key_marker')).toEqual(before);
  const violation = {
    code: 'SQLITE_CONSTRAINT',
    outcome: 'rolled-back',
    statementIndex: undefined,
  };
  await expect(run(INSERT)).rejects.toMatchObject(violation);
  for (const verb of ['insert', 'insert or rollback']) {
    const sql = `${INSERT.replace('insert', verb)} returning id`;
    await expect(run(sql)).rejects.toMatchObject(violation);
  }
});

test('the counters of the marker are never shown as those of the application', async () => {
  const { connection, run } = await open();
  await run('pragma foreign_keys = off');
  await run("insert into item (name) values ('a'), ('b')");
  await expect(run('select changes()')).rejects.toMatchObject({ code: 'SESSION_STATE' });
  await connection.release();
});

test.each([
  ['ROLLBACK', ['ROLLBACK']],
  ['a failed COMMIT', ['COMMIT']],
  ['a failed COMMIT and a ROLLBACK', ['COMMIT', 'ROLLBACK']],
  ['the next transaction', ['BEGIN', 'COMMIT']],
])('statements of a lost transaction fail until %s', async (_, endings) => {
  const { run, names } = await open();
  for (const sql of ['BEGIN', INSERT]) await run(sql);
  await expect(run(INSERT.replace('into', 'or rollback into'))).rejects.toThrow('UNIQUE');
  for (const sql of ['SAVEPOINT one', 'ROLLBACK TO one']) await run(sql);
  await expect(run(INSERT)).rejects.toMatchObject({ code: 'TX_ABORTED' });
  for (const [i, sql] of endings.entries()) {
    const outcome = await run(sql).then(
      () => 'done',
      (error: QuorateError) => error.outcome,
    );
    expect(outcome).toBe(i === 0 && sql === 'COMMIT' ? 'rolled-back' : 'done');
  }
  await run("insert into item (name) values ('desk')");
  expect(await names()).toEqual(['desk']);
});

test('a pragma that is set in a transaction outlasts it, as in SQLite', async () => {
  const { connection, run } = await open();
  for (const sql of ['BEGIN', 'pragma case_sensitive_like = on', 'COMMIT']) await run(sql);
  expect((await run("select 'a' like 'A' as same")).rows).toEqual([{ same: 0 }]);
  await connection.release();
  expect((await run("select 'a' like 'A' as same")).rows).toEqual([{ same: 1 }]);
});

test.each([
  'create temp table ITEM (name)',
  'create temp trigger keep before delete on item begin select raise(ignore); end',
])('what a transaction has created outlasts its COMMIT: %s', async (create) => {
  const { connection, run, names } = await open();
  for (const sql of [INSERT, 'BEGIN', create, 'COMMIT', 'delete from item']) await run(sql);
  for (const sql of ['BEGIN', 'delete from item', 'COMMIT']) await run(sql);
  expect(await names()).toEqual(['lamp']);
  await connection.release();
  await run('delete from item');
  expect(await names()).toEqual([]);
});

test.each([false, true])(
  'so do objects whose creation is not awaited, pipelined: %s',
  async (pipelined) => {
    const database = node.database(`kept-${pipelined}`, { pipelined });
    await database.execute('create table item (n)');
    const connection = new AdapterConnection({
      database,
      transaction: { idleMs: 9_000 },
      reportsFailedRollback: true,
    });
    const run = (sql: string) => connection.execute(sql, []);
    await run('BEGIN');
    const statements = ['insert into item values (1)', 'create temp table kept as select 7 as n'];
    await Promise.all([...statements, "attach '' as more", 'COMMIT'].map(run));
    for (const sql of ['BEGIN', 'insert into item select n from kept', 'drop table kept', 'COMMIT'])
      await run(sql);
    await run('create table more.other (n)');
    expect(await database.query('select n from item')).toEqual([{ n: 1 }, { n: 7 }]);
    await run('detach more');
    expect(connection.isPlain).toBe(true);
  },
);

test.each([
  [['BEGIN', 'create temp table item (n)', 'drop table item', 'COMMIT']],
  [['BEGIN', 'create temp table item (n)', 'ROLLBACK', 'BEGIN', 'COMMIT']],
  [['BEGIN', 'SAVEPOINT a', 'create temp table item (n)', 'ROLLBACK TO a', 'COMMIT']],
  [['BEGIN', 'create temp table item (n)', 'COMMIT', 'drop table item']],
  [
    [
      'create temp table item (n integer primary key autoincrement)',
      'BEGIN',
      'drop table item',
      'COMMIT',
    ],
  ],
])('no dedicated connection stays after %j', async (statements) => {
  const { connection, run, names } = await open();
  for (const sql of [...statements, INSERT]) await run(sql);
  expect(await names()).toEqual(['lamp']);
  expect(connection.isPlain).toBe(true);
});

test('a temporary table survives a COMMIT that a deferred constraint refuses', async () => {
  const { connection, run } = await open();
  await run('create table part (item references item deferrable initially deferred)');
  for (const sql of ['BEGIN', 'create temp table kept (n)', 'insert into part values (1)'])
    await run(sql);
  await expect(run('COMMIT')).rejects.toMatchObject({ code: 'SQLITE_CONSTRAINT' });
  for (const sql of [INSERT, 'COMMIT', 'select * from kept']) await run(sql);
  expect(connection.isPlain).toBe(false);
  await connection.release();
});

test('foreign keys stay on after a transaction that has left a temporary table', async () => {
  const { connection, run } = await open();
  await run('create table part (item references item)');
  for (const sql of ['BEGIN', 'pragma foreign_keys = off', 'create temp table kept (n)', 'COMMIT'])
    await run(sql);
  await expect(run('insert into part values (1)')).rejects.toThrow('FOREIGN KEY');
  await connection.release();
});

test('a read-only transaction commits after it has refused a temporary table', async () => {
  const { connection, run } = await open();
  await run('BEGIN READONLY');
  await expect(run('create temp table kept (n)')).rejects.toMatchObject({
    code: 'SQLITE_READONLY',
  });
  await run('COMMIT');
  expect(connection.isPlain).toBe(true);
});

test.each([[[]], [['BEGIN', 'COMMIT']]])('a renamed temporary table stays: %j', async (around) => {
  const { connection, run } = await open();
  const rename = [...around.slice(0, 1), 'alter table a rename to b', ...around.slice(1)];
  for (const sql of ['create temp table a as select 1 as n', ...rename, 'drop table if exists a'])
    await run(sql);
  expect((await run('select n from b')).rows).toEqual([{ n: 1 }]);
  await connection.release();
});

test('under query_only a plain BEGIN succeeds, and only writes fail', async () => {
  const { connection, run } = await open();
  for (const sql of ['pragma query_only = on', 'BEGIN', 'select * from item']) await run(sql);
  await expect(run(INSERT)).rejects.toMatchObject({ code: 'SQLITE_READONLY' });
  await run('COMMIT');
  await connection.release();
});

test('calls that are not awaited run in their order', async () => {
  const { run, names } = await open();
  const calls = ['BEGIN', INSERT, 'ROLLBACK', 'BEGIN', INSERT.replace('lamp', 'desk')];
  await Promise.all(calls.map(run));
  await run('COMMIT');
  expect(await names()).toEqual(['desk']);
});

test('foreign keys that are on already are turned on with one request for all connections', async () => {
  const { database } = await open();
  const execute = vi.spyOn(database, 'execute');
  const ON = 'PRAGMA FOREIGN_KEYS=ON';
  for (let i = 0; i < 3; i++) await new AdapterConnection({ database }).execute(ON, []);
  expect(execute).toHaveBeenCalledTimes(1);
  const connection = new AdapterConnection({ database });
  const keys = async (sql: string) => {
    await connection.execute(sql, []);
    return (await connection.arrays('PRAGMA foreign_keys', [])).rows[0][0];
  };
  const OFF = 'PRAGMA foreign_keys = OFF';
  expect([await keys(OFF), await keys(ON), await keys(OFF), await keys(ON)]).toEqual([0, 1, 0, 1]);
});

test('a pragma of the schema temp outlasts the reset of another one', async () => {
  const { connection, run } = await open();
  await run('pragma case_sensitive_like = 1');
  await run('pragma temp.foreign_keys = off');
  await run('pragma case_sensitive_like = 0');
  expect((await connection.arrays('pragma foreign_keys', [])).rows).toEqual([[0]]);
});
