import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import { instance } from '../../test/support/migrations/instance.ts';
import { defineMigrations, type Migrations } from './define.ts';
import { preflight } from './inspect/plan.ts';
import { readOverview } from './inspect/status.ts';
import { operate } from './operate.ts';
import { type SqlStep, type Step, sqlMigration } from './steps.ts';

const PLAIN = { rows: 'plain' } as const;
const auto = (name: string, sql: string): SqlStep => sqlMigration(name, sql, { kind: 'auto' });
const list = (...entries: Step[]): Migrations => defineMigrations({ entries });
const USER = auto(
  '0001_user',
  'create table user (id integer primary key autoincrement, street text); create index by_street on user (street)',
);
const REBUILD = auto(
  '0002_rebuild',
  `create table fresh (id integer primary key autoincrement, street varchar(80));
   insert into fresh select * from user; drop table user; alter table fresh rename to user`,
);
const COPY = auto(
  '0002_copy',
  'create table address (street); insert into address select street from user',
);
const UNIQUE = auto('0002_unique', 'create unique index one on user (street)');
const CITY = auto('0002_city', 'create table city (name text primary key)');
const FENCED = { code: 'SCHEMA_FENCED' };

async function started(world: World, id: string, migrations: Migrations): Promise<Copy> {
  const copy = new Copy(world, id, migrations);
  await copy.schema.ready();
  return copy;
}

/** Starts a release that has to wait, and returns it with the first reason that it is given. */
async function blocked(world: World, migrations: Migrations): Promise<[Copy, string]> {
  const copy = new Copy(world, 'waiting', migrations);
  await until(world, 'the wait', () => copy.count('blocked') > 0);
  return [
    copy,
    copy.events.flatMap((each) => (each.kind === 'blocked' ? each.error.message : []))[0],
  ];
}

test('beside a rebuild, the older release keeps its feed, gets no id twice, and can come back', async () => {
  await story(71, async (world) => {
    const one = await started(world, 'one', list(USER));
    await one.database.executeMultiple(
      "insert into user (street) values ('a'), ('b'); delete from user where id = 2",
    );
    const feed = one.database.changes({ rows: ['user'], after: 0 });
    expect((await feed.next()).value.new).toEqual({ id: 1, street: 'a' });
    await started(world, 'two', list(USER, REBUILD));
    await one.database.execute("insert into user (street) values ('c')");
    expect((await feed.next()).value.new).toEqual({ id: 3, street: 'c' });
    await feed.return?.();
    await one.database.close();
    await started(world, 'back', list(USER));
  });
});

test('a copy waits with its reason, sees the last writes, and then locks the older release out (MI15)', async () => {
  await story(72, async (world) => {
    const one = await started(world, 'one', list(USER));
    const [plan] = await preflight(undeclared(world), [list(USER, COPY)]);
    expect(plan).toMatchObject({
      verdict: 'waits',
      pending: [{ kind: 'breaking' }],
      findings: [{ code: 'O3' }],
    });
    const [two, why] = await blocked(world, list(USER, COPY));
    const reason = 'it copies user.street, which the older release can still change';
    expect(why).toContain(reason);
    const { statuses, waits } = await readOverview(undeclared(world));
    expect(statuses[0].pending).toMatchObject([
      { kind: 'breaking', blockedBy: ['one'], attempts: 0 },
    ]);
    expect(waits).toMatchObject([{ why: expect.stringContaining(reason) }]);
    await one.database.execute("insert into user (street) values ('late')");
    await one.database.close();
    await two.schema.ready();
    expect(await two.database.query('select * from address', [], PLAIN)).toEqual([
      { street: 'late' },
    ]);
    await expect(new Copy(world, 'back', list(USER)).schema.ready()).rejects.toMatchObject({
      code: 'SCHEMA_TOO_NEW',
    });
  });
});

