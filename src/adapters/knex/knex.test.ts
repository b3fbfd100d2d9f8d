import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import createKnex, { type Knex } from 'knex';
import { describe, expect, onTestFinished, test } from 'vitest';
import { quorateClient, rejectFailedCommits } from '../../../dist/adapters/knex/index.js';
import { sqlite3 } from '../../../dist/adapters/sqlite3/index.js';
import { type Database, startNode } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { freePort } from '../../../test/support/processes/processes.ts';

const { node } = await nodeForFile();
let database: Database;
let number = 0;

/** Knex on a new database with its tables. */
async function open(config: Knex.Config = {}): Promise<Knex> {
  database = node.database(`knex-${++number}`);
  await database.executeMultiple(`
    create table person (id integer primary key, name text not null unique, born datetime);
    create table pet (id integer primary key, owner integer not null references person, name text);`);
  return createKnex({ ...config, client: quorateClient({ database }) });
}

const names = (db: Knex) => db('person').orderBy('id').pluck('name');

test('readonly refuses writes, inside and outside of transactions', async () => {
  const db = await open({ connection: { filename: 'app.db', options: { readonly: true } } });
  await database.execute("insert into person (name) values ('Ada')");
  const refused = { code: 'SQLITE_READONLY' };
  await expect(db('person').del()).rejects.toMatchObject(refused);
  await expect(db.schema.dropTable('pet')).rejects.toMatchObject(refused);
  await expect(db.transaction((trx) => trx('person').del())).rejects.toMatchObject(refused);
  expect([await names(db), await db.transaction(names)]).toEqual([['Ada'], ['Ada']]);
  await db.destroy();
});

test('results have the form of the dialect for better-sqlite3', async () => {
  const db = await open();
  expect(await db('person').insert({ name: 'Ada' })).toEqual([1]);
  const grace = { name: 'Grace', born: new Date(0) };
  expect(await db('person').insert(grace).returning('*')).toStrictEqual([
    { id: 2, name: 'Grace', born: 0 },
  ]);
  expect(await db('person').update({ born: null })).toBe(2);
  expect(await db('person').where({ id: 1 }).del()).toBe(1);
  expect(await db('person').first()).toStrictEqual({ id: 2, name: 'Grace', born: null });
  expect(await db.raw('select 9007199254740993 as large')).toEqual([{ large: 2n ** 53n + 1n }]);
  await expect(db('person').insert([])).rejects.toThrow('The query is empty');
  await db.destroy();
  expect(database.closed).toBe(false);
});

test('transactions, savepoints and a violation inside', async () => {
  const db = await open();
  await db.transaction(async (trx) => {
    await trx('person').insert({ name: 'Ada' });
    await expect(trx('person').insert({ name: 'Ada' })).rejects.toMatchObject({
      name: 'SqliteError',
      code: 'SQLITE_CONSTRAINT_UNIQUE',
      message: expect.stringContaining('UNIQUE constraint failed: person.name'),
    });
    const inner = trx.transaction(async (savepoint) => {
      await savepoint('person').insert({ name: 'Grace' });
      throw new Error('mine');
    });
    await expect(inner).rejects.toThrow('mine');
    await Promise.all([trx('person').insert({ name: 'b' }), trx('person').insert({ name: 'c' })]);
  });
  expect(await names(db)).toEqual(['Ada', 'b', 'c']);
  const reading = await db.transaction({ readOnly: true });
  await expect(reading('person').del()).rejects.toMatchObject({ code: 'SQLITE_READONLY' });
  await reading.rollback();
  await db.destroy();
});

test('rows are streamed, and a stream can end early', async () => {
  const db = await open();
  const numbers = db.raw(
    'with recursive c(n) as (select 1 union all select n + 1 from c) select n from c',
  );
  const seen: unknown[] = [];
  for await (const row of numbers.stream()) if (seen.push(row) === 3) break;
  expect(seen).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
  const failing = async () => {
    for await (const _ of db('nowhere').stream());
  };
  await expect(failing()).rejects.toThrow('nowhere');
  await db.destroy();
});

test('a table is rebuilt without losing the rows that refer to it', async () => {
  const db = await open();
  await db('person').insert({ id: 1, name: 'Ada' });
  await db('pet').insert({ owner: 1, name: 'Byron' });
  await db.schema.alterTable('person', (table) => table.dropColumn('born'));
  await db.schema.alterTable('person', (table) => table.string('name', 50).nullable().alter());
  expect(await db('pet').innerJoin('person', 'person.id', 'owner').first('person.name')).toEqual({
    name: 'Ada',
  });
  await expect(db('pet').insert({ owner: 9 })).rejects.toThrow('FOREIGN KEY');
  await db.destroy();
});

