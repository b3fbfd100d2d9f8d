import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { longTest } from '../../../test/support/long-test.ts';
import { story, until } from '../../../test/support/migrations/copies.ts';
import { sql } from '../../common/sql/index.ts';
import { createClient } from '../client.ts';
import type { Change } from '../types/index.ts';
import { cancellable } from './table-changes.ts';

test('changes are reported in order, on any node, and can continue after the last one', () =>
  story(91, async (world) => {
    const database = world.client('writer').database('app');
    await database.batch(['create table item (x)', 'create table log (x)']);
    const [reader] = world.fleet.addresses.filter((each) => each !== world.fleet.leader?.address);
    const follower = world.client('reader').database('app', { readFrom: reader });
    await world.sleep(500);
    const told: Change[] = [];
    const changes = follower.changes({ tables: ['ITEM'] });
    await world.sleep(500);
    const follow = async (): Promise<void> => {
      for await (const change of changes) if (told.push(change) === 2) return;
    };
    const following = follow();
    await database.execute('insert into log values (1)');
    const first = await database.execute('insert into item values (1)');
    await world.sleep(500);
    await database.execute('insert into item values (2)');
    await following;
    expect(told.map(({ tables }) => tables)).toEqual([['item'], ['item']]);
    expect(told[0].index).toBe(first.index);
    await database.execute('insert into item values (3)');
    for await (const change of follower.changes({ after: told[1].index })) {
      expect(change.tables).toEqual(['item']);
      break;
    }
  }));

test('a listener may start before the database has a table', () =>
  story(90, async (world) => {
    const database = world.client('a').database('app');
    const changes = database.changes();
    const told = changes.next();
    await world.sleep(500);
    await database.execute('create table item (x)');
    expect((await told).value.tables).toContain('item');
    await changes.return?.();
  }));

test('an index that the cluster has never had is refused, since it comes from another cluster', () =>
  story(92, async (world) => {
    const database = world.client('a').database('app');
    await database.execute('create table item (x)');
    const changes = database.changes({ after: 1_000_000 });
    await expect(changes.next()).rejects.toMatchObject({ code: 'SESSION_AHEAD' });
    expect(() => database.changes({ after: -1 })).toThrow(/^the option after must be .*, not -1$/);
  }));

test('a live query yields its rows again when they have changed, until its table is gone', () =>
  story(93, async (world) => {
    const database = world.client('a').database('app');
    await database.batch(['create table item (x)', 'create table log (x)']);
    const shown: unknown[][] = [];
    const listen = async (): Promise<void> => {
      const rows = database.live(sql`select x from item where x > ${1} order by x`);
      for await (const items of rows) shown.push(items.map(({ x }) => x));
    };
    const listening = listen();
    for (const write of [
      'insert into item values (2)',
      'insert into item values (1)',
      'insert into log values (1)',
      'insert into item values (3)',
      'delete from item where x = 2',
    ]) {
      await world.sleep(300);
      await database.execute(write);
    }
    await world.sleep(300);
    expect(shown).toEqual([[], [2], [2, 3], [3]]);
    await database.execute('drop table item');
    await expect(listening).rejects.toThrow('no such table: item');
  }));

test('waiting listeners end when the database is closed, or their signal is aborted', () =>
  story(94, async (world) => {
    const database = world.client('a').database('app');
    await database.execute('create table item (x)');
    const controller = new AbortController();
    const aborted = database.changes({ signal: controller.signal }).next();
    const closed = database.changes().next();
    const ends = Promise.all([
      expect(aborted).rejects.toMatchObject({ code: 'ABORTED' }),
      expect(closed).resolves.toEqual({ done: true, value: undefined }),
    ]);
    await world.sleep(500);
    controller.abort();
    await world.sleep(500);
    await database.close();
    await ends;
  }));

longTest(
  'writes right after changes() are reported, even if the iterator is first read later',
  () =>
    story(95, async (world) => {
      const database = world.client('a').database('app');
      await database.execute('create table task (id integer primary key)');
      for (const host of ['a', 'b', 'c']) {
        const worker = world.client(host).database('app');
        const changes = worker.changes({ tables: ['task'] });
        await worker.query('select id from task');
        await database.execute('insert into task default values');
        await world.sleep(2_000);
        expect((await changes.next()).value?.tables).toEqual(['task']);
      }
    }),
);

longTest('a table that was dropped or renamed while nobody listened is reported', () =>
  story(97, async (world) => {
    const database = world.client('a').database('app');
    await database.batch(['create table item (x)', 'create table log (x)']);
    const { index } = await database.execute('insert into item values (1)');
    await database.execute('alter table item rename to thing');
    await world.sleep(60_000);
    const changes = database.changes({ after: index, tables: ['item'] });
    expect((await changes.next()).value?.tables).toEqual(['item']);
  }),
);

