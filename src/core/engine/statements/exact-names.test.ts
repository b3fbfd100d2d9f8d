import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { codeOf, EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import { QuorateError, utf8 } from '../../../common/base/index.ts';
import type { Connection } from '../index.ts';

let pair: EnginePair;
let db: Connection;

beforeEach(() => {
  pair?.end();
  pair = new EnginePair();
  db = pair.writer;
  db.execute(`create table item (id integer primary key, name text, "odd ""name" int default 5, "a\`b" int default 6);
    create table log (text, item);
    insert into item (name) values ('lamp'), ('desk'), ('chair')`);
});

afterAll(() => pair.end());

/** Stores SQL as programs wrote it before names had to exist. */
function stored(sql: string): void {
  db.execute(sql, 'names-and-texts');
}

function messageOf(sql: string): string {
  try {
    db.execute(sql);
    return 'done';
  } catch (error) {
    if (error instanceof QuorateError) return error.message;
    throw error;
  }
}

const MISSING = 'no such column: "missing" - should this be a string literal in single-quotes?';

describe('an unknown name in double quotes is refused', () => {
  test.each([
    `delete from item where "missing" <> 'no'`,
    `delete from "item" where "id" = 1 or "missing" <> 'no'`,
    `update item set name = 'x' where "missing" <> 'no'`,
    'update item set name = "missing"',
    'insert into item (name) values ("missing")',
    'insert into item (name) select "missing" from item',
    'replace into item (id, name) values (1, "missing")',
    `insert into item (id) values (1) on conflict do update set name = "missing"`,
    'insert into item (name) values (1) returning "missing"',
    'select "missing"',
    'select id from item order by "missing"',
    'select count(*) from item group by "missing"',
    'select (select "missing" from log) from item',
    'with a as (select "missing" from item) select * from a',
    'explain select "missing" from item',
    ';; /* "id" */ -- "id"\n select \'"id"\', [id], "missing" from item',
    'create table copy as select "missing" from item',
    'create table t (a check ("missing" > 1))',
    'create table t (a, b as ("missing"))',
    'create index i on item ("missing")',
    `create index i on item (id) where "missing" = 'a'`,
    'create view v as select id from item where "missing" = 1',
    'create temp view v as select "missing" from item',
    'create trigger t after insert on item begin delete from log where "missing" <> 1; end',
    `create trigger t after insert on item when new.id = "missing" begin select 1; end`,
    `create trigger t after update of name on item begin select 1; insert into log values (new."name", "missing"); end`,
  ])('%s', (sql) => {
    expect([messageOf(sql), messageOf(sql)]).toEqual([MISSING, MISSING]);
    expect(one(db, 'select count(*) from item')).toBe(3);
    expect(one(db, 'select count(*) from sqlite_schema')).toBe(2);
  });

  test('in a definition, also if the name itself has a double quote', () => {
    expect(messageOf('create index i on item ("mis""sing")')).toContain('no such column');
  });

  test('inside a script too, with its offset, and among other quoted names', () => {
    const sql = `insert into log values ('é "x"', 1); select "id", "odd ""name", "a\`b" from item; delete from item where "missing" = 1`;
    const text = utf8(sql);
    let statement = db.prepareAt(text, 0);
    for (let i = 0; i < 2; i++) {
      while (statement?.step());
      statement?.release();
      if (i === 0) statement = db.prepareAt(text, statement?.tail ?? 0);
    }
    const error = (() => {
      try {
        return db.prepareAt(text, statement?.tail ?? 0);
      } catch (thrown) {
        return thrown;
      }
    })();
    expect(error).toMatchObject({ message: MISSING, offset: text.lastIndexOf(34) - 8 });
  });

  test('when the column is dropped after the statement was compiled', () => {
    const sql = `delete from item where "name" <> 'no'`;
    db.prepare(sql)?.release();
    const held = db.prepare(sql);
    db.execute('alter table item drop column name');
    expect(() => held?.step()).toThrow('no such column: name');
    held?.release();
    expect(messageOf(sql)).toContain('no such column: "name"');
    expect(one(db, 'select count(*) from item')).toBe(3);
  });
});

describe('names that exist', () => {
  test.each<[string, unknown[]]>([
    ['select "id" from "item" where "name" = \'lamp\'', [1]],
    ['select "odd ""name" from item limit 1', [5]],
    ['select "a`b" + [a`b] from item limit 1', [12]],
    [
      'select "ID" as "an ""alias" from "main"."item" as "i" order by "an ""alias" desc limit 1',
      [3],
    ],
    ['select "total"("i"."id") from item "i"', [6]],
    ['select \'a "text"\' /* "comment" */ -- "another"', ['a "text"']],
  ])('%s', (sql, row) => {
    expect(rows(db, sql)[0]).toEqual(row);
  });

  test('result columns of expressions are named as the program wrote them', () => {
    const sql =
      'select "id", max("id") , count([name]), "id" + `id` as "sum `of` two", "odd ""name" + 1, "a`b" from item';
    const statement = db.prepare(sql);
    expect(statement?.columns.names).toEqual([
      'id',
      'max("id")',
      'count([name])',
      'sum `of` two',
      '"odd ""name" + 1',
      'a`b',
    ]);
    statement?.release();
  });

  test('definitions are stored as they are written', () => {
    const definitions = [
      'CREATE TABLE "new" ("id" int, "kind" text default "word" check ("kind" <> \'bad\'))',
      'CREATE INDEX "by kind" ON "new" ("kind") WHERE "id" > 1',
      'CREATE VIEW "v" AS SELECT count("id") AS "n" FROM "new"',
      'CREATE VIEW "early" AS SELECT "any" FROM "not there yet"',
      `CREATE TRIGGER "t" AFTER INSERT ON "new" WHEN NEW."id" > 1 BEGIN
        SELECT CASE WHEN NEW."kind" = 'a' THEN RAISE(ABORT, "not a") END;
        INSERT INTO "log" ("text") SELECT old."id" FROM (SELECT "new"."id" AS "id") AS old; END`,
    ];
    for (const sql of definitions) db.execute(sql);
    expect(rows(db, 'select sql from sqlite_schema where rowid > 2').flat()).toEqual(definitions);
    expect(codeOf(() => db.execute(`insert into new values (2, 'a')`))).toBe(1811);
    db.execute(`insert into new values (2, 'b')`);
  });
});

describe('strings in double quotes', () => {
  test('are allowed for clients of the dqlite protocol', () => {
    expect(rows(db, 'select "id" from item limit 1')).toEqual([[1]]);
    const statement = db.prepare('select "hello"', 'names-and-texts');
    expect(statement?.step()).toBe(true);
    expect(statement?.text(0)).toBe('hello');
    statement?.release();
    // The cache of compiled statements must not answer either.
    expect(messageOf('select "hello"')).toContain('no such column: "hello"');
    stored('select "hello"');
  });

  test('keep working in stored tables, views, triggers and indexes', () => {
    stored('create table t (a default "word", b check (b <> "bad"))');
    stored('create view v as select a, "text" as x from t where a = "word"');
    stored('create trigger tr after insert on t begin update t set b = "new"; end');
    stored('create index i on t (a) where b <> "none"');
    db.execute('insert into t (b) values (1); alter table t rename to u; vacuum');
    expect(rows(db, 'select "a", "x" from v')).toEqual([['word', 'text']]);
    expect(rows(db, 'select * from u')).toEqual([['word', 'new']]);
    expect(codeOf(() => db.execute(`update u set b = 'bad'`))).toBe(275);
    expect(messageOf('select "missing" from v')).toBe(MISSING);
    expect(pair.problem()).toBe('');
  });

  test('are allowed in the definitions of a dump, but not in its other statements', () => {
    db.execute(`pragma foreign_keys = off; begin;
      create table t (a check (a <> "bad")); create index i on t (a) where a <> "none";
      create view v as select "text" as x from t; create trigger tr after insert on t begin update t set a = "new"; end;
      insert into t values (1); commit`);
    expect(rows(db, 'select a, x from t, v')).toEqual([['new', 'text']]);
    expect(messageOf('create table copy as select "missing" from t')).toBe(MISSING);
    expect(messageOf('delete from t where "missing" <> 1')).toBe(MISSING);
  });
});
