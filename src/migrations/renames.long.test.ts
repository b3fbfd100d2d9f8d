import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import { changeColumns } from './change-columns.ts';
import { defineMigrations, type Migrations, type MigrationsOptions } from './define.ts';
import { planMigrations } from './inspect/plan.ts';
import { type SqlStep, type Step, sqlMigration } from './steps.ts';

const PLAIN = { rows: 'plain' } as const;
const expand = (name: string, sql: string): SqlStep => sqlMigration(name, sql, { kind: 'expand' });
const USER = expand(
  '0001_user',
  `create table user (id integer primary key, full_name text not null, nick text);
   insert into user values (1, 'Ada', 'a')`,
);
const NAME = expand('0002_name', 'alter table user rename column full_name to name');
const list = (...entries: Step[]): Migrations => defineMigrations({ entries });

async function started(world: World, id: string, migrations: Migrations): Promise<Copy> {
  const copy = new Copy(world, id, migrations);
  await copy.schema.ready();
  return copy;
}

function users({ database }: Pick<Copy, 'database'>, table = 'user'): Promise<unknown> {
  return database.query(`select * from ${table} order by id`, [], PLAIN);
}

/** Starts a release that has to wait, and returns it with the reason. */
async function blocked(world: World, migrations: Migrations): Promise<[Copy, string]> {
  const copy = new Copy(world, 'waiting', migrations);
  await until(world, 'the wait', () => copy.count('blocked') > 0);
  const reasons = copy.events.flatMap((each) =>
    each.kind === 'blocked' ? each.error.message : [],
  );
  return [copy, reasons.join('\n')];
}

test('three releases keep their names, and the oldest can come back (MI13)', async () => {
  await story(51, async (world) => {
    const again = expand(
      '0003_person',
      `alter table user rename to person; alter table person rename name to title;
       alter table person add column age; create index by_title on person (title)`,
    );
    const one = await started(world, 'one', list(USER));
    await one.database.execute("insert into user (full_name) values ('Bob')");
    const two = await started(world, 'two', list(USER, NAME));
    await two.database.execute('delete from user where name = ?', ['Bob']);
    const three = await started(world, 'three', list(USER, NAME, again));
    expect(await users(one)).toEqual([{ id: 1, full_name: 'Ada', nick: 'a', age: null }]);
    expect(await users(two)).toEqual([{ id: 1, name: 'Ada', nick: 'a', age: null }]);
    expect(await users(three, 'person')).toEqual([{ id: 1, title: 'Ada', nick: 'a', age: null }]);
    const described = await one.database.prepare('select * from user').describe();
    expect(described.columns).toEqual(['id', 'full_name', 'nick', 'age']);
    await expect(one.database.execute('update user set full_name = null')).rejects.toThrow(
      'NOT NULL constraint failed: user.full_name',
    );
    await one.database.close();
    const back = await started(world, 'back', list(USER));
    expect(await back.database.first('select full_name from user', [], PLAIN)).toEqual({
      full_name: 'Ada',
    });
    expect((await three.schema.status())[0].floor).toBe(0);
  });
});

test('writes of two releases that arrive together each have their own names', async () => {
  await story(52, async (world) => {
    const one = await started(world, 'one', list(USER));
    const two = await started(world, 'two', list(USER, NAME));
    const tool = undeclared(world);
    const callers = [
      [one.database, 'full_name'],
      [two.database, 'name'],
      [tool, 'full_name'],
      [tool, 'name'],
    ] as const;
    const writes = Array.from({ length: 40 }, async (_, i) => {
      const [database, column] = callers[(i >> 1) % callers.length];
      const sql = `insert into user (${column}) values (?) returning ${column}`;
      expect(await database.query(sql, [`${i}`], PLAIN)).toEqual([{ [column]: `${i}` }]);
    });
    await Promise.all(writes);
    await one.database.execute("update user set full_name = 'Eve' where id = 1", [], { key: 'k' });
    expect(await two.database.first('select name from user', [], PLAIN)).toEqual({ name: 'Eve' });
  });
});

