import { expect, onTestFinished, test } from 'vitest';
import { story } from '../../../test/support/migrations/copies.ts';
import { codeOf, THRESHOLDS } from '../../common/base/index.ts';
import type { Database, RowChange, RowChangesOptions } from '../types/index.ts';

/** The next changes of a listener. */
async function take(
  database: Database,
  options: RowChangesOptions,
  count: number,
): Promise<RowChange[]> {
  const told: RowChange[] = [];
  for await (const change of database.changes(options)) if (told.push(change) === count) break;
  return told;
}

/** Turns the log on, and returns the `after` for all later changes of a table that has rows. */
async function start(database: Database, table: string): Promise<number> {
  for await (const { index } of database.changes({ rows: [table], after: 0 })) {
    if (index > 0) return index;
  }
  throw new Error('the database was closed');
}

/** The ids in the changes after `after`, negative for deletions, up to id 99 or the code of an error. */
async function idsAfter(database: Database, table: string, after: number): Promise<unknown[]> {
  const ids: unknown[] = [];
  try {
    for await (const { old, new: row } of database.changes({ rows: [table], after })) {
      ids.push(row === null ? -Number(old?.id) : row.id);
      if (row?.id === 99) break;
    }
  } catch (error) {
    ids.push(codeOf(error));
  }
  return ids;
}

test('old and new rows are reported in order on any node, and can continue after the last change', () =>
  story(191, async (world) => {
    const database = world.client('writer').database('app');
    await database.batch(['create table item (id integer primary key, v)', 'create table log (x)']);
    const [reader] = world.fleet.addresses.filter((each) => each !== world.fleet.leader?.address);
    const follower = world.client('reader').database('app', { readFrom: reader });
    const taking = take(follower, { rows: ['ITEM'] }, 2);
    // The listener must have begun before the writes, also if the seed has drawn slow disks.
    await world.sleep(5000);
    await database.batch([
      "insert into item values (1, x'01')",
      'insert into log values (1)',
      'update item set v = 1.5',
      'delete from item',
    ]);
    const told = await taking;
    expect(told).toMatchObject([
      { table: 'item', old: null, new: { id: 1, v: new Uint8Array([1]) } },
      { table: 'item', old: { id: 1, v: new Uint8Array([1]) }, new: { id: 1, v: 1.5 } },
    ]);
    await database.execute("insert into item values (9007199254740993, 'text')");
    const rest = await take(follower, { rows: ['item'], after: told[1].index }, 2);
    expect(rest).toMatchObject([
      { old: { id: 1, v: 1.5 }, new: null },
      { old: null, new: { id: 9007199254740993n, v: 'text' } },
    ]);
    expect(rest[1].index).toBeGreaterThan(rest[0].index);
  }));

test('with after: 0 all existing rows come first, and the last one has the index to resume from', () =>
  story(192, async (world) => {
    const database = world.client('a').database('app');
    await database.batch(['create table item (id)', 'insert into item values (1), (2)']);
    const told = await take(database, { rows: ['ITEM'], after: 0 }, 2);
    expect(told.map(({ index, new: row }) => [index > 0, row])).toEqual([
      [false, { id: 1 }],
      [true, { id: 2 }],
    ]);
    expect(told[0].table).toBe('item');
    await database.execute('delete from item where id = 1');
    const [next] = await take(database, { rows: ['item'], after: told[1].index }, 1);
    expect(next).toMatchObject({ old: { id: 1 }, new: null });
  }));

test('a listener reads the existing rows with one reader connection, so many cannot block each other', async () => {
  const { readerConnections } = THRESHOLDS;
  readerConnections.value = 1;
  onTestFinished(() => {
    readerConnections.value = readerConnections.usual;
  });
  await story(192, async (world) => {
    const database = world.client('a').database('app');
    await database.batch([
      'create table item (body)',
      'insert into item with n (i) as (select 1 union all select i + 1 from n limit 12) select zeroblob(40000) from n',
    ]);
    expect(await take(database, { rows: ['item'], after: 0 }, 12)).toHaveLength(12);
  });
});

test('a listener that returns too late is told so, and its table must exist', () =>
  story(193, async (world) => {
    const database = world.client('a').database('app');
    await database.execute('create table item (id)');
    await expect(take(database, { rows: ['item'], after: 5 }, 1)).rejects.toMatchObject({
      code: 'CHANGES_LOST',
      message: expect.stringContaining('after: 0'),
    });
    await expect(take(database, { rows: ['itme'] }, 1)).rejects.toMatchObject({
      code: 'NO_SUCH_TABLE',
    });
    expect(() => database.changes({ rows: [] })).toThrow('rows must name at least one table');
    expect(() => database.changes({ rows: ['item'], after: -1 })).toThrow(
      /^the option after must be .*, not -1$/,
    );
  }));

