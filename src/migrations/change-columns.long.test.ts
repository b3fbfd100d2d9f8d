import { expect, test } from 'vitest';
import { Copy, story } from '../../test/support/migrations/copies.ts';
import type { PlainRow } from '../client/index.ts';
import { changeColumns } from './change-columns.ts';
import { defineMigrations, type Migrations } from './define.ts';
import { lintTried } from './lint/lint.ts';
import { type Step, sqlMigration } from './steps.ts';

interface ColumnChangeCase {
  readonly table: string;
  readonly change: string;
  /** Statements of the old release before the new one starts. */
  readonly old: readonly string[];
  /** Statements of the new release while both run. */
  readonly fresh: readonly string[];
  /** Rows that each release reads then. */
  readonly oldSees: readonly PlainRow[];
  readonly freshSees: readonly PlainRow[];
  /** Definition of the table when the old release has ended. */
  readonly becomes: string;
}

const CASES: Readonly<Record<string, ColumnChangeCase>> = {
  'another name': {
    table:
      "create table user (id integer primary key, full_name text collate nocase not null default 'nobody'); create index user_name_index on user (full_name)",
    change: 'user.full_name to name text collate nocase not null indexed',
    old: ["insert into user (full_name) values ('Ada')", 'insert into user (id) values (9)'],
    fresh: [
      "insert into user (id, name) values (10, 'Bob')",
      "update user set name = 'Ada L.' where id = 1",
    ],
    oldSees: [{ full_name: 'Ada L.' }, { full_name: 'nobody' }, { full_name: 'Bob' }],
    freshSees: [{ name: 'Ada L.' }, { name: 'nobody' }, { name: 'Bob' }],
    becomes: `CREATE TABLE user (id integer primary key, "name" text collate nocase not null default 'nobody')`,
  },
  'a unique column': {
    table: 'create table user (id integer primary key, email text not null unique)',
    change: 'user.email to mail text not null unique',
    old: ["insert into user (email) values ('a@b')"],
    fresh: [
      "insert into user (mail) values ('c@d')",
      "insert into user (id, mail) values (7, 'a@b') on conflict (mail) do update set mail = 'e@f'",
    ],
    oldSees: [{ email: 'e@f' }, { email: 'c@d' }],
    freshSees: [{ mail: 'e@f' }, { mail: 'c@d' }],
    becomes: 'CREATE TABLE user (id integer primary key, "mail" text not null unique)',
  },
  'another type': {
    table: 'create table user (id integer primary key, price real not null)',
    change:
      'user.price to cents integer not null set cents = cast(round(price * 100) as integer), price = cents / 100.0',
    old: ['insert into user (price) values (19.99)', 'insert into user (price) values (7)'],
    fresh: ['insert into user (cents) values (250)', 'update user set cents = 800 where id = 2'],
    oldSees: [{ price: 19.99 }, { price: 8 }, { price: 2.5 }],
    freshSees: [{ cents: 1999 }, { cents: 800 }, { cents: 250 }],
    becomes: 'CREATE TABLE user (id integer primary key, "cents" integer not null)',
  },
  'two columns for one': {
    table: 'create table user (id integer primary key, full_name text)',
    change: `user.full_name to first text, last text set first = substr(full_name, 1, instr(full_name || ' ', ' ') - 1),
      last = ltrim(substr(full_name, instr(full_name || ' ', ' '))), full_name = first || ' ' || last`,
    old: ["insert into user (full_name) values ('Ada Lovelace')"],
    fresh: ["insert into user (first, last) values ('Mary Ann', 'Evans')"],
    oldSees: [{ full_name: 'Ada Lovelace' }, { full_name: 'Mary Ann Evans' }],
    freshSees: [
      { first: 'Ada', last: 'Lovelace' },
      { first: 'Mary Ann', last: 'Evans' },
    ],
    becomes: 'CREATE TABLE user (id integer primary key, "first" text, "last" text)',
  },
  'one column for two': {
    table: 'create table user (id integer primary key, street text, number text not null)',
    change: `user.street, number to address text set address = street || ' ' || number,
      street = substr(address, 1, instr(address, ' ') - 1), number = substr(address, instr(address, ' ') + 1)`,
    old: ["insert into user (street, number) values ('Weg', '3')"],
    fresh: ["insert into user (address) values ('Gasse 4a')"],
    oldSees: [
      { street: 'Weg', number: '3' },
      { street: 'Gasse', number: '4a' },
    ],
    freshSees: [{ address: 'Weg 3' }, { address: 'Gasse 4a' }],
    becomes: 'CREATE TABLE user (id integer primary key, "address" text)',
  },
  'no NULL any more': {
    table: 'create table user (id integer primary key, email text)',
    change: "user.email to email text not null set email = ''",
    old: ['insert into user (email) values (null)', "insert into user (email) values ('a@b')"],
    fresh: ["insert into user (email) values ('c@d')", 'update user set email = null where id = 2'],
    oldSees: [{ email: '' }, { email: '' }, { email: 'c@d' }],
    freshSees: [{ email: '' }, { email: '' }, { email: 'c@d' }],
    becomes: 'CREATE TABLE user (id integer primary key, email text not null)',
  },
};