test('a caller that declares nothing has the old name only while an older release runs', async () => {
  await story(53, async (world) => {
    const one = await started(world, 'one', list(USER));
    await started(world, 'two', list(USER, NAME));
    const tool = undeclared(world);
    const read = (): Promise<unknown> => tool.query('select full_name from user', [], PLAIN);
    expect(await read()).toEqual([{ full_name: 'Ada' }]);
    expect(await users({ database: tool })).toEqual([
      { id: 1, full_name: 'Ada', nick: 'a', name: 'Ada' },
    ]);
    await one.database.close();
    await expect(read()).rejects.toThrow('no such column: full_name');
    await started(world, 'back', list(USER));
    expect(await read()).toEqual([{ full_name: 'Ada' }]);
  });
});

test('a running node that is no member stays registered while old names are served (MI9)', async () => {
  await story(63, async (world) => {
    await started(world, 'one', list(USER));
    const two = await started(world, 'two', list(USER, NAME));
    await new Copy(world, '99', list(USER, NAME), {}, 'node').schema.ready();
    const [{ participants }] = await two.schema.status();
    expect(participants.map(({ id }) => id)).toContain('99');
  });
});

test.each([
  [
    'create view v as select (select name from user) as r from (select 1 as name)',
    NAME.sql,
    /view v already uses the new name/,
  ],
  ["create virtual table f using fts5 (full_name, content='user')", NAME.sql, /virtual table f/],
  [
    'select 1',
    `${NAME.sql}; create virtual table f using fts5 (name, content='user')`,
    /virtual table f reads a renamed table or column/,
  ],
  [
    'select 1',
    'alter table user rename to p; alter table p rename nick to n; alter table p rename to q; alter table q rename full_name to nick',
    /the old name nick now belongs to another/,
  ],
])('after %s, the rename %s waits like a breaking migration', async (setup, rename, reason) => {
  await story(54, async (world) => {
    const first = expand('0001_user', `${USER.sql}; ${setup}`);
    const one = await started(world, 'one', list(first));
    const next = list(first, expand('0002_rename', rename));
    const [plan] = await planMigrations(undeclared(world), [next], { dryRun: true });
    expect(plan).toMatchObject({ verdict: 'waits', pending: [{ kind: 'breaking' }] });
    const [two, why] = await blocked(world, next);
    expect(why).toMatch(reason);
    expect(await users(one)).toEqual([{ id: 1, full_name: 'Ada', nick: 'a' }]);
    await one.database.close();
    await two.schema.ready();
    await expect(new Copy(world, 'back', list(first)).schema.ready()).rejects.toMatchObject({
      code: 'SCHEMA_TOO_NEW',
    });
  });
});

test('change feeds use the names of their listeners', async () => {
  await story(62, async (world) => {
    const moved = expand('0002_person', `${NAME.sql}; alter table user rename to person`);
    const one = await started(world, 'one', list(USER));
    const early = one.database.changes({ rows: ['user'], after: 0 });
    const tables = one.database.changes({ tables: ['user'] });
    const { index: after } = (await early.next()).value;
    await one.database.execute("update user set nick = 'before'");
    expect((await tables.next()).value.tables).toEqual(['user']);
    const two = await started(world, 'two', list(USER, moved));
    expect((await tables.next()).value.tables).toEqual(['user']);
    await one.database.execute("update user set nick = 'old'");
    expect((await tables.next()).value.tables).toEqual(['user']);
    await two.database.execute("update person set nick = 'new'");
    const feeds = [
      [early, 'user', { full_name: 'Ada' }],
      [one.database.changes({ rows: ['user'], after }), 'user', { full_name: 'Ada' }],
      [two.database.changes({ rows: ['person'], after }), 'person', { name: 'Ada' }],
      [
        undeclared(world).changes({ rows: ['user'], after }),
        'user',
        { full_name: 'Ada', name: 'Ada' },
      ],
    ] as const;
    for (const [feed, table, names] of feeds) {
      for (const nick of ['before', 'old', 'new']) {
        const { value } = await feed.next();
        expect([value.table, value.new]).toEqual([table, { id: 1, ...names, nick }]);
      }
      await feed.return?.();
    }
    const { value } = await one.database.changes({ rows: ['user'], after: 0 }).next();
    expect(value).toMatchObject({ table: 'user', new: { full_name: 'Ada' } });
    await tables.return?.();
  });
});

test('the plan of a plain rename does not wait for the older release', async () => {
  await story(55, async (world) => {
    const one = await started(world, 'one', list(USER));
    await users(one);
    await world.sleep(6000);
    const [plan] = await planMigrations(undeclared(world), [list(USER, NAME)], { dryRun: true });
    expect(plan).toMatchObject({
      verdict: 'fine',
      waits: [],
      findings: [],
      pending: [{ kind: 'expand' }],
    });
  });
});

