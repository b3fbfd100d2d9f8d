import { expect, test, vi } from 'vitest';
import { isolateTransactions, typeormDriver } from '../../../dist/adapters/typeorm/index.js';
import { connect, defineMigrations, sqlMigration } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';
import { runnerConnection } from '../../../test/support/adapters/typeorm-connection.ts';

const { node, access } = await nodeForFile();

test('the driver handles the calls that TypeORM makes', async () => {
  const database = node.database('app');
  const driver = await runnerConnection(typeormDriver({ database }));
  const run = async (sql: string, ...parameters: unknown[]) => {
    const statement = await driver.prepareAsync(sql);
    const { changes, lastInsertRowId, getAllAsync } = await statement.executeAsync(parameters);
    await statement.finalizeAsync();
    return { changes, lastInsertRowId, rows: await getAllAsync() };
  };
  await driver.runAsync('PRAGMA foreign_keys = ON');
  await run('create table user (id integer primary key, email text unique)');
  await run('create table post (owner integer references user on delete cascade)');
  expect(await run('INSERT INTO user (email) VALUES (?)', 'a')).toEqual({
    changes: 1,
    lastInsertRowId: 1,
    rows: [],
  });
  await run('INSERT INTO post VALUES (1)');
  await run('BEGIN TRANSACTION');
  await run('delete from user');
  await run('ROLLBACK');
  // The way in which TypeORM rebuilds a table.
  await run('PRAGMA foreign_keys = OFF');
  await run('BEGIN TRANSACTION');
  await run('create table temporary_user (id integer primary key, email text)');
  await run('insert into temporary_user select * from user');
  await run('drop table user');
  await run('alter table temporary_user rename to user');
  await run('COMMIT');
  await run('PRAGMA foreign_keys = ON');
  expect((await run('select email from user join post on owner = id')).rows).toEqual([
    { email: 'a' },
  ]);
  await expect(run('INSERT INTO post VALUES (9)')).rejects.toThrow('FOREIGN KEY');
  await driver.closeAsync();
  expect(database.closed).toBe(false);
});

test('a migration holds a connection to the leader only while foreign keys are off', async () => {
  const database = node.database('held');
  const connection = vi.spyOn(database, 'connection');
  const driver = await runnerConnection(typeormDriver({ database }));
  await driver.runAsync('PRAGMA foreign_keys = OFF');
  const held = await connection.mock.results[0].value;
  expect(held.closed).toBe(false);
  await driver.runAsync('PRAGMA foreign_keys = ON');
  expect(held.closed).toBe(true);
  await driver.closeAsync();
});

