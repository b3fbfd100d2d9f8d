import { expect, test } from 'vitest';
import { brokenStatements } from '../../../../../test/support/machine/broken-statements.ts';

const SCHEMA = `create table user (id integer primary key, name); create table tag (a, b);
  create table other (a, b); create table twin (a, b); create table archive (a, b, at);
  create table inbox (a); create view tags as select distinct * from tag;
  create trigger keep after insert on inbox begin insert into archive select *, 1 from tag; end`;
const MIGRATION = ['user', 'tag', 'twin', 'archive']
  .map((table) => `alter table ${table} add ${table}_note`)
  .join(';');

function reasonOf(statement: string): string | undefined {
  return brokenStatements(SCHEMA, MIGRATION, [statement], 'all').get(statement);
}

test.each([
  ['select distinct * from tag', 'compares'],
  ['select count(*) from (select distinct 1, t.* from tag t)', 'compares'],
  ['with t as (select * from tag) select distinct * from t', 'compares'],
  ['select a from tags', 'compares'],
  ['select * from tag except select * from twin', 'compares'],
  ['select * from tag union select * from tag', 'compares'],
  ['select user.*, a from user join other', 'user_note at the position of a'],
  ['delete from tag returning *, 1', 'position'],
  ['select id from (select *, -id from user order by 3)', 'position'],
  ['select id from (select * from user join other group by name, 3)', 'position'],
  ['select id from (select *, -id from user order by +3)', 'position'],
  ['select distinct 1 as window, * from tag', 'compares'],
  ['select exists (select *, a from tag group by 3 having count(*) > 1)', 'position'],
  ['select a from (select *, 1 from tag union all select 1, * from tag)', 'position'],
  ['insert into archive select *, 1 from tag', 'position'],
  ['insert into inbox values (1)', 'position'],
  ['select a from (select *, 1 from tag union all select * from archive)', 'position'],
])('a new column changes %s', (statement, reason) => {
  expect(reasonOf(statement)).toContain(reason);
});

test.each([
  'select distinct * from user',
  'select distinct user.* from user join tag on a = id',
  'select distinct a * b, count(*) from tag',
  'select * from tag where a in (select distinct a from other union select 1)',
  'select * from user where id = 1 union select * from user where id = 2',
  'select * from tag union all select * from twin',
  'select * from user order by 2',
  'select name from (select *, 1 from user order by id + 1 limit 1, 2)',
  'select other.a, user.* from user join other',
  'insert into twin select * from tag',
  'insert into twin (a) select 1 where not exists (select * from tag, user)',
])('a new column does not change %s', (statement) => {
  expect(reasonOf(statement)).toBeUndefined();
});
