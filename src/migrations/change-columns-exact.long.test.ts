import { describe, expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import { changeColumns } from './change-columns.ts';
import { defineMigrations, type MigrationsOptions } from './define.ts';
import { planMigrations } from './inspect/plan.ts';
import { type Step, sqlMigration } from './steps.ts';

const ITEM = `create table item (id integer primary key, price real, note text);
  insert into item (price) values (19.99), (0.07)`;
const SETS = 'set cents = round(price * 100), price = cents / 100.0';
const CENTS = `item.price to cents integer ${SETS}`;
const SCHEMA = `select name, sql from sqlite_schema where tbl_name not glob '__quorate_*' order by name`;

/** Starts an instance of the release that has the migration `first` and the later ones. */
function start(
  world: World,
  first: string,
  later: readonly Step[] = [],
  more: Partial<MigrationsOptions> = {},
): Copy {
  const entries = [sqlMigration('0001', first), ...later];
  return new Copy(world, `with-${entries.length}`, defineMigrations({ entries, ...more }));
}

async function serving(...args: Parameters<typeof start>): Promise<Copy> {
  const copy = start(...args);
  await copy.schema.ready();
  return copy;
}

async function rows({ database }: Copy, sql: string): Promise<unknown[][]> {
  return (await database.execute(sql)).rows.map((row) => Array.from(row));
}

function expand(name: string, sql: string): Step {
  return sqlMigration(name, sql, { kind: 'expand' });
}

/** Returns the steps of a change whose fill pauses for a second after each row. */
function slowly(line: string): readonly Step[] {
  return changeColumns('0002', line).map((step) =>
    step.step === 'batch' ? { ...step, rows: 1, pauseMs: 1000 } : step,
  );
}

const MEMBER = `create table team (id integer primary key); insert into team values (1), (2);
  create table member (id integer primary key, team text not null references team on delete cascade on update cascade);
  insert into member values (1, '1'), (2, '2')`;
const TEAM_SETS = 'set team_id = cast(team as integer), team = cast(team_id as text)';

/** The schema, the line, and what the refusal says. */
const REFUSALS: Readonly<Record<string, readonly [string, string, string]>> = {
  'fractions in an integer column': [
    ITEM,
    'item.price to cents integer set cents = price * 100, price = cents / 100.0',
    'price = 19.99 becomes cents = 1998.9999999999998, but cents must be of type integer',
  ],
  'a value that a merge loses': [
    "create table user (first text, last text); insert into user values ('Ada', 'L'), ('Cher', null)",
    `user.first, last to name text set name = first || ' ' || last,
      first = substr(name, 1, instr(name, ' ') - 1), last = substr(name, instr(name, ' ') + 1)`,
    "rowid 2, first = 'Cher', last = NULL becomes name = NULL, which converts back to first = NULL",
  ],
  'a loss that only the collation hides': [
    "create table user (mail text collate nocase); insert into user values ('Ada')",
    'user.mail to lowered text set lowered = lower(mail), mail = lowered',
    "which converts back to mail = 'ada'",
  ],
  'NULL in a new NOT NULL column': [
    `${ITEM}, (null)`,
    `item.price to cents integer not null ${SETS}`,
    'but cents is NOT NULL',
  ],
  'a foreign key': [
    MEMBER,
    `member.team to team_id integer references team ${TEAM_SETS}`,
    'add "references team (id) on delete cascade on update cascade" to the definition of team_id',
  ],
  'a default': [
    ITEM.replace('real', 'real default 5'),
    CENTS,
    'to keep the old default, add "default 500.0"',
  ],
  'a default that is not constant': [
    'create table event (at text default current_timestamp)',
    "event.at to second integer default (unixepoch()) set second = unixepoch(at), at = datetime(second, 'unixepoch')",
    'Cannot add a column with non-constant default',
  ],
  'a CHECK': [
    ITEM.replace('real', 'real check (price > 0)'),
    CENTS,
    'the CHECK constraint of price',
  ],
  'a CHECK on two columns': [
    ITEM.replace('note text', 'note text, check (price > 0 or note is not null)'),
    CENTS,
    '"check (price > 0 or note is not null)" in the definition of item uses price',
  ],
  'a CHECK that refuses the NULL of the other release': [
    ITEM,
    `item.price to cents integer check (typeof(cents) = 'integer') ${SETS}`,
    'does not work while one release omits the column',
  ],
  'an index': [
    `${ITEM}; create unique index by_price on item (price)`,
    `item.price to cents integer indexed ${SETS}`,
    'the index by_price would be lost: add "unique"',
  ],
  'a unique index with another column': [
    `${ITEM}; create unique index pair on item (note, price)`,
    CENTS,
    'the unique index pair combines price with',
  ],
  'a view': [
    `${ITEM}; create view cheap as select id from item where price < 1`,
    CENTS,
    'the view cheap uses price, which would be dropped',
  ],
  'a trigger of another table': [
    `${ITEM}; create table sale (id); create trigger sold after insert on sale begin update item set price = 0; end`,
    CENTS,
    'the trigger sold uses price, which would be dropped',
  ],
  'a foreign key of another table': [
    `${ITEM}; create unique index by_price on item (price); create table offer (at references item (price))`,
    `item.price to cents integer unique ${SETS}`,
    'the table offer refers to price',
  ],
  'a full-text index with external content': [
    `${ITEM}; create virtual table search using fts5 (price, content=item)`,
    CENTS,
    'the table search refers to price',
  ],
  'an expression that reads its own side': [
    ITEM,
    'item.price to cents integer set cents = round(price), price = price',
    'the expression for price must not read price',
  ],
  'a typo': [ITEM, CENTS.replace('round(price', 'round("prize"'), 'no such column: "prize"'],
  'a constant for a unique column': [
    'create table user (email text unique); insert into user values (null)',
    "user.email to email text not null set email = ''",
    'could no longer write NULL to more than one row',
  ],
};

test('a change that would not be exact is refused with the reason, and nothing is changed', async () => {
  await story(61, async (world) => {
    for (const [i, [what, [first, line, reason]]] of Object.entries(REFUSALS).entries()) {
      const entries = [sqlMigration('0001', first), ...changeColumns('0002', line)];
      const open = (id: string, count: number): Copy => {
        const migrations = defineMigrations({ entries: entries.slice(0, count) });
        return new Copy(world, `${id}-${i}`, migrations, {}, 'client', `refused-${i}`);
      };
      const old = open('old', 1);
      await old.schema.ready();
      const before = await rows(old, SCHEMA);
      const fresh = open('new', entries.length);
      await expect(fresh.schema.ready(), what).rejects.toThrow(reason);
      expect(await rows(old, SCHEMA), what).toEqual(before);
      await Promise.all([old.database.close(), fresh.database.close()]);
    }
  });
});

test('the dry run and the status name the reason, and the change is made once the rows are corrected', async () => {
  await story(62, async (world) => {
    const first = `${ITEM}, (1.005)`;
    const old = await serving(world, first);
    const steps = changeColumns('0002', CENTS);
    const migrations = defineMigrations({ entries: [sqlMigration('0001', first), ...steps] });
    const [plan] = await planMigrations(old.database, [migrations], { dryRun: true });
    expect(plan.ok).toBe(false);
    expect(JSON.stringify(plan.rehearsal)).toContain('price = 1.005 becomes cents = 100');

    const fresh = start(world, first, steps);
    await expect(fresh.schema.ready()).rejects.toMatchObject({ code: 'PRECHECK_FAILED' });
    expect(JSON.stringify(await fresh.schema.status())).toContain('price = 1.005');
    await old.database.execute('update item set price = round(price, 2)');
    await fresh.schema.repair('0002');
    await fresh.schema.ready();
    expect(await rows(fresh, 'select cents from item')).toEqual([[1999], [7], [100]]);
  });
});

test('a full definition carries the foreign key over, which acts for both releases meanwhile', async () => {
  await story(63, async (world) => {
    const old = await serving(world, MEMBER);
    const key = 'references team (id) on delete cascade on update cascade';
    const line = `member.team to team_id integer not null ${key} check (team_id >= 1) ${TEAM_SETS}`;
    const fresh = await serving(world, MEMBER, changeColumns('0002', line));
    await old.database.execute('update team set id = 7 where id = 1');
    expect(await rows(old, 'select team, team_id from member')).toEqual([
      ['7', 7],
      ['2', 2],
    ]);
    await old.database.close();
    await fresh.schema.wait();
    await fresh.database.execute('delete from team where id = 2');
    expect(await rows(fresh, 'select * from member')).toEqual([[1, 7]]);
  });
});

test("the old release's deletes do not delay a foreign key that succeeds one which refuses them too", async () => {
  await story(72, async (world) => {
    const first = MEMBER.replace(' on delete cascade on update cascade', '');
    const old = await serving(world, first);
    await old.database.execute('delete from team where id = 3');
    await world.sleep(12_000);
    const line = `member.team to team_id integer not null references team ${TEAM_SETS}`;
    const fresh = await serving(world, first, changeColumns('0002', line));
    expect(await rows(fresh, 'select team_id from member')).toEqual([[1], [2]]);
  });
});

test('the old column is dropped only after an earlier contract has dropped its view', async () => {
  await story(73, async (world) => {
    const first = `${ITEM}; create view cheap as select id from item where price < 1`;
    const contract = sqlMigration('0002', 'drop view cheap', { kind: 'contract', soakMs: 20_000 });
    const fresh = await serving(world, first, [contract, ...changeColumns('0003', CENTS)]);
    await fresh.schema.wait();
    expect(fresh.count('failed')).toBe(0);
    expect((await rows(fresh, SCHEMA)).map(([name]) => name)).toEqual(['item']);
  });
});

test('a column may have the name of a function that the expressions call', async () => {
  await story(64, async (world) => {
    const first = "create table event (date text); insert into event values ('1970-01-02')";
    const old = await serving(world, first);
    const line = "event.date to at integer set at = unixepoch(date), date = date(at, 'unixepoch')";
    const fresh = await serving(world, first, changeColumns('0002', line));
    await fresh.database.execute('insert into event (at) values (0)');
    expect(await rows(old, 'select date, at from event')).toEqual([
      ['1970-01-02', 86400],
      ['1970-01-01', 0],
    ]);
  });
});

test('a write that the other column refuses leaves no row half written, whatever its conflict clause', async () => {
  await story(65, async (world) => {
    const old = await serving(world, ITEM);
    const line = `item.price to cents integer check (cents < 10000) ${SETS}`;
    await serving(world, ITEM, changeColumns('0002', line));
    for (const clause of ['ignore', 'fail', 'replace']) {
      const write = old.database.execute(`update or ${clause} item set price = 500`);
      await expect(write).rejects.toThrow('CHECK constraint failed');
    }
    await old.database.execute('update item set price = 1 where id = 2');
    expect(await rows(old, 'select price, cents from item')).toEqual([
      [19.99, 1999],
      [1, 100],
    ]);
  });
});

test("an application's view with the name of a change does not stop its requests", async () => {
  await story(70, async (world) => {
    const old = await serving(world, ITEM);
    await old.database.execute("create view _quorate_change_mine as select '{' as other");
    expect(await rows(old, 'select * from _quorate_change_mine')).toEqual([['{']]);
  });
});

describe('a client that writes back what SELECT * has given it', () => {
  const SAVES = [
    'update item set price = ?1, cents = ?2 where id = 1',
    'replace into item (id, price, cents) values (1, ?1, ?2)',
    'insert into item (id, price, cents) values (1, ?1, ?2) on conflict do update set price = excluded.price, cents = excluded.cents',
  ];
  const FIRST_ROW = 'select price, cents from item where id = 1';

  test('has the columns of its own release stored, and is refused if that is unknown (MI14)', async () => {
    await story(67, async (world) => {
      const old = await serving(world, ITEM);
      const fresh = await serving(world, ITEM, changeColumns('0002', CENTS));
      const tool = undeclared(world);
      for (const save of SAVES) {
        // Each saves the same object twice, so that the other side is outdated while its own does not change.
        for (const price of [2, 2, 3, null]) {
          await old.database.execute(save, [price, 1999]);
          expect(await rows(fresh, FIRST_ROW)).toEqual([[price, price && price * 100]]);
        }
        for (const cents of [500, 500, 600]) {
          await fresh.database.transaction(async (tx) => tx.execute(save, [19.99, cents]));
          expect(await rows(old, FIRST_ROW)).toEqual([[cents / 100, cents]]);
        }
        for (const both of [
          [7, 600],
          [6, 700],
          [7, 800],
        ]) {
          await expect(tool.execute(save, both)).rejects.toThrow('both written and disagree');
        }
        await tool.execute(save, [7, 700]);
      }
      await tool.execute('update item set price = 8 where id = 1');
      await tool.execute('insert into item (cents) values (5)');
      expect(await rows(old, 'select price, cents from item')).toEqual([
        [8, 800],
        [0.07, 7],
        [0.05, 5],
      ]);
    });
  });

  test('keeps working during the fill, and with a row that it read before the fill', async () => {
    await story(68, async (world) => {
      const first = `${ITEM}, (1), (2), (3), (4)`;
      const old = await serving(world, first);
      const fresh = start(world, first, slowly(`item.price to cents integer not null ${SETS}`));
      await until(world, 'the first batch', () => fresh.count('batch') > 0);
      for (const [i, save] of SAVES.entries()) {
        for (const cents of [1999, null]) await old.database.execute(save, [i, cents]);
      }
      await fresh.schema.ready();
      expect(await rows(fresh, FIRST_ROW)).toEqual([[2, 200]]);
      for (const [i, save] of SAVES.entries()) {
        await old.database.execute(save, [i + 5, null]);
        expect(await rows(fresh, FIRST_ROW)).toEqual([[i + 5, i * 100 + 500]]);
      }
    });
  });

  test('does not replace another row that has the outdated unique value', async () => {
    await story(69, async (world) => {
      const old = await serving(world, ITEM);
      await serving(
        world,
        ITEM,
        changeColumns('0002', `item.price to cents integer unique ${SETS}`),
      );
      for (const save of [SAVES[0].replace('update', 'update or replace'), SAVES[1]]) {
        await expect(old.database.execute(save, [2, 7])).rejects.toThrow('outdated value');
        await old.database.execute(save, [3, 1999]);
      }
      expect(await rows(old, 'select cents from item order by id')).toEqual([[300], [7]]);
    });
  });
});

describe('rows that the old release writes after the dry run', () => {
  test('can stop the fill, which then leaves the old release as it was', async () => {
    await story(66, async (world) => {
      const first = `create table doc (id integer primary key, body text not null);
        insert into doc (body) values ('1'), ('2'), ('3')`;
      const old = await serving(world, first);
      const line =
        'doc.body to tree blob not null unique set tree = jsonb(body), body = json(tree)';
      const fresh = start(world, first, slowly(line));
      await until(world, 'the first batch', () => fresh.count('batch') > 0);
      await old.database.execute("update doc set body = '{' where id = 1");
      await expect(fresh.schema.ready()).rejects.toThrow('malformed JSON');

      await old.database.execute("insert into doc (body) values ('{'), ('2'), ('2')");
      const withNull = old.database.execute('insert into doc (body) values (null)');
      await expect(withNull).rejects.toThrow('NOT NULL constraint failed: doc.body');
      const early = old.database.execute("update doc set tree = x'00'");
      await expect(early).rejects.toThrow('cannot be written until 0002.fill is complete');

      await old.database.execute('update doc set body = id * 10');
      await fresh.schema.repair('0002.fill');
      await fresh.schema.ready();
      const trees = await rows(fresh, 'select json(tree) from doc order by id');
      expect(trees.flat()).toEqual(['10', '20', '30', '40', '50', '60']);
    });
  });

  test('keep the old column from being dropped while that would lose a value', async () => {
    await story(67, async (world) => {
      const old = await serving(world, ITEM);
      const fresh = await serving(world, ITEM, changeColumns('0002', CENTS));
      await old.database.execute('insert into item (price) values (1.005)');
      await old.database.close();
      await expect(fresh.schema.wait()).rejects.toThrow(/^0002.drop .* price = 1.005 becomes/);
      await fresh.database.execute('update item set price = cents / 100.0');
      await fresh.schema.repair('0002.drop');
      await fresh.schema.wait();
      expect(await rows(fresh, 'select * from item where id = 3')).toEqual([[3, null, 100]]);
    });
  });
});

describe('while a change is open', () => {
  const LOGGED = `${ITEM}; create table log (what)`;
  const logging = (name: string, when = ''): string =>
    `CREATE TRIGGER ${name} after update on item ${when} begin insert into log values ('${name}'); end`;

  test('triggers of later migrations and repeatable ones fire once, and get their SQL back', async () => {
    await story(68, async (world) => {
      const old = await serving(world, LOGGED);
      const later = logging('later', 'for each row when 0 or new.id > 0 -- all\n');
      const repeatable = [`drop trigger if exists again; ${logging('again')}`];
      const steps = [...changeColumns('0002', CENTS), expand('0003', later)];
      const fresh = await serving(world, LOGGED, steps, { repeatable });
      await old.database.execute('update item set price = 3 where id = 1');
      expect(await rows(old, 'select what from log order by 1')).toEqual([['again'], ['later']]);
      await old.database.close();
      await fresh.schema.wait();
      const triggers = await rows(fresh, "select sql from sqlite_schema where type = 'trigger'");
      expect(triggers.flat().sort()).toEqual([logging('again'), later]);
    });
  });

  test('another column of the table can be changed, and each change ends on its own', async () => {
    await story(69, async (world) => {
      const first = `${LOGGED}; ${logging('own')}`;
      const cents = changeColumns('0002', CENTS);
      const note = changeColumns('0003', "item.note to note text not null set note = '-'");
      const old = await serving(world, first);
      const next = await serving(world, first, cents);
      const last = await serving(world, first, [...cents, ...note]);
      await old.database.execute('update item set price = 3, note = null where id = 1');
      await old.database.close();
      await next.schema.wait();
      await next.database.execute('update item set cents = 4, note = null where id = 2');
      await next.database.close();
      await last.schema.wait();
      expect(await rows(last, 'select * from item')).toEqual([
        [1, '-', 300],
        [2, '-', 4],
      ]);
      expect(await rows(last, 'select count(*) from log')).toEqual([[2]]);
    });
  });

  test.each([
    [
      [expand('0003', 'create trigger t after insert on item begin select new.cents; end')],
      /0003 cannot be applied while 0002 is changing columns of item: the trigger t uses cents/,
    ],
    [
      changeColumns(
        '0003',
        'item.cents to mills integer set mills = cents * 10, cents = mills / 10',
      ),
      /the earlier column change 0002 is not complete/,
    ],
  ])('a migration that would make it inexact is refused (%#)', async (later, reason) => {
    await story(70, async (world) => {
      await serving(world, ITEM);
      const fresh = start(world, ITEM, [...changeColumns('0002', CENTS), ...later]);
      await expect(fresh.schema.ready()).rejects.toThrow(reason);
    });
  });
});

test('a change that an earlier version began is finished with the SQL of that version', async () => {
  await story(71, async (world) => {
    const steps = changeColumns('0002', CENTS);
    const old = await serving(world, ITEM);
    // That version sends the first step without its line.
    const withoutLine = { ...steps[0], change: undefined };
    const begun = await serving(world, ITEM, [withoutLine]);
    const fresh = await serving(world, ITEM, steps);
    await old.database.execute('insert into item (price) values (2)');
    await Promise.all([old.database.close(), begun.database.close()]);
    await fresh.schema.wait();
    expect(await rows(fresh, 'select cents from item')).toEqual([[1999], [7], [200]]);
    expect((await rows(fresh, SCHEMA)).map(([name]) => name)).toEqual(['item']);
  });
});