test('libraries recognise the database as SQLite', async () => {
  const { client } = await open();
  expect([client.config.client, client.constructor.name]).toEqual(['sqlite3', 'Client_SQLite3']);
  expect(client.driver).toBeTypeOf('object');
  await client.destroy();
});

test('a value that only some of the inserted rows have is NULL in the others', async () => {
  const db = await open();
  await db('person').insert([{ name: 'Ada', born: 7 }, { name: 'Grace' }]);
  expect(await db('person').pluck('born')).toEqual([7, null]);
  await db.destroy();
});

test('BEGIN and settings are refused if the next query uses another connection', async () => {
  const db = await open();
  await expect(db.raw('BEGIN')).rejects.toMatchObject({ code: 'TRANSACTION_OPEN' });
  const off = db.raw('PRAGMA foreign_keys = OFF');
  await expect(off).rejects.toMatchObject({ code: 'SESSION_STATE' });
  await db.destroy();
});

test('with a pool of one connection, settings and transactions last between queries, as in SQLite', async () => {
  const db = await open({ pool: { min: 1, max: 1 } });
  await db('person').insert({ name: 'Ada' });
  await db('pet').insert({ owner: 1, name: 'Byron' });
  await db.raw('pragma foreign_keys = off');
  await db('person').del();
  await db.raw('pragma foreign_keys = on');
  await expect(db('pet').insert({ owner: 1, name: 'Lady' })).rejects.toThrow('FOREIGN KEY');
  await db.raw('BEGIN');
  await db('pet').del();
  await db.raw('ROLLBACK');
  expect(await db('pet').pluck('name')).toEqual(['Byron']);
  await db.destroy();
});

test('a connection taken from the pool has the methods of sqlite3, until its last callback', async () => {
  const db = await open();
  const connection = await db.client.acquireConnection();
  const upserted = new Promise((resolve, reject) => {
    connection.serialize(() => {
      connection.run('SAVEPOINT one;', (error: unknown) => {
        if (error !== null) reject(error);
        const sql = 'insert into person (name) values (?) returning id, name';
        connection.get(sql, ['Ada'], (_: unknown, row: object) => {
          connection.run('RELEASE SAVEPOINT one;', () => resolve(row));
        });
      });
    });
  });
  await db.client.releaseConnection(connection);
  expect(await upserted).toEqual({ id: 1, name: 'Ada' });
  expect(await names(db)).toEqual(['Ada']);
  const again = await db.client.acquireConnection();
  const twice = await new Promise((resolve) => {
    again.run("insert into person (name) values ('Ada')", resolve);
  });
  expect(twice).toMatchObject({ code: 'SQLITE_CONSTRAINT_UNIQUE' });
  const changed = await new Promise((resolve) => {
    again.run("update person set name = 'Bo'", function (this: { changes: number }) {
      resolve(this.changes);
    });
  });
  expect(changed).toBe(1);
  await db.client.releaseConnection(again);
  await db.destroy();
});

test('three instances that start together migrate once', async () => {
  await open();
  const runs: string[] = [];
  const migrationSource: Knex.MigrationSource<string> = {
    getMigrations: async () => ['001_toy'],
    getMigrationName: (name) => name,
    getMigration: async () => ({
      up: async (trx) => {
        runs.push('toy');
        await trx.schema.createTable('toy', (table) => table.increments());
      },
      down: async () => undefined,
    }),
  };
  const copies = [1, 2, 3].map(() => createKnex({ client: quorateClient({ database }) }));
  await Promise.all(copies.map((db) => db.migrate.latest({ migrationSource })));
  expect(runs).toEqual(['toy']);
  expect(await database.query('select name from knex_migrations')).toEqual([{ name: '001_toy' }]);
  expect(await database.query('select is_locked from knex_migrations_lock')).toEqual([
    { is_locked: 0 },
  ]);
  for (const db of copies) await db.destroy();
});

longTest(
  'one alterTable drops several columns, and keeps the rows that refer to its table',
  async () => {
    const db = await open();
    await db('person').insert({ name: 'Ada', born: 1 });
    await db('pet').insert({ owner: 1, name: 'Rex' });
    for (let round = 0; round < 5; round++) {
      await db.schema.alterTable('person', (t) => {
        for (const name of ['one', 'two', 'three']) t.string(name);
      });
      await db.schema.alterTable('person', (t) => {
        for (const name of ['one', 'two', 'three']) t.dropColumn(name);
        t.string('name', 99).notNullable().alter();
      });
    }
    expect(Object.keys(await db('person').columnInfo())).toEqual(['id', 'name', 'born']);
    expect(await db('pet').select()).toEqual([{ id: 1, owner: 1, name: 'Rex' }]);
    expect(await db.raw('pragma foreign_keys')).toEqual([{ foreign_keys: 1 }]);
    await db.destroy();
  },
);

