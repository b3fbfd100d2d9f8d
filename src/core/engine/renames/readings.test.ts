import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import { collidingNames, onlyAnswer } from '../../../../test/support/migrations/colliding-names.ts';
import { ordinarySchema } from '../../../../test/support/migrations/ordinary-schemas.ts';
import { FIRST_SEED, runsOr } from '../../../../test/support/seeds.ts';
import { QuorateError } from '../../../common/base/index.ts';
import { nameIn, type Rename } from '../../../common/sql/index.ts';
import { PageStore, SlotArena } from '../../pages/index.ts';
import { type Connection, type DoubleQuotes, eitherNames } from '../index.ts';

const SCHEMAS = runsOr(12);

let pair: EnginePair;

afterEach(() => expect(pair.end()).toBe(0));

/** Returns the connection of a caller that declares nothing. Each list has the renames that one older release lacks. */
function undeclared(sql: string, ...releases: (readonly Rename[])[]): Connection {
  pair = new EnginePair();
  pair.write(sql);
  const connection = pair.open({}, 'head');
  connection.names.use(eitherNames(releases));
  return connection;
}

/** Returns the rows of a statement, or its error. */
function answer(on: Connection, sql: string, quotes: DoubleQuotes = 'names-and-texts'): unknown {
  try {
    const statement = on.prepare(sql, quotes);
    const all: unknown[] = [];
    try {
      while (statement?.step()) all.push(statement.columns.names.map((_, i) => statement.value(i)));
    } finally {
      statement?.release();
    }
    return all;
  } catch (error) {
    if (error instanceof QuorateError) return `${error.code}: ${error.message}`;
    throw error;
  }
}

const USER = `create table user (id integer primary key, full_name text); create table pet (owner, name);
  create table vet (patient, full_name); insert into user values (1, 'Ada');
  insert into pet values (1, 'Rex'); insert into vet values (1, 'Dr Who');
  alter table user rename column full_name to name`;
const COLUMN: readonly Rename[] = [{ table: 'user', from: 'full_name', to: 'name' }];
const OWNS_REX = "exists (select 1 from user where id = owner and name = 'Rex')";
const DIFFERS = /^RENAMED: .*before and after the rename of user.full_name to name/;

describe('a statement that a rename has given a second meaning (E10)', () => {
  it.each([
    `delete from pet where not ${OWNS_REX}`,
    "delete from vet where not exists (select 1 from user where full_name = 'Ada')",
    "select id, 'x' as name from user where name = 'x'",
    "select 'x' as full_name from user where full_name = 'x'",
    'select * from user join pet order by name',
    'delete from user where id <> "name"',
    'delete from "user" where id <> "name"',
    'select "name", "other" from "user"',
    'select owner from user natural join pet',
    'select patient from user natural join vet',
    `create table kept as select * from pet where ${OWNS_REX}`,
    `create temp table kept as select * from pet where ${OWNS_REX}`,
  ])('is refused: %s', (sql) => {
    const either = undeclared(USER, COLUMN);
    const { change } = pair.store.head;
    expect(answer(either, sql)).toMatch(DIFFERS);
    expect(answer(either, sql)).toMatch(DIFFERS);
    expect(pair.store.head.change).toBe(change);
  });

  it.each([
    ["select name from pet where exists (select 1 from user where pet.name = 'Rex')", 'Rex'],
    ["select name from pet where exists (select 1 from user where user.name = 'Ada')", 'Rex'],
    ['select (select user.full_name from user) from vet', 'Ada'],
    ['select (select vet.full_name from user) from vet', 'Dr Who'],
    ["select name from user where 'name' <> ''", 'Ada'],
    ['select "name" from "user" where "id" = 1 order by "name" desc', 'Ada'],
    ['select user."name" from user', 'Ada'],
    ['select "full_name" from user where id <> "other"', 'Ada'],
    ['select "full_name" from pet', 'full_name'],
  ])('is told apart from %s', (sql, value) => {
    expect(answer(undeclared(USER, COLUMN), sql)).toEqual([[value]]);
  });

  it('has its new meaning once no older release runs', () => {
    const either = undeclared(USER, COLUMN);
    const sql = `select count(*) from pet where ${OWNS_REX}`;
    expect(answer(either, sql)).toMatch(DIFFERS);
    either.names.use(eitherNames([]));
    expect(one(either, sql)).toBe(0);
  });

  it('is refused if it differs between two older releases', () => {
    const later = { table: 'user', from: 'name', to: 'title' };
    const sql = `${USER}; alter table user rename column name to title`;
    const either = undeclared(sql, [later], [later, ...COLUMN]);
    expect(answer(either, 'select (select name from user) from pet')).toMatch(/^RENAMED: /);
    for (const name of ['full_name', 'name', 'title']) {
      expect(answer(either, `select ${name} from user`)).toEqual([['Ada']]);
      expect(answer(either, `select "${name}" from "user"`)).toEqual([['Ada']]);
    }
  });

  it.each([
    'create temp table wanted (owner, name)',
    "attach '' as aside; create table aside.wanted (owner, name)",
    'begin; create table wanted (owner, name)',
  ])('is found after %s', (script) => {
    const either = undeclared(USER, COLUMN);
    expect(one(either, 'select full_name from user')).toBe('Ada');
    for (const sql of script.split('; ')) rows(either, sql);
    rows(either, 'insert into wanted select id, name from user');
    rows(either, 'insert into wanted select id, full_name from user');
    expect(answer(either, `delete from wanted where not ${OWNS_REX}`)).toMatch(DIFFERS);
    expect(rows(either, 'select name from wanted')).toEqual([['Ada'], ['Ada']]);
    rows(either, 'drop table wanted');
    expect(answer(either, 'select full_name from user, wanted')).toMatch(/no such table: wanted/);
  });

  it('is refused if it cannot be checked, unless it leaves the renamed column alone', () => {
    const either = undeclared(USER, COLUMN);
    rows(either, 'create temp table wanted (owner unique, name)');
    const upsert = (query: string): string =>
      `insert into wanted ${query} on conflict (owner) do update set name = 1`;
    expect(answer(either, upsert(`select * from pet where ${OWNS_REX}`))).toMatch(/cannot verify/);
    expect(answer(either, upsert('select * from pet where true'))).toEqual([]);
  });
});

