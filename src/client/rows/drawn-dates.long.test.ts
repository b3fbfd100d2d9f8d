// Whichever default gives a table the time, a statement with a Date is refused or compares as the times do (E17).
import { afterAll, describe, expect, test } from 'vitest';
import { connect, type Database, defineMigrations, sqlMigration } from '../../../dist/index.js';
import { operate } from '../../../dist/migrations/index.js';
import { startTestNode } from '../../../test/support/adapters/test-node.ts';
import { seedsOr } from '../../../test/support/seeds.ts';
import { messageOf, must, SeededRandom } from '../../common/base/index.ts';

const node = await startTestNode();
afterAll(() => node.close());

const [SECOND, HOUR, DAY] = [1000, 3_600_000, 86_400_000];
const ISO = "strftime('%Y-%m-%dT%H:%M:%fZ', 'now')";

/** The type and the default of a column, and the milliseconds that it can tell apart. */
const DEFAULTS: readonly (readonly [type: string, expression: string, stepMs: number])[] = [
  ['datetime', 'current_timestamp', SECOND],
  ['text', "datetime('now')", SECOND],
  ['text', "datetime('now', 'localtime')", SECOND],
  ['text', "datetime('now', 'subsec')", 1],
  ['text', "strftime('%Y-%m-%d %H:%M:%f', 'now')", 1],
  ['date', 'current_date', DAY],
  ['integer', "unixepoch('now')", SECOND],
  ['integer', "strftime('%s', 'now')", SECOND],
  ['', "strftime('%s', 'now')", SECOND],
  ['integer', "cast(strftime('%s', 'now') as int)", SECOND],
  ['real', "unixepoch('now', 'subsec')", 1],
  ['integer', "unixepoch('now', 'subsec') * 1000", 1],
  ['integer', "cast(unixepoch('now', 'subsecond') * 1000 as integer)", 1],
  ['integer', "cast(round((julianday('now') - 2440587.5) * 86400000) as integer)", 1],
  ['real', "julianday('now')", 1],
  ['text', ISO, 1],
];

const OPERATORS: Readonly<Record<string, (stored: number, given: number) => boolean>> = {
  '<': (stored, given) => stored < given,
  '<=': (stored, given) => stored <= given,
  '=': (stored, given) => stored === given,
  '>=': (stored, given) => stored >= given,
  '>': (stored, given) => stored > given,
};

/** Each gives the ids of the rows whose column `COL` stands in the relation `OP` to the Date. */
const STATEMENTS = [
  'select id from item where COL OP ?',
  'select * from item where id > 0 and (COL OP ?) order by created desc, starts',
  'select id, created, starts from "ITEM" i where i."COL" OP ?1',
  'select id from item where case when id < 0 then null else COL end OP :date',
  'select id from item where coalesce(null, COL) OP ?',
  'select id from item where COL_copy OP ?',
  'select id, max(created) from item group by id having max(COL) OP ?',
  'select id from (select id, COL OP ? as found, created from item) where found',
  'select * from whole where COL OP ?',
  'select * from aliased where the_COL OP ?',
  'select * from listed where the_COL OP ? order by the_created',
  'with c as (select * from whole) select * from c where COL OP ?',
  'with c (id, at, other) as (select id, COL, created from item) select * from c where at OP ?',
  'with b as (select * from a), a as (select id, COL at from item) select id from b where at OP ?',
  'with c as (select ? as cutoff) select item.* from item, c where COL OP cutoff',
  'with c as (values (?)) select * from item where COL OP (select * from c)',
  `with recursive c (id, at) as (select 0, null union all select item.id, COL from c join item on item.id = c.id + 1)
    select id from c where at OP ?`,
  'select item.* from other join item using (id) where item.COL OP ?',
  'select item.id from other left join item on item.id = other.id and item.COL OP ? where item.id',
  'select id from other where (select COL from item where item.id = other.id) OP ?',
  'select id from other where exists (select * from item where id = other.id and COL OP ?)',
  'select id from other where id in (select id from item where COL OP ? order by created)',
  'select 0 as id, created from item where 0 union select id, created from item where COL OP ?',
  'update item set note = 1 where COL OP ? returning *',
  'delete from item where COL OP ? returning id, created',
];

const VIEWS = `
  create view whole as select * from item;
  create view aliased as select id, starts as the_starts, created the_created from whole;
  create view listed (id, the_starts, the_created) as select id, starts, created from item`;

function pick<T>(random: SeededRandom, choices: readonly T[]): T {
  return choices[random.uint32() % choices.length];
}

/** Runs a statement without keeping its changes, and returns the ids of its rows. */
async function idsOf(db: Database, sql: string, date: Date, dates?: 'iso'): Promise<number[]> {
  const transaction = await db.transaction('write');
  try {
    const rows = await transaction.query(sql, [date], { dates });
    return rows.map(({ id }) => Number(id)).toSorted();
  } finally {
    await transaction.rollback();
  }
}

/** Returns times around one midnight, at which strings of different formats compare wrongly. */
function drawTimes(random: SeededRandom, stepMs: number): number[] {
  const midnight = Date.UTC(2027, 2, 1);
  return [1, 2, 3, 4, 5].map(() => {
    const time =
      midnight + pick(random, [-30, -3, 0, 5, 9, 30]) * HOUR + pick(random, [0, 250, 500]);
    return time - (time % stepMs);
  });
}

