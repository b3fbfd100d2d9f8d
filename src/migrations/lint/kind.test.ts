import { expect, test } from 'vitest';
import { inferKind } from './kind.ts';

test.each([
  ['create table a (x)', 'it only adds table a'],
  ['create table if not exists main."A b" (x) strict', 'it only adds table a b'],
  [
    'create table a (x); create unique index i on a(x); insert into a values (1)',
    'it only adds table a, unique index i',
  ],
  [
    'create table a (x); create trigger t after insert on a begin delete from b; end; drop table a',
    'it only adds table a, trigger t',
  ],
  ['alter table a add b text', 'it only adds column a.b'],
  [
    'alter table a add column b integer references c(id) on delete set null',
    'it only adds column a.b',
  ],
  ["alter table a add b text check (b in ('x', 'y'))", 'it only adds column a.b'],
  ['alter table a add b integer not null default 0 check (b >= 0)', 'it only adds column a.b'],
  ['alter table a add b text as (lower(x) || y)', 'it only adds column a.b'],
  [
    'create table p (id integer primary key, up references p(id)); alter table a add b references p(id)',
    'it only adds table p, column a.b',
  ],
  [
    'create table c (x integer not null, y integer, foreign key (y) references a(id) on delete set null)',
    'it only adds table c',
  ],
  ['create index i on a(lower(x) desc) where x is not null', 'it only adds index i'],
  ['create index i on a(x); create view v as select 1', 'it only adds index i, view v'],
  ['create virtual table f using fts5(x)', 'it only adds table f'],
  ['begin; pragma foreign_keys = off; create table a (x); commit', 'it only adds table a'],
  [
    'create table a(x);create table b(x);create table c(x);create table d(x);create table e(x)',
    'it only adds table a, table b, table c, table d and 1 more',
  ],
  ['create table "a\n; drop table b" (x)', 'it only adds table a\\n; drop table b'],
  ['ALTER TABLE `a` RENAME TO `b`', 'it only renames a'],
  [
    'alter table a rename column "x" to "y"; alter table b add x',
    'it only adds column b.x and renames x',
  ],
  ['-- nothing to do here', 'it changes neither tables nor rows'],
  ['begin; select 1; commit', 'it changes neither tables nor rows'],
])('expand: %s', (sql, reason) => {
  expect(inferKind(sql)).toEqual({ kind: 'expand', reason });
});

test.each([
  ['drop table a', /drops a, which older code may use/],
  [
    'create table n (x); insert into n select x from a; drop table a; alter table n rename to a',
    /drops a/,
  ],
  ['alter table a drop column b', /drops a column of a/],
  ['alter table a rename to b; create table a (x)', /renames a/],
  ['alter table a rename x to t; alter table a rename y to x', /renames a column of a/],
  ['alter table a rename x to y; update a set y = 1', /changes rows of a/],
  ['insert into a values (1)', /adds rows to a/],
  ['update a set x = 1', /changes rows of a/],
  ['with c as (select 1) delete from a', /deletes rows of a/],
  ['create unique index i on a(x)', /rows to a that violate the new unique index/],
  [
    'create trigger t after insert on a begin select 1; end',
    /the new trigger fires when older code writes to a/,
  ],
  ['create table b (a references a(id))', /b refers to a without ON DELETE/],
  ['alter table b add a integer references a(id)', /b\.a refers to a without ON DELETE/],
  // Rows that older code writes would be refused.
  ['alter table a add b integer not null', /column a\.b is NOT NULL and has no default/],
  [
    'alter table a add b integer check (x > 0)',
    /a\.b has a CHECK constraint that may reject rows that older code/,
  ],
  ['alter table a add b integer check (coalesce(b, 0) > 0)', /a\.b has a CHECK/],
  ["alter table a add b text default 'b' check (b > 'c')", /a\.b has a CHECK/],
  [
    "alter table a add b text as (x ->> 'b')",
    /a\.b is a generated column that may reject values that older code writes/,
  ],
  ['alter table a add b text as (lower(x)) not null', /a\.b is a generated column/],
  ["create index i on a(json_extract(x, '$.b'))", /expression of the index i may fail/],
  ["create index i on a(x) where y -> 'b' = 1", /expression of the index i may fail/],
  // Rows that it deletes or changes could not go.
  [
    'create table c (x integer not null references a(id) on delete set null)',
    /SET NULL from a column that is NOT NULL/,
  ],
  [
    'create table c (x integer not null, foreign key (x) references a(id) on delete set null)',
    /SET NULL from a column that is NOT NULL/,
  ],
  ['create table c (x default 1 references a(id) on delete set default)', /ON DELETE SET DEFAULT/],
  [
    'create table c (x references a(email) on delete cascade)',
    /by the column email: older code's writes to a could fail/,
  ],
  // The table may exist already, and older code may use it.
  ['create table if not exists a (x); delete from a', /deletes rows of a/],
  ['create table if not exists a (x); create unique index i on a(x)', /rows to a that violate/],
  ['drop index i', /drops i/],
  ['drop view v', /effect of its DROP statement on older code is unknown/],
  ['vacuum', /effect of its VACUUM statement on older code is unknown/],
])('breaking, with the reason against expand: %s', (sql, reason) => {
  expect(inferKind(sql)).toEqual({ kind: 'breaking', reason: expect.stringMatching(reason) });
});
