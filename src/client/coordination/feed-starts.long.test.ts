import { describe, expect, test } from 'vitest';
import { Copy, story } from '../../../test/support/migrations/copies.ts';
import { must } from '../../common/base/index.ts';
import { defineMigrations, sqlMigration } from '../../migrations/index.ts';
import type { Database } from '../types/index.ts';

const CREATE = 'create table item (x)';
const INSERT = 'insert into item values (1)';
const LATER = 'insert into item values (2)';

const WRITES: Record<string, (database: Database) => Promise<unknown>> = {
  statement: (database) => database.execute(INSERT),
  transaction: (database) => database.transaction((tx) => tx.execute(INSERT)),
  session: (database) => database.session().batch([INSERT]),
};

describe('a feed reports what its client writes right after the call', () => {
  test.each(Object.keys(WRITES))('in a %s', (kind) =>
    story(71, async (world) => {
      const client = world.client('a');
      const database = client.database('app');
      await database.execute(CREATE);
      // The first feed turns the row log on, and the second finds it on.
      for (let i = 0; i < 2; i++) {
        const feed = client.database('app').changes({ rows: ['item'] });
        await WRITES[kind](database);
        await world.sleep(1_000);
        await database.execute(LATER);
        expect((await feed.next()).value.new).toEqual({ x: 1 });
      }
    }),
  );

  test('on a connection, whose requests keep their order', () =>
    story(72, async (world) => {
      const database = world.client('a').database('app');
      await database.execute(CREATE);
      const connection = await database.connection();
      const feed = database.changes({ rows: ['item'] });
      const sent = [INSERT, 'select * from item'].map((sql) => connection.query(sql));
      expect(await Promise.all(sent)).toMatchObject([[], [{ x: 1 }]]);
      await world.sleep(1_000);
      await database.execute(LATER);
      expect((await feed.next()).value.new).toEqual({ x: 1 });
    }));

  test('while the replica that it reads is out of reach', () =>
    story(73, async (world) => {
      const { addresses, leader } = world.fleet;
      const readFrom = must(addresses.find((each) => each !== leader?.address));
      const database = world.client('a').database('app', { readFrom });
      await database.batch([CREATE, 'create table other (x)']);
      world.network.cut('a', readFrom);
      const told = database.changes().next();
      await database.execute(INSERT);
      await world.sleep(1_000);
      world.network.heal();
      await world.sleep(20_000);
      await database.execute('insert into other values (1)');
      expect((await told).value.tables).toContain('item');
    }));
});

test('a row feed starts even if its handle reads from a replica that lags', () =>
  story(74, async (world) => {
    const leader = must(world.fleet.leader).address;
    const readFrom = must(world.fleet.addresses.find((each) => each !== leader));
    const database = world.client('a').database('app', { readFrom, consistency: 'local' });
    await database.batch([CREATE, INSERT]);
    await world.sleep(1_000);
    world.network.cut(leader, readFrom);
    const feed = database.changes({ rows: ['item'], after: 0 });
    await world.sleep(300);
    world.network.heal();
    expect((await feed.next()).value.new).toEqual({ x: 1 });
  }));

test('an open transaction goes on while a feed waits for its lock, and other writes time out', () =>
  story(75, async (world) => {
    const database = world.client('a').database('app');
    await database.execute(CREATE);
    const connection = await database.connection();
    await connection.execute('begin immediate');
    const feed = database.changes({ rows: ['item'] });
    await expect(database.execute(INSERT, [], { timeoutMs: 200 })).rejects.toMatchObject({
      code: 'TIMEOUT',
      outcome: 'rolled-back',
      message: expect.stringContaining('changes()'),
    });
    await connection.execute('commit');
    await database.execute(LATER);
    expect((await feed.next()).value.new).toEqual({ x: 2 });
  }));

test('a feed that cannot start holds no write back', () =>
  story(76, async (world) => {
    const database = world.client('a').database('app');
    const feed = database.changes({ rows: ['missing'] });
    await database.execute(CREATE);
    await expect(feed.next()).rejects.toMatchObject({ code: 'NO_SUCH_TABLE' });
  }));

test('a feed waits for the migration that creates its table', () =>
  story(78, async (world) => {
    const entries = [sqlMigration('0001', CREATE, { kind: 'expand' })];
    const { database } = new Copy(world, 'a', defineMigrations({ entries }));
    const feed = database.changes({ rows: ['item'] });
    await database.execute(INSERT);
    expect((await feed.next()).value.new).toEqual({ x: 1 });
  }));