describe('a renamed table', () => {
  const ANIMAL = `${USER}; alter table pet rename to animal`;
  const TABLE: readonly Rename[] = [{ from: 'pet', to: 'animal' }];

  it('does not take the place of a temporary or attached table, nor does one take its place', () => {
    const either = undeclared(ANIMAL, TABLE);
    rows(either, 'create temp table pet (name)');
    rows(either, 'delete from pet');
    rows(either, 'drop table temp.pet');
    rows(either, 'create temp table animal (name)');
    expect(answer(either, 'delete from pet')).toMatch(/^RENAMED: /);
    rows(either, 'drop table temp.animal');
    rows(either, "attach '' as aside");
    rows(either, 'create table aside.animal (name)');
    expect(answer(either, 'delete from animal')).toMatch(/^RENAMED: .*pet to animal/);
    expect(one(pair.writer, 'select count(*) from animal')).toBe(1);
  });

  it('has either name in a pragma, and the new one in DROP TABLE IF EXISTS', () => {
    const either = undeclared(ANIMAL, TABLE);
    expect(rows(either, 'pragma table_info(animal)')).toHaveLength(2);
    expect(rows(either, 'pragma table_info(pet)')).toHaveLength(2);
    rows(either, 'drop table if exists animal');
    expect(answer(pair.writer, 'select 1 from animal')).toMatch(/no such table/);
  });
});

/** Over all seeds: the statements that have one answer in plain SQLite, and those that were not refused. */
const counts = { meant: 0, answered: 0 };

afterAll(() => expect(counts.answered).toBeGreaterThanOrEqual(counts.meant / 2));

it.each(Array.from({ length: SCHEMAS }, (_, i) => FIRST_SEED + i))(
  'a statement with colliding names has its only meaning, or is refused: seed %i',
  (seed) => {
    const schema = ordinarySchema(seed, { without: ['fts5 external content'] });
    const { table, column } = schema.original;
    const renamed = { table: seed % 3 === 0 ? 'moved' : table, column: 'title' };
    const undone: Rename[] = [{ table: nameIn(renamed.table), from: nameIn(column), to: 'title' }];
    let rename = `alter table ${table} rename column ${column} to title;`;
    if (renamed.table !== table) {
      rename += `alter table ${table} rename to moved`;
      undone.push({ from: nameIn(table), to: 'moved' });
    }
    const colliding = collidingNames(seed, schema.original, renamed);
    const before = schema.sql + colliding.sql;
    const either = undeclared(before + rename, undone);
    const plain = [before, before + rename].map((sql) => {
      const connection = pair.engine.open(new PageStore(new SlotArena()));
      connection.pinPolicy = 'head';
      connection.execute(sql);
      return connection;
    });
    const tried = (on: Connection, sql: string): unknown => {
      on.execute('begin');
      const result = answer(on, sql);
      on.execute('rollback');
      return result;
    };
    for (const [i, written] of colliding.statements.entries()) {
      // In double quotes, the new name is a string before the rename.
      const sql = i % 3 === 0 ? written.replaceAll('`title`', '"title"') : written;
      const expected = onlyAnswer(tried(plain[0], sql), tried(plain[1], sql));
      const found = tried(either, sql);
      if (expected !== undefined) counts.meant++;
      if (typeof found !== 'string') counts.answered++;
      if (typeof found !== 'string') expect(found, sql).toEqual(expected);
      else if (expected !== undefined) expect(found, sql).toMatch(/^RENAMED: /);
    }
  },
);

describe('a statement with old names in which the new name would be ambiguous', () => {
  it.each([
    ['select full_name from user join pet on owner = id', ['Ada']],
    ['select name, "full_name" from "user" as "u" left join pet p on owner = id', ['Rex', 'Ada']],
    ["select id from pet, user where full_name = 'Ada' and name = 'Rex'", [1]],
    ['select u.full_name, p.name from user u, pet p order by name', ['Ada', 'Rex']],
    ['select full_name from pet, user u', ['Ada']],
    [
      'update pet set name = name || full_name from user where owner = id returning name',
      ['RexAda'],
    ],
    ['update user set full_name = full_name || name from pet returning full_name', ['AdaRex']],
    ['insert into pet (name) select full_name from user join pet returning name', ['Ada']],
  ])('keeps its meaning: %s', (sql, row) => {
    expect(answer(undeclared(USER, COLUMN), sql)).toEqual([row]);
  });

  it('keeps its meaning if the table is renamed too', () => {
    const table = { table: undefined, from: 'user', to: 'person' };
    const either = undeclared(`${USER}; alter table user rename to person`, [table, ...COLUMN]);
    const sql = 'select full_name, name from pet, user where owner = id';
    expect(answer(either, sql)).toEqual([['Ada', 'Rex']]);
  });
});