test('a later migration that takes the old name waits only for the release that uses it', async () => {
  await story(56, async (world) => {
    const one = await started(world, 'one', list(USER));
    const two = await started(world, 'two', list(USER, NAME));
    const reuse = expand('0003_reuse', "alter table user add column full_name default 'new'");
    const [three, why] = await blocked(world, list(USER, NAME, reuse));
    expect(why).toMatch(/could no longer use the table and column names from before 0002_name/);
    await one.database.close();
    await three.schema.ready();
    expect(await users(two)).toEqual([{ id: 1, name: 'Ada', nick: 'a', full_name: 'new' }]);
    await expect(new Copy(world, 'back', list(USER)).schema.ready()).rejects.toMatchObject({
      code: 'SCHEMA_TOO_NEW',
    });
  });
});

test.each([
  ['table', 'rename to page', 'page (libsql_vector_idx(v))'],
  ['column', 'rename column v to w', 'doc (libsql_vector_idx(w))'],
])(
  'a vector index on a renamed %s waits for the release that lacks the name',
  async (_, rename, on) => {
    await story(56, async (world) => {
      const doc = expand('0001_doc', 'create table doc (v F32_BLOB(2))');
      const renamed = expand('0002_rename', `alter table doc ${rename}`);
      const index = expand('0003_index', `create index near on ${on}`);
      const one = await started(world, 'one', list(doc));
      const [two, why] = await blocked(world, list(doc, renamed, index));
      expect(why).toMatch(
        /before 0002_rename: the vector index near uses a renamed table or column/,
      );
      await one.database.close();
      await two.schema.ready();
    });
  },
);

test.each([
  ['table', 'rename to person', "full_name, content='person'"],
  ['column', 'rename column full_name to name', "name, content='user'"],
])(
  'a full-text index that reads a renamed %s waits for the release that lacks the name',
  async (_, rename, columns) => {
    await story(56, async (world) => {
      const renamed = expand('0002_rename', `alter table user ${rename}`);
      const index = expand('0003_index', `create virtual table search using fts5 (${columns})`);
      const one = await started(world, 'one', list(USER));
      const [two, why] = await blocked(world, list(USER, renamed, index));
      expect(why).toMatch(
        /before 0002_rename: the virtual table search reads a renamed table or column/,
      );
      await one.database.close();
      await two.schema.ready();
    });
  },
);

test('a vector index that uses no new name also checks the writes of the older release', async () => {
  await story(56, async (world) => {
    const doc = expand('0001_doc', 'create table doc (title, v F32_BLOB(2))');
    const renamed = expand('0002_rename', 'alter table doc rename column title to name');
    const index = expand('0003_index', 'create index near on doc (libsql_vector_idx(v))');
    const { database } = await started(world, 'one', list(doc));
    await started(world, 'two', list(doc, renamed, index));
    const insert = 'insert into doc (title, v) values (1, vector32(?))';
    await expect(database.execute(insert, ['[1]'])).rejects.toThrow('dimensions are different');
    await database.execute(insert, ['[1, 2]']);
    const search = "select id from vector_top_k('near', '[1, 2]', 5)";
    expect(await database.query(search, [], PLAIN)).toEqual([{ id: 1 }]);
  });
});

test('a later rename to the old name waits too, and feeds keep the two columns apart', async () => {
  await story(65, async (world) => {
    const one = await started(world, 'one', list(USER));
    const feed = one.database.changes({ rows: ['user'], after: 0 });
    const { index: after } = (await feed.next()).value;
    await feed.return?.();
    await one.database.execute("update user set nick = 'b'");
    const two = await started(world, 'two', list(USER, NAME));
    const reuse = expand('0003_reuse', 'alter table user rename nick to full_name');
    const [three, why] = await blocked(world, list(USER, NAME, reuse));
    expect(why).toMatch(/before 0002_name: the old name full_name now belongs to another/);
    await one.database.close();
    await three.schema.ready();
    await three.database.execute("update user set full_name = 'c'");
    for (const [{ database }, column] of [
      [two, 'nick'],
      [three, 'full_name'],
    ] as const) {
      const rows = database.changes({ rows: ['user'], after });
      // This row was logged under names that are no longer served, and keeps them.
      expect((await rows.next()).value.new).toEqual({ id: 1, full_name: 'Ada', nick: 'b' });
      expect((await rows.next()).value.new).toEqual({ id: 1, name: 'Ada', [column]: 'c' });
      await rows.return?.();
    }
  });
});