test('a migration that fails on the rows waits, and is applied beside the older release once they are corrected', async () => {
  await story(78, async (world) => {
    const one = await started(world, 'one', list(USER));
    await one.database.execute("insert into user (street) values ('a'), ('a')");
    const [two] = await blocked(world, list(USER, UNIQUE));
    await world.sleep(5000);
    const { waits } = await readOverview(undeclared(world));
    expect(waits).toMatchObject([{ why: expect.stringMatching(/would fail.*UNIQUE constraint/) }]);
    await one.database.execute('delete from user where id = 2');
    await two.schema.ready();
    await expect(one.database.execute("insert into user (street) values ('a')")).rejects.toThrow(
      'UNIQUE',
    );
  });
});

test('a kind that is stated later overrules the judgement', async () => {
  await story(73, async (world) => {
    await started(world, 'one', list(USER));
    const [two] = await blocked(world, list(USER, COPY));
    await two.database.close();
    await started(world, 'stated', list(USER, { ...COPY, kind: 'expand' }));
  });
});

test('a migration that is not judged yet is not reported to wait for older code', async () => {
  await story(74, async (world) => {
    await started(world, 'one', list(USER));
    const tool = undeclared(world);
    const [plan] = await preflight(tool, [list(USER, REBUILD)]);
    expect(plan).toMatchObject({ verdict: 'fine', pending: [{ kind: 'expand' }], waits: [] });
    await operate(tool, { action: 'hold', value: '', namespace: 'app', by: 'me', reason: '' });
    await blocked(world, list(USER, REBUILD));
    const { statuses, waits } = await readOverview(tool);
    expect(statuses[0].pending).toMatchObject([{ kind: 'auto', blockedBy: [] }]);
    expect(waits).toMatchObject([{ obstacle: 'hold' }]);
  });
});

test('a rebuild does not overtake a contract that needs the old table', async () => {
  await story(75, async (world) => {
    const one = await started(world, 'one', list(USER));
    const drop = sqlMigration('0001b_drop', 'drop index by_street', { kind: 'contract' });
    const [two] = await blocked(world, list(USER, drop, REBUILD));
    await world.sleep(3000);
    expect(two.count('committed')).toBe(0);
    await one.database.close();
    await two.schema.wait();
  });
});

test('a history with the kinds that an earlier version inferred stays valid', async () => {
  await story(76, async (world) => {
    const inferred = list({ ...USER, kind: 'expand' }, { ...COPY, kind: 'expand' });
    const one = await started(world, 'one', inferred);
    await started(world, 'two', list(USER, COPY, { ...REBUILD, name: '0003_rebuild' }));
    await one.database.execute("insert into user (street) values ('a')");
  });
});

test('tenants follow the judgement of their template, which has no rows', async () => {
  await story(77, async (world) => {
    const open = (id: string, migrations: Migrations) => {
      const client = instance(world, id);
      const template = client.database('template', {
        schema: { migrations, databases: 'tenant-*' },
      });
      return { client, template };
    };
    const one = open('one', list(USER));
    await one.template.schema?.ready();
    const created = one.client.database('tenant-1', { schema: { migrations: list(USER) } });
    await created.schema?.ready();
    await created.close();
    const tenant = one.client.database('tenant-1');
    await tenant.executeMultiple(
      "insert into user (street) values ('a'), ('b'); delete from user where id = 2",
    );
    const two = open('two', list(USER, REBUILD));
    await two.template.schema?.ready();
    await two.client.database('tenant-1').execute('insert into user (street) values (?)', ['none']);
    const three = open('three', list(USER, REBUILD, { ...COPY, name: '0003_copy' }));
    await world.sleep(3000);
    await tenant.execute("insert into user (street) values ('late')");
    await Promise.all([one.client.close(), two.client.close()]);
    await three.template.schema?.ready();
    const query = 'select id, street from user join address using (street) order by id';
    expect(await three.client.database('tenant-1').query(query, [], PLAIN)).toEqual([
      { id: 1, street: 'a' },
      { id: 3, street: 'none' },
      { id: 4, street: 'late' },
    ]);
  });
});