describe.each(seedsOr(1))('seed %i', (seed) => {
  test.each(DEFAULTS.map((each, at) => [...each, at] as const))(
    '%s default %s',
    async (type, expression, stepMs, number) => {
      const random = new SeededRandom(seed * 100 + number);
      const db = node.database(`defaults-${seed}-${number}`);
      const times = { starts: drawTimes(random, 1), created: drawTimes(random, stepMs) };
      await db.executeMultiple(`
        create table item (id integer primary key, starts text, created ${type} default (${expression}), note,
          starts_copy as (starts), created_copy ${type} as (created));
        create table other (id integer primary key, starts integer, created text); ${VIEWS}`);
      const stored = expression
        .replace('current_timestamp', "datetime('now')")
        .replace('current_date', "date('now')")
        .replace("'now'", '?3');
      for (const [at, created] of times.created.entries()) {
        const args = [at + 1, new Date(times.starts[at]), new Date(created)];
        const insert = `insert into item (id, starts, created) values (?1, ?2, ${stored})`;
        await db.execute(insert, args, { dates: 'iso' });
        await db.execute('insert into other (id) values (?)', [at + 1]);
      }
      const guardsTable = /current_timestamp|datetime/.test(expression);
      for (const template of STATEMENTS) {
        for (const column of ['starts', 'created'] as const) {
          const operator = pick(random, Object.keys(OPERATORS));
          const sql = template.replaceAll('COL', column).replace('OP', operator);
          const time = pick(random, [...times.starts, ...times[column]]);
          const given = column === 'starts' ? time : time - (time % stepMs);
          const expected = times[column].flatMap((each, at) =>
            OPERATORS[operator](each, given) ? at + 1 : [],
          );
          const date = new Date(time);
          const first = await idsOf(db, sql, date).catch(messageOf);
          const isOrdinary = expression === ISO || (column === 'starts' && !guardsTable);
          if (isOrdinary) expect(first, sql).toEqual(expected);
          else if (column === 'starts') {
            expect(first, sql).toContain("set dates: 'iso'");
            expect(await idsOf(db, sql, date, 'iso'), sql).toEqual(expected);
          } else {
            const advice = /with item\.created .*, write (.+) in place/.exec(String(first));
            const converted = sql.replace(/\?1?|:date/, must(advice, `${sql}: ${first}`)[1]);
            expect(await idsOf(db, converted, date), converted).toEqual(expected);
          }
        }
      }
    },
  );
});

const FIRST = sqlMigration(
  '0001_item',
  `create table item (id integer primary key, starts text); create table other (id integer primary key, at);
  insert into item values (1, '2027-03-01T09:00:00.000Z'), (2, '2027-03-01T11:00:00.000Z')`,
);
const OLDER_STATEMENTS = [
  'select id from item where starts > ?',
  'with c as (select id, starts from item) select id from c where starts > ?',
  'update item set starts = starts where starts > ? returning id',
  'insert into item (starts) values (?) returning id - 1 as id',
];
const TEN = new Date('2027-03-01T10:00:00Z');

/** Each gives the statements of the first release a column with this definition. */
const MIGRATIONS: Readonly<Record<string, (column: string) => string>> = {
  rebuild: (column) => `
    create table new_item (id integer primary key, starts text, ${column});
    insert into new_item (id, starts) select id, starts from item;
    drop table item;
    alter table new_item rename to item`,
  trigger: (column) => `
    create table audit (item, ${column});
    create trigger on_update after update on item begin insert into audit (item) values (new.id); end;
    create trigger on_insert after insert on item begin insert into audit (item) values (new.id); end`,
};

describe.each(seedsOr(1))('migrations of seed %i', (seed) => {
  const random = new SeededRandom(seed);
  const cases = Object.keys(MIGRATIONS).flatMap((kind) =>
    [DEFAULTS[0], pick(random, DEFAULTS), pick(random, DEFAULTS)].map(
      ([type, expression], at) => [kind, `created ${type} default (${expression})`, at] as const,
    ),
  );

  test.each(cases)('a %s with %s leaves the older release working', async (kind, column, at) => {
    const database = `releases-${seed}-${kind}-${at}`;
    const deploy = async (...entries: (typeof FIRST)[]): Promise<Database> => {
      const schema = { migrations: defineMigrations({ entries }), release: `${entries.length}` };
      const db = connect({ servers: [node.address], database, schema });
      await db.schema?.ready();
      return db;
    };
    const serve = async (db: Database): Promise<void> => {
      for (const sql of OLDER_STATEMENTS) expect(await idsOf(db, sql, TEN), sql).toEqual([2]);
      expect(await db.query(OLDER_STATEMENTS[0], [TEN])).toHaveLength(1);
    };
    await using older = await deploy(FIRST);
    await serve(older);
    await using newer = await deploy(
      FIRST,
      sqlMigration('0002_time', MIGRATIONS[kind](column), { kind: 'expand' }),
    );
    await serve(older);
    if (/current_timestamp|datetime\(/.test(column))
      await expect(idsOf(newer, OLDER_STATEMENTS[2], TEN)).rejects.toThrow("dates: 'iso'");
    await older.close();
    await using rolledBack = await deploy(FIRST);
    await serve(rolledBack);
    // As by `quorate migrate release`, after which the older release's statements are no longer judged.
    await operate(newer, {
      namespace: 'app',
      action: 'finalize',
      value: '0002_time',
      by: 'test',
      reason: '',
    });
    await serve(rolledBack);
    const unsafe = 'select id from item where starts > ? and starts < current_timestamp';
    await expect(rolledBack.query(unsafe, [TEN])).rejects.toThrow("dates: 'iso'");
  });
});