test('settings that are not awaited apply to later statements', async () => {
  const db = await open();
  const connection = await db.client.acquireConnection();
  const run = (sql: string) => connection.execute(sql, []);
  for (let round = 0; round < 5; round++) {
    await run('pragma foreign_keys = off');
    const on = run('pragma foreign_keys = on');
    const off = run('pragma foreign_keys = off');
    await Promise.all([on, off, run('insert into pet (owner) values (77)')]);
    await run('pragma foreign_keys = on');
    await expect(run('insert into pet (owner) values (77)')).rejects.toThrow('FOREIGN KEY');
  }
  await db.client.releaseConnection(connection);
  await db.destroy();
});

longTest('a query with a timeout is cancelled inside a transaction too', async () => {
  // A temporary node would run the endless query on this thread, where the timer could not fire.
  const dir = mkdtempSync(join(tmpdir(), 'quorate-knex-'));
  const threaded = await startNode({ dir, address: `127.0.0.1:${await freePort()}` });
  onTestFinished(() => threaded.close().then(() => rmSync(dir, { recursive: true })));
  const db = createKnex({ client: quorateClient({ database: threaded.database('app') }) });
  const endless =
    'with recursive c(n) as (select 1 union all select n + 1 from c) select count(*) from c';
  const run = (sql: string, ms: number) =>
    db.transaction(async (trx) => await trx.raw(sql).timeout(ms, { cancel: true }));
  await expect(run(endless, 50)).rejects.toMatchObject({ name: 'KnexTimeoutError' });
  expect(await run('select 1 as one', 60_000)).toEqual([{ one: 1 }]);
  await db.destroy();
});

/** Knex's own client for the package `sqlite3`, over quorate/sqlite3. */
async function openOverSqlite3(): Promise<Knex> {
  await (await open()).destroy();
  const config = { client: 'sqlite3', useNullAsDefault: true };
  const client = class extends (createKnex(config).client.constructor as typeof Knex.Client) {
    _driver(): unknown {
      return sqlite3({ database });
    }
  };
  rejectFailedCommits(client);
  return createKnex({ ...config, client, connection: { filename: 'unused' } });
}

describe.each([
  ['quorateClient', () => open({ pool: { min: 1, max: 1 } })],
  ['rejectFailedCommits', openOverSqlite3],
])('with %s', (_, openOne) => {
  test('a COMMIT that violates a deferred constraint does not leave the only connection in its transaction', async () => {
    const db = await openOne();
    const violating = db.transaction(async (trx) => {
      await trx.raw('pragma defer_foreign_keys = on');
      await trx('pet').insert({ owner: 9 });
    });
    await expect(violating).rejects.toThrow('FOREIGN KEY');
    await db('person').insert({ name: 'Ada' });
    expect(await database.query('select name from person')).toEqual([{ name: 'Ada' }]);
    await db.destroy();
  });

  test('commit() rejects if the transaction was rolled back, and need not be awaited', async () => {
    const db = await openOne();
    await db('person').insert({ name: 'Ada' });
    const lost = async (): Promise<Knex.Transaction> => {
      const trx = await db.transaction();
      await expect(
        trx.raw("insert or rollback into person (name) values ('Ada')"),
      ).rejects.toThrow();
      return trx;
    };
    await expect((await lost()).commit()).rejects.toMatchObject({ outcome: 'rolled-back' });
    const unawaited = await lost();
    void unawaited.commit();
    await expect(unawaited.executionPromise).rejects.toMatchObject({ outcome: 'rolled-back' });
    await db.destroy();
  });
});

test('a copy of the configuration names no file that the package sqlite3 could create', async () => {
  const db = await open();
  expect(existsSync(dirname(db.client.config.connection.filename))).toBe(false);
  await db.destroy();
});

test('get of a pooled connection also takes a query that allows no LIMIT', async () => {
  const db = await open();
  const connection = await db.client.acquireConnection();
  const told = await new Promise((resolve) =>
    connection.get('values (1), (2)', (...args: unknown[]) => resolve(args)),
  );
  expect(told).toEqual([null, { column1: 1 }]);
  await db.client.releaseConnection(connection);
  await db.destroy();
});