function releases({
  table,
  change,
}: Pick<ColumnChangeCase, 'table' | 'change'>): readonly [Migrations, Migrations] {
  const first = sqlMigration('0001_user', table, { kind: 'expand' });
  const steps = changeColumns('0002_change', change);
  return [defineMigrations({ entries: [first] }), defineMigrations({ entries: [first, ...steps] })];
}

test.each(Object.entries(CASES))(
  '%s: both releases write and read until the old one ends',
  async (_, told) => {
    await story(41, async (world) => {
      const [one, two] = releases(told);
      const columns = (rows: readonly PlainRow[]): string => Object.keys(rows[0] ?? {}).join(', ');
      const read = (copy: Copy, rows: readonly PlainRow[]) =>
        copy.database.query(`select ${columns(rows)} from user order by id`, [], { rows: 'plain' });
      const old = new Copy(world, 'old', one);
      await old.schema.ready();
      for (const sql of told.old) await old.database.execute(sql);
      const fresh = new Copy(world, 'fresh', two);
      await fresh.schema.ready();
      for (const sql of told.fresh) await fresh.database.execute(sql);
      expect(await read(fresh, told.freshSees)).toEqual(told.freshSees);
      expect(await read(old, told.oldSees)).toEqual(told.oldSees);
      // The old release comes back as long as it is there.
      await old.database.close();
      await fresh.schema.wait();
      expect(await read(fresh, told.freshSees)).toEqual(told.freshSees);
      const [schema] = await fresh.database.query(
        "select sql from sqlite_schema where name = 'user'",
      );
      expect(schema?.sql).toBe(told.becomes);
      const left = await fresh.database.query(
        "select name from sqlite_schema where type = 'trigger'",
      );
      expect(left).toEqual([]);
    });
  },
);

/** Returns the migrations of a change as an older version of Quorate made them: three, even for a rename. */
function threeSteps(name: string, change: string): readonly Step[] {
  return changeColumns(name, change).flatMap(
    (step) => (step.step === 'sql' && step.formerly) || step,
  );
}

test('a column is not changed again before a rename in three steps is complete', async () => {
  await story(43, async (world) => {
    const table = 'create table user (id integer primary key, a text not null)';
    const first = sqlMigration('0001_user', table, { kind: 'expand' });
    const one = defineMigrations({ entries: [first] });
    const two = defineMigrations({
      entries: [first, ...threeSteps('0002_change', 'user.a to b text not null')],
    });
    const entries = [
      first,
      ...changeColumns('0002_change', 'user.a to b text not null'),
      ...changeColumns('0003_again', 'user.b to c text not null'),
    ];
    const old = new Copy(world, 'old', one);
    await old.schema.ready();
    await old.database.execute("insert into user (a) values ('x')");
    const next = new Copy(world, 'next', two);
    await next.schema.ready();
    const early = new Copy(world, 'early', defineMigrations({ entries }));
    await world.sleep(10_000);
    expect(early.count('committed')).toBe(0);

    await old.database.close();
    await next.schema.wait();
    await early.schema.ready();
    await next.database.close();
    await early.schema.wait();
    const rows = await early.database.query('select * from user', [], { rows: 'plain' });
    expect(rows).toEqual([{ id: 1, c: 'x' }]);
  });
});

test('the generated SQL stays the same, because databases have recorded its checksums', () => {
  const digests = Object.values(CASES).map(({ table, change }) => {
    const first = sqlMigration('0001_user', table, { kind: 'expand' });
    const entries = [first, ...threeSteps('0002_change', change)];
    return defineMigrations({ entries }).program.digest.slice(0, 8);
  });
  expect(digests).toEqual(['48756d86', '9d248c5b', '1300b9ed', '4e5e8e51', '6b8a98b7', 'c4d7b862']);
});

test('an invalid column change is refused with advice on how to write it', () => {
  const refusal = (change: string): string => {
    try {
      changeColumns('0002_x', change);
      return '';
    } catch (error) {
      return String(error);
    }
  };
  expect(refusal('user.name')).toContain('must have the form TABLE.COLUMN to NEW_COLUMN TYPE');
  expect(refusal('name to title')).toContain('must have the form TABLE.COLUMN to NEW_COLUMN TYPE');
  expect(refusal('user.price to cents integer set cents = price * 100')).toContain(
    'add "price = EXPRESSION" to the "set" clause',
  );
  expect(refusal("user.name to title text default 'x'")).toContain(
    'title may only be followed by a type',
  );
  expect(refusal('user.age to age integer set age = 1')).toContain('can only become NOT NULL');
  expect(refusal('user.age to age integer')).toContain(
    'the expression that computes age is missing',
  );
});

test('a rename that states another type than the column has is refused before anything changes', async () => {
  await story(42, async (world) => {
    const table = 'create table user (id integer primary key, full_name varchar(20) not null)';
    const told = { table, change: 'user.full_name to name text' };
    const copy = new Copy(world, 'a', releases(told)[1]);
    await expect(copy.schema.ready()).rejects.toThrow(
      /define name exactly as user.full_name is defined: 'varchar\(20\) not null'/,
    );
  });
});

test('lint finds nothing in the generated migrations', () => {
  for (const told of Object.values(CASES)) {
    expect(lintTried(releases(told)[1])).toEqual([]);
  }
});