test('an upsert returns the ids of existing rows', async () => {
  const database = node.database('upserts');
  await database.executeMultiple(`create table t (id integer primary key autoincrement, k text unique, v);
    create table log (id integer primary key, k);
    create trigger changed after update on t begin insert into log (k) values (new.k); end;
    create table w (k text primary key, v) without rowid;
    insert into log values (70, ''); insert into t values (3, 'a', 0), (5, 'b', 0), (6, 'c', 0)`);
  const driver = await runnerConnection(typeormDriver({ database }));
  const run = async (sql: string, ...parameters: unknown[]) =>
    (await driver.prepareAsync(sql)).executeAsync(parameters);
  /** As TypeORM counts them. */
  const idsOf = async (rows: (string | null)[], conflict: string, ...more: unknown[]) => {
    const values = rows.map(() => "(?, (SELECT 'x)' || 1))").join(', ');
    const { lastInsertRowId: last, changes } = await run(
      `INSERT INTO "t"("k", "v") VALUES ${values} ${conflict}`,
      ...rows,
      ...more,
    );
    const ids = rows.map((_, i) => {
      const raw = Array.isArray(last) ? last[i] : last;
      return raw === undefined ? undefined : Number(raw) - rows.length + i + 1;
    });
    return [changes, ...ids];
  };
  const update = 'ON CONFLICT ( "k" ) DO UPDATE SET "v" = EXCLUDED."v"';
  const nothing = 'ON CONFLICT DO NOTHING ';
  for (const begin of [false, true]) {
    if (begin) await run('BEGIN TRANSACTION');
    expect(await idsOf(['a'], update)).toEqual([1, 3]);
    expect(await idsOf(['b', 'c'], update)).toEqual([2, 5, 6]);
    expect(await idsOf(['c', 'a', 'b'], update)).toEqual([3, 6, 3, 5]);
    expect(await idsOf(['c', 'a'], `${update} WHERE excluded.k = 'a'`)).toEqual([1, 6, 3]);
    expect(await idsOf(['c', 'a'], `${update} WHERE excluded.k = ?`, 'a')).toEqual([
      1,
      undefined,
      undefined,
    ]);
    const logged = await database.query('select count(*) as n from log');
    expect(await idsOf(['a'], nothing)).toEqual([0, 3]);
    expect(await idsOf(['c', 'a'], nothing)).toEqual([0, 6, 3]);
    expect(await database.query('select count(*) as n from log')).toEqual(logged);
    if (begin) await run('ROLLBACK');
  }
  const [, a, fresh] = await idsOf(['a', 'new'], nothing);
  expect(a).toBe(3);
  expect((await database.query("select id from t where k = 'new'"))[0].id).toBe(fresh);
  // Nothing is unique in a row with NULL, so looking for the skipped row inserts it once more.
  const [, unnamed, skipped] = await idsOf([null, 'b'], nothing);
  expect(skipped).toBe(5);
  expect(await database.query('delete from t where k is null returning id')).toEqual([
    { id: unnamed },
  ]);
  const into = "INSERT INTO w VALUES ('a', 1) ON CONFLICT DO NOTHING";
  expect([(await run(into)).changes, (await run(into)).changes]).toEqual([1, 0]);
  expect(await database.query('select id, k from t')).toHaveLength(4);
  await driver.closeAsync();
});

test('a Date is written as TypeORM writes it in entities', async () => {
  const driver = await typeormDriver({ database: node.database('dates') }).openDatabaseAsync();
  const statement = await driver.prepareAsync('select ? as at');
  const result = await statement.executeAsync([new Date('2024-02-29T08:00:01.020Z')]);
  expect(await result.getAllAsync()).toEqual([{ at: '2024-02-29 08:00:01.020' }]);
  await expect(statement.executeAsync([new Date(Number.NaN)])).rejects.toThrow('invalid Date');
  await driver.closeAsync();
});

test('a DataSource that could not be isolated refuses a transaction, and runs other statements', async () => {
  const driver = await typeormDriver({ database: node.database('shared') }).openDatabaseAsync();
  await expect(driver.runAsync('BEGIN TRANSACTION')).rejects.toThrow('isolateTransactions');
  await driver.runAsync('create table invoice (cents)');
});

test('a DataSource is initialized while its migration waits for an older instance', async () => {
  const entries = [sqlMigration('1', 'create table a (x)'), sqlMigration('2', 'drop table a')];
  const release = (count: number) => {
    const migrations = defineMigrations({ entries: entries.slice(0, count) });
    return connect({
      ...access,
      database: 'waiting',
      schema: { migrations },
      log() {},
    });
  };
  const older = release(1);
  await older.schema?.ready();
  const database = release(2);
  await expect.poll(() => database.schema?.readiness.state, { timeout: 20_000 }).toBe('waiting');
  const driver = await typeormDriver({ database }).openDatabaseAsync();
  await driver.runAsync('PRAGMA foreign_keys = ON');
  await older.close();
  await database.schema?.ready();
  const result = await (await driver.prepareAsync('PRAGMA foreign_keys')).executeAsync();
  expect(await result.getAllAsync()).toEqual([{ foreign_keys: 1 }]);
  await database.close();
});

test('a version that lacks a replaced method is told which', () => {
  const source = { createEntityManager() {}, driver: { createQueryRunner() {} } };
  expect(() => isolateTransactions(source)).toThrow("createGeneratedMap of TypeORM's driver");
});
