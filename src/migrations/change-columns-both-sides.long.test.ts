import { describe, expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import type { Database } from '../client/index.ts';
import { changeColumns } from './change-columns.ts';
import { defineMigrations } from './define.ts';
import { type Step, sqlMigration } from './steps.ts';

/* Statements that write the old and the new columns of an open change together (MI14). */

const SETS = 'set cents = round(price * 100), price = cents / 100.0';
const expand = (name: string, sql: string): Step => sqlMigration(name, sql, { kind: 'expand' });

/** Starts the release before a change and the one with it, and returns the database of the latter. */
async function changing(world: World, earlier: readonly Step[], line: string): Promise<Database> {
  const lists = [earlier.slice(0, 1), [...earlier, ...changeColumns('0009', line)]];
  const [, fresh] = await Promise.all(
    lists.map(async (entries, i) => {
      await world.sleep(i * 1000);
      const copy = new Copy(world, `release-${i}`, defineMigrations({ entries }));
      await copy.schema.ready();
      return copy.database;
    }),
  );
  return fresh;
}

async function rows(database: Database, sql: string): Promise<unknown[][]> {
  return (await database.execute(sql)).rows.map((row) => Array.from(row));
}

test('a change is refused if an INSERT into a similar column would pass for one into its own', () =>
  story(69, async (world) => {
    const table = expand('0001', 'create table t (id integer primary key, Öl real)');
    await expect(changing(world, [table], 't.Öl to öl text set öl = Öl, Öl = öl')).rejects.toThrow(
      'the columns Öl and öl differ only in letter case',
    );
  }));

describe('an INSERT that sets a column to its default', () => {
  const ITEM = expand('0001', 'create table item (id integer primary key, price real default 1)');
  const CENTS = `item.price to cents integer default 100 ${SETS}`;
  const ROW = 'select price, cents from item';

  test.each([
    'replace into item (id, price, cents) values (1, 1.5, 100)',
    'replace into item values (1, 1.5, 100)',
    'with given as (select 1, 100, 1.5) insert or replace into main."Item" as i (id, `CENTS`, price) select * from given',
    `replace /* ${'long '.repeat(2000)} */ into item (id, price, cents) values (1, 1.5, 100)`,
  ])('is told from one that omits it: %#', async (sql) => {
    await story(70, async (world) => {
      const fresh = await changing(world, [ITEM], CENTS);
      const ways = [
        () => fresh.execute(sql),
        () => fresh.transaction(async (tx) => tx.execute(sql)),
        () => fresh.executeMultiple(`replace into item (id, price) values (1, 3); ${sql}`),
      ];
      for (const write of ways) {
        await fresh.execute('replace into item (id, price) values (1, 1.5)');
        expect(await rows(fresh, ROW)).toEqual([[1.5, 150]]);
        await write();
        expect(await rows(fresh, ROW)).toEqual([[1, 100]]);
      }
      await expect(undeclared(world).execute(sql)).rejects.toThrow('both written and disagree');
    });
  });

  test('is refused from an unknown release, also under an old name of the table', async () => {
    await story(71, async (world) => {
      const renamed = [ITEM, expand('0002', 'alter table item rename to good')];
      const fresh = await changing(world, renamed, CENTS.replace('item', 'good'));
      const tool = undeclared(world);
      for (const table of ['item', 'good']) {
        const save = `replace into ${table} (id, price, cents) values (1, ?, ?)`;
        await expect(tool.execute(save, [1, 150])).rejects.toThrow('both written and disagree');
        await expect(tool.execute(save, [1.5, 100])).rejects.toThrow('both written and disagree');
        await tool.execute(save, [1, 100]);
        await tool.execute(`replace into ${table} (id, price) values (1, 2)`);
        expect(await rows(fresh, 'select price, cents from good')).toEqual([[2, 200]]);
      }
    });
  });

  test('could not be told from that of a trigger which it fires, so such a change is refused', async () => {
    await story(72, async (world) => {
      const gifts = expand(
        '0001',
        `create table item (id integer primary key, price real); create table sale (item);
         create trigger sold after insert on item when new.id < 9 begin insert into sale values (new.id); end;
         create trigger gift after insert on sale begin insert into item (id, price) values (new.item + 9, 1); end`,
      );
      const drop = sqlMigration('0002', 'drop trigger gift', { kind: 'contract' });
      const line = `item.price to cents integer ${SETS}`;
      await expect(changing(world, [gifts, drop], line)).rejects.toThrow(
        'the trigger gift uses price',
      );
    });
  });
});

test('the new release does not replace another row that has its outdated unique value', async () => {
  await story(73, async (world) => {
    const item = expand(
      '0001',
      `create table item (id integer primary key, price real); create unique index by_price on item (price);
       insert into item values (1, 1), (2, 2)`,
    );
    const fresh = await changing(world, [item], `item.price to cents integer unique ${SETS}`);
    const all = 'select id, price from item order by id';
    for (const save of [
      'update or replace item set price = ?, cents = ? where id = 1',
      'update or ignore item set price = ?, cents = ? where id = 1',
      'replace into item (id, price, cents) values (1, ?, ?)',
    ]) {
      await expect(fresh.execute(save, [2, 300])).rejects.toThrow('outdated value');
      await fresh.execute(save, [9, 400]);
      expect(await rows(fresh, all)).toEqual([
        [1, 4],
        [2, 2],
      ]);
    }
    // A conflict of its own column is a true one.
    await fresh.execute('replace into item (id, price, cents) values (1, 2, 200)');
    expect(await rows(fresh, all)).toEqual([[1, 2]]);
  });
});

test('an outdated value is compared as its unique index does', async () => {
  await story(74, async (world) => {
    const user = expand(
      '0001',
      `create table user (id integer primary key, first text, last text);
       create unique index by_name on user (first collate nocase, last);
       insert into user values (1, 'a', 'x'), (2, 'b', 'y')`,
    );
    const line =
      'user.first, last to name text unique set name = first || last, first = substr(name, 1, 1), last = substr(name, 2)';
    const fresh = await changing(world, [user], line);
    const save = "replace into user (id, first, last, name) values (1, ?, ?, 'cz')";
    await expect(fresh.execute(save, ['B', 'y'])).rejects.toThrow('outdated value');
    await fresh.execute(save, ['b', 'x']);
    expect(await rows(fresh, 'select name from user order by id')).toEqual([['cz'], ['by']]);
  });
});

test('a trigger that inserts into both sides is refused', () =>
  story(75, async (world) => {
    const tables = expand('0001', 'create table item (price real); create table sale (a, b)');
    const line = `item.price to cents integer ${SETS}`;
    await changing(world, [tables], line);
    const start = (id: string, body: string): Promise<void> => {
      const trigger = expand('0010', `create trigger sold after insert on sale begin ${body}; end`);
      const entries = [tables, ...changeColumns('0009', line), trigger];
      const { schema } = new Copy(world, id, defineMigrations({ entries }));
      return schema.ready().finally(() => schema.close());
    };
    await expect(
      start('both', 'insert into item (price, cents) values (new.a, new.b)'),
    ).rejects.toThrow('the trigger sold inserts into item, and uses both');
    await start('one', 'insert into item (cents) values (new.b)');
  }));

describe('a conversion that reads another column', () => {
  const ITEM = expand('0001', 'create table item (id integer primary key, price real, count)');
  const line = (other: string): string =>
    `item.price to total real set total = price * ${other}, price = total / ${other}`;

  test('is refused beside an older release, unless that column is the key', async () => {
    await story(76, async (world) => {
      await expect(changing(world, [ITEM], line('count'))).rejects.toThrow(
        'the expression for price reads count',
      );
    });
    await story(77, async (world) => void (await changing(world, [ITEM], line('id'))));
  });

  test('is applied after a breaking migration', () =>
    story(78, async (world) => {
      const old = new Copy(world, 'old', defineMigrations({ entries: [ITEM] }));
      await old.schema.ready();
      await old.database.execute('insert into item values (1, 10, 2)');
      const pause = sqlMigration('0002', '-- pause', { kind: 'breaking' });
      const entries = [ITEM, pause, ...changeColumns('0003', line('count'))];
      const { schema, database } = new Copy(world, 'new', defineMigrations({ entries }));
      await until(world, 'readiness', () => schema.readiness.state === 'waiting');
      await old.database.close();
      await schema.ready();
      expect(await rows(database, 'select total from item')).toEqual([[20]]);
    }));
});