test('a statement that would do something else is refused however it is sent, until an operator allows it', async () => {
  await story(79, async (world) => {
    const { database } = await started(world, 'one', list(USER));
    await database.execute("insert into user values (1, 'a'), (2, 'b')");
    await started(world, 'two', list(USER, UNIQUE));
    const replace = "replace into user values (2, 'a')";
    await expect(database.execute(replace)).rejects.toMatchObject(FENCED);
    await expect(database.batch([replace], 'write')).rejects.toMatchObject(FENCED);
    await expect(database.executeMultiple(`select 1; ${replace}`)).rejects.toMatchObject(FENCED);
    const transaction = await database.transaction('write');
    await expect(transaction.execute(replace)).rejects.toThrow(
      'quorate migrate release 0002_unique',
    );
    await transaction.rollback();
    expect(await database.query('select * from user')).toHaveLength(2);
    await operate(undeclared(world), {
      action: 'finalize',
      value: UNIQUE.name,
      namespace: 'app',
      by: 'me',
      reason: '',
    });
    await database.execute(replace);
    expect(await database.query('select * from user')).toHaveLength(1);
  });
});

test('after a rollback, a query whose name a new column has taken is refused', async () => {
  await story(80, async (world) => {
    const two = await started(
      world,
      'two',
      list(USER, CITY, auto('0003_street', 'alter table city add street')),
    );
    const { database } = await started(world, 'back', list(USER, CITY));
    const query = 'select id from user where exists (select 1 from city where name = street)';
    // A query that has been quick moves to another thread.
    for (let i = 0; i < 3; i++) {
      expect(await two.database.query(query)).toEqual([]);
      await expect(database.query(query)).rejects.toMatchObject(FENCED);
    }
  });
});

test('a release is judged by the schema that it knows, also if it starts only afterwards', async () => {
  const seed = auto('0003_seed', "insert into city values ('Bern')");
  const key = auto('0003_key', REBUILD.sql.replace('varchar(80)', 'text references city'));
  await story(81, async (world) => {
    const start = (database: string, ...steps: Step[]): Promise<unknown> =>
      new Copy(
        world,
        `${database}-${steps.length}`,
        list(...steps),
        {},
        'client',
        database,
      ).schema.ready();
    await start('seeded', USER);
    await start('seeded', USER, CITY, seed);
    await expect(start('seeded', USER, CITY)).rejects.toThrow('it adds rows to city');
    await start('keyed', USER, CITY);
    await start('keyed', USER, CITY, key);
    await expect(start('keyed', USER)).rejects.toThrow('must now refer to the new table city');
  });
});

test('what a stated kind has changed is not held against a later migration', async () => {
  const withDefault = (value: string): string =>
    REBUILD.sql.replace('varchar(80)', `text default '${value}'`);
  const stated = sqlMigration('0002_default', withDefault('a'), { kind: 'expand' });
  const later = [USER, stated, auto('0003_age', 'create index later on user (street)')];
  await story(82, async (world) => {
    const one = await started(world, 'one', list(USER));
    await started(world, 'two', list(...later));
    await one.database.close();
    const back = await started(world, 'back', list(USER));
    await back.database.execute('insert into user default values');
    const [, why] = await blocked(world, list(...later, auto('0004_default', withDefault('b'))));
    expect(why).toContain('the new default of user.street');
  });
});

test('a migration that has to wait is judged without reading a row', async () => {
  await story(83, async (world) => {
    const one = await started(world, 'one', list(USER));
    await one.database.execute("insert into user (street) values ('no JSON')");
    const [, why] = await blocked(
      world,
      list(USER, auto('0002_json', "create index j on user (street ->> 'a')")),
    );
    expect(why).toContain('the index j may fail');
  });
});

test('a repeatable trigger that needs a new column neither prevents a rollback nor hides a statement', async () => {
  const entries = [USER, UNIQUE, auto('0003_seen', 'alter table user add seen')];
  const repeatable = [
    'create trigger if not exists seen after insert on user begin update user set seen = 1; end',
  ];
  await story(84, async (world) => {
    await started(world, 'two', defineMigrations({ entries, repeatable }));
    const { database } = await started(world, 'back', list(USER));
    await database.execute("insert into user (street) values ('a')");
    await expect(database.execute("replace into user (street) values ('a')")).rejects.toMatchObject(
      FENCED,
    );
  });
});