test('a copy built from row changes stays equal to its table through killed leaders, migrations and restarts of the listener', () =>
  story(194, async (world) => {
    const writer = world.client('writer').database('app');
    const listener = world.client('listener').database('app');
    await writer.execute('create table item (id integer primary key, name unique, n)');
    const random = world.stream('writes');
    const index = new Map<unknown, unknown>();
    let after = 0;
    let isOver = false;
    const follow = async (): Promise<void> => {
      // Each round is another run of the instance, which goes on where the last one ended.
      while (!isOver) {
        let left = 1 + (random.uint32() % 20);
        for await (const change of listener.changes({ rows: ['item'], after })) {
          if (change.old !== null) index.delete(change.old.id);
          if (change.new !== null) index.set(change.new.id, change.new);
          after = change.index;
          if (isOver || (after > 0 && --left <= 0)) break;
        }
      }
    };
    const following = follow();
    const changes = [
      'alter table item add column extra default 5',
      'alter table item drop column n',
      'create index byname on item (name)',
    ];
    for (let i = 0; i < 150; i++) {
      const [id, name] = [random.uint32() % 20, random.uint32() % 30];
      const sql = [
        'insert or replace into item (id, name) values (?, ?)',
        'delete from item where id = ? or name = ?',
      ];
      await writer.execute(sql[random.uint32() % 3 === 0 ? 1 : 0], [id, name], {
        key: `write ${i}`,
      });
      if (i % 50 === 20) {
        const { leader } = world.fleet;
        leader?.stop(false);
        world.scheduler.after(500, () => void leader?.start('resume'));
      }
      if (i % 50 === 40) await writer.execute(changes[Math.floor(i / 50)]);
    }
    await writer.execute("insert into item (id, name) values (99, 'last')");
    await world.sleep(2000);
    isOver = true;
    await writer.execute('delete from item where id = 99');
    await following;
    const rows = await writer.query<{ id: number; name: number }>('select id, name from item');
    const named = [...index.values()].map((row) => row as { id: number; name: number });
    expect(new Map(named.map(({ id, name }) => [id, name]))).toEqual(
      new Map(rows.map(({ id, name }) => [id, name])),
    );
  }));

const COPY =
  'create table other (id integer primary key, v not null); insert into other select * from item';
const REPLACE = 'drop table item; alter table other rename to item';
const LAST = "insert into item values (99, 'z')";

test.each([
  ['a rebuild with the same rows', `${COPY}; ${REPLACE}; ${LAST}`, [-2, 99]],
  ['a rebuild with fewer rows', `${COPY} where id > 1; ${REPLACE}; ${LAST}`, [-2, 'CHANGES_LOST']],
  [
    'a rebuild that first renames the table',
    `alter table item rename to old; create table item (id, v); insert into item select * from old; drop table old; ${LAST}`,
    ['CHANGES_LOST'],
  ],
  ['a drop', 'drop table item', [-2, 'CHANGES_LOST']],
  [
    'two renames',
    "alter table item rename to a; alter table a rename to b; insert into b values (99, 'z')",
    [-2, 99],
  ],
  [
    'renames that end with the first name',
    `alter table item rename to a; alter table a rename to b; alter table b rename to item; ${LAST}`,
    [-2, 99],
  ],
  ['a rename and a drop', 'alter table item rename to a; drop table a', [-2, 'CHANGES_LOST']],
  ['the end of the log', 'drop table __quorate_row', ['CHANGES_LOST']],
])('a connected listener goes on or is told after %s', (_, change, expected) =>
  story(195, async (world) => {
    const database = world.client('a').database('app');
    await database.executeMultiple(
      "create table item (id integer primary key, v); insert into item values (1, 'a'), (2, 'b'), (3, 'c')",
    );
    const ids = idsAfter(database, 'item', await start(database, 'item'));
    await world.sleep(1000);
    await database.executeMultiple(`begin; delete from item where id = 2; ${change}; commit`);
    expect(await ids).toEqual(expected);
  }),
);

test('a connected listener follows a renamed table under its old name, until another table takes that', () =>
  story(199, async (world) => {
    const database = world.client('a').database('app');
    await database.executeMultiple('create table Item (id); insert into item values (1)');
    const changes = database.changes({ rows: ['item'], after: await start(database, 'item') });
    await world.sleep(1000);
    for (const [from, to] of [
      ['item', 'thing'],
      ['thing', 'Item'],
      ['item', 'archive'],
    ]) {
      await database.batch([`alter table ${from} rename to ${to}`, `update ${to} set id = 2`]);
      expect((await changes.next()).value).toMatchObject({ table: 'Item', new: { id: 2 } });
    }
    await database.execute('create table item (id)');
    await expect(changes.next()).rejects.toMatchObject({ code: 'CHANGES_LOST' });
  }));

test('the unread changes of a renamed table are reported under its new name', () =>
  story(196, async (world) => {
    const database = world.client('a').database('app');
    await database.executeMultiple('create table item (id); insert into item values (1)');
    const after = await start(database, 'item');
    await database.executeMultiple(
      'delete from item; alter table item rename to thing; insert into thing values (99)',
    );
    expect(await idsAfter(database, 'thing', after)).toEqual([-1, 99]);
  }));

test('a change that leaves the pages of its table as they were is reported at once', () =>
  story(197, async (world) => {
    const database = world.client('a').database('app');
    await database.executeMultiple('create table item (id); insert into item values (99)');
    const ids = idsAfter(database, 'item', await start(database, 'item'));
    await world.sleep(1000);
    await database.execute('update item set id = id');
    expect(await ids).toEqual([99]);
  }));

test.each([
  [{ tables: 'item' }, "tables: expected an array of table names, such as ['item']"],
  [{ tables: [1] }, 'tables: expected an array'],
  [{ rows: 'item' }, 'rows: expected an array'],
  [{ rows: [null] }, 'rows: expected an array'],
  [{ signal: 5 }, 'AbortSignal'],
  ['item', 'changes() takes an object'],
  [['item'], 'changes() takes an object'],
  [null, 'changes() takes an object'],
])('changes(%j) is refused', (options, message) =>
  story(198, async (world) => {
    const database = world.client('a').database('app');
    const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) };
    expect(() => Reflect.apply(database.changes, database, [options])).toThrow(
      expect.objectContaining(refusal),
    );
  }),
);