test('a rename that is undone waits for nobody', async () => {
  await story(66, async (world) => {
    const one = await started(world, 'one', list(USER));
    const two = await started(world, 'two', list(USER, NAME));
    const back = expand('0003_back', 'alter table user rename name to full_name');
    await started(world, 'three', list(USER, NAME, back));
    expect(await users(one)).toEqual([{ id: 1, full_name: 'Ada', nick: 'a' }]);
    expect(await users(two)).toEqual([{ id: 1, name: 'Ada', nick: 'a' }]);
  });
});

test('the statements of an older release are checked with its names', async () => {
  await story(57, async (world) => {
    const one = await started(world, 'one', list(USER));
    await one.database.execute("insert into user values (2, 'Bob', 'b')");
    await world.sleep(6000);
    const moved = expand('0002_person', 'alter table user rename to person');
    const age = expand('0003_age', 'alter table person add column age');
    const [, why] = await blocked(world, list(USER, moved, age));
    expect(why).toMatch(/0003_age cannot be applied yet.*table user has 4 columns/s);
  });
});

test('a rename waits for an earlier contract that uses the old name', async () => {
  await story(58, async (world) => {
    const one = await started(world, 'one', list(USER));
    const drop = sqlMigration('0002_drop', 'alter table user drop column nick', {
      kind: 'contract',
    });
    const moved = expand('0003_person', 'alter table user rename to person');
    const [two] = await blocked(world, list(USER, drop, moved));
    await world.sleep(3000);
    expect(await users(one)).toHaveLength(1);
    await one.database.close();
    await two.schema.wait();
    expect(await users(two, 'person')).toEqual([{ id: 1, full_name: 'Ada' }]);
  });
});

test('an older release does not put its repeatable SQL over a rename', async () => {
  await story(59, async (world) => {
    const withView = (column: string, ...entries: Step[]): Migrations => {
      const view = `drop view if exists v; create view v as select ${column} as shown from user`;
      return defineMigrations({ entries, repeatable: [view] });
    };
    await started(world, 'two', withView('name', USER, NAME));
    const one = await started(world, 'one', withView('full_name', USER));
    expect(await one.database.query('select * from v', [], PLAIN)).toEqual([{ shown: 'Ada' }]);
  });
});

test('with soakMs, callers that declare nothing keep the old name for that time', async () => {
  await story(60, async (world) => {
    const change = changeColumns('0002_name', 'user.full_name to name', { soakMs: 20_000 });
    const two = await started(world, 'two', list(USER, ...change));
    const tool = undeclared(world);
    await tool.query('select full_name from user');
    await two.schema.wait();
    await expect(tool.query('select full_name from user')).rejects.toThrow('no such column');
  });
});

const [CHANGE] = changeColumns('0002_name', 'user.full_name to name text not null');
const THREE_STEPS = CHANGE.step === 'sql' ? (CHANGE.formerly ?? []) : [];

test('a rename that was begun in three steps is finished, and can be squashed', async () => {
  await story(61, async (world) => {
    const one = await started(world, 'one', list(USER));
    const earlier = await started(world, 'earlier', list(USER, ...THREE_STEPS));
    await earlier.database.close();
    const later = sqlMigration('0003_drop', 'alter table user drop column nick', {
      kind: 'contract',
      after: ['0002_name.drop'],
    });
    const two = await started(world, 'two', list(USER, CHANGE, later));
    await one.database.close();
    await two.schema.wait();
    expect(await users(two)).toEqual([{ id: 1, name: 'Ada' }]);
    const { applied } = (await two.schema.status())[0];
    expect(applied.map(({ name }) => name)).toContain('0002_name.drop');

    const base: MigrationsOptions['base'] = list(USER, CHANGE, later).baseAt('0003_drop');
    const entries = [expand('0004_age', 'alter table user add column age')];
    const squashed = await started(world, 'squashed', defineMigrations({ base, entries }));
    expect(await users(squashed)).toEqual([{ id: 1, name: 'Ada', age: null }]);
  });
});