longTest('a listener is warned when its table has another name, or does not exist', () =>
  story(99, async (world) => {
    const warnings: string[] = [];
    const client = createClient({
      network: world.clientNetwork('a', world.fleet),
      clock: world.scheduler,
      random: world.stream('a'),
      servers: world.fleet.addresses,
      warn: ({ code }) => void warnings.push(code),
    });
    const database = client.database('app');
    await database.execute('create table item (x)');
    const listening = [{ tables: ['item'] }, { rows: ['item'] }].map(async (options) => {
      for await (const _ of database.changes(options));
    });
    await world.sleep(10_000);
    expect(warnings).toEqual([]);
    await database.execute('alter table item rename to thing');
    await until(world, 'a warning of each listener', () => warnings.length >= 2);
    await world.sleep(10_000);
    expect(warnings).toEqual(['NO_SUCH_TABLE', 'NO_SUCH_TABLE']);
    await client.close();
    await Promise.all(listening);
  }),
);

test('a live query keeps the parameters of its call, although the application reuses them', () =>
  story(89, async (world) => {
    const database = world.client('a').database('app');
    await database.execute('create table item (owner, tag, added, name)');
    const [tag, since] = [Uint8Array.of(1), new Date(5)];
    const add = (name: string): Promise<unknown> =>
      database.execute('insert into item values (1, ?, ?, ?)', [
        Uint8Array.of(1),
        new Date(5),
        name,
      ]);
    await add('lamp');
    const list = [1, tag, since];
    const named = { owner: 1, tag, since };
    const query = 'select name from item where owner = :owner and tag = :tag and added = :since';
    const queries = [
      database.live(query, list),
      database.live(query, named),
      database.live(sql`select name from item where tag = ${tag} and added = ${since}`),
    ];
    list[0] = 2;
    named.owner = 2;
    tag.fill(2);
    since.setTime(6);
    for (const live of queries) expect((await live.next()).value).toHaveLength(1);
    await add('desk');
    for (const live of queries) expect((await live.next()).value).toHaveLength(2);
    for (const live of queries) await live.return?.();
  }));

test.each([
  { tables: ['items'], shown: ['lamp'] },
  { tables: ['other'], shown: ['desk'] },
])('a live query reruns for any table only if one of $tables does not exist', ({ tables, shown }) =>
  story(88, async (world) => {
    const database = world.client('a').database('app');
    await database.batch(['create table item (name)', 'create table other (x)']);
    const live = database.live<{ name: string }>('select name from item', [], { tables });
    await live.next();
    const next = live.next();
    await world.sleep(2_000);
    await database.execute("insert into item values ('lamp')");
    await world.sleep(2_000);
    await database.batch(["update item set name = 'desk'", 'insert into other values (1)']);
    await world.sleep(2_000);
    await live.return?.();
    expect((await next).value).toMatchObject(shown.map((name) => ({ name })));
  }),
);

test('a loop can be left while it waits', () =>
  story(98, async (world) => {
    const database = world.client('a').database('app');
    await database.execute('create table item (x)');
    for (const values of [database.changes(), database.live('select x from item')]) {
      const first = values.next();
      await world.sleep(500);
      const second = values.next();
      await world.sleep(500);
      expect(await values.return?.()).toEqual({ done: true, value: undefined });
      await Promise.all([first, second]);
      expect(await values.next()).toEqual({ done: true, value: undefined });
    }
  }));

longTest('a live query with consistency local shows each change', () =>
  story(99, async (world) => {
    const database = world.client('writer').database('app');
    await database.batch(['create table item (n)', 'insert into item values (0)']);
    // A copy without the table would refuse the query.
    await world.sleep(3_000);
    const shown: unknown[] = [];
    const listen = async (readFrom: string): Promise<void> => {
      const reader = world.client(readFrom).database('app');
      const options = { consistency: 'local', readFrom, tables: ['item'] } as const;
      for await (const [{ n }] of reader.live('select n from item', [], options)) {
        shown.push(n);
        if (n === 30) return;
      }
    };
    const listening = world.fleet.addresses.map(listen);
    for (let n = 1; n <= 30; n++) {
      await world.sleep(200);
      await database.execute('update item set n = ?', [n]);
    }
    await Promise.all(listening);
  }),
);

longTest('a live query tells apart values that are equal in JSON', () =>
  story(89, async (world) => {
    const database = world.client('a').database('app');
    await database.batch(['create table item (x)', 'insert into item values (null)']);
    const results = database.live('select x from item');
    await results.next();
    const large = 2n ** 60n;
    const values = [
      ['9e999', Number.POSITIVE_INFINITY],
      ['-9e999', Number.NEGATIVE_INFINITY],
      ["''", ''],
      ["x''", new Uint8Array()],
      [`${large}`, large],
      [`'${large}'`, `${large}`],
    ];
    for (const [literal, x] of values) {
      await database.execute(`update item set x = ${literal}`);
      const next = await Promise.race([results.next(), world.sleep(1_000)]);
      expect(next).toMatchObject({ value: [{ x }] });
    }
  }),
);

test('a feed that fails stops listening to the signal of its caller', async () => {
  const { signal } = new AbortController();
  const feed = cancellable(async function* () {
    yield await Promise.reject(new Error('lost'));
  }, signal);
  await expect(feed.next()).rejects.toThrow('lost');
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
