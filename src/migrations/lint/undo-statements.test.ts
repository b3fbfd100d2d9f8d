import { expect, test } from 'vitest';
import { undoStatementsOf } from './undo-statements.ts';

test('the last created object is removed first, and rows stay', () => {
  const { undoing, lost } = undoStatementsOf(`
    create table if not exists "Order" (id integer primary key);
    alter table item add column "size of it" text default ';';
    alter table item add qty;
    create unique index by_qty on item (qty);
    create temp view v as select 1;
    create trigger t after insert on item begin delete from log; end;
    alter table item rename fullTitle to Name;
    alter table item rename column a to b;
    alter table item rename to thing;
    insert into thing (qty) values (1);
  `);
  expect(undoing).toEqual([
    'alter table "thing" rename to "item"',
    'alter table "item" rename column "b" to "a"',
    'alter table "item" rename column "Name" to "fullTitle"',
    'drop trigger if exists "t"',
    'drop view if exists "v"',
    'drop index if exists "by_qty"',
    'alter table "item" drop column "qty"',
    'alter table "item" drop column "size of it"',
    'drop table if exists "Order"',
  ]);
  expect(lost).toEqual([]);
});

test('DROP TABLE and DROP COLUMN are listed as impossible to undo', () => {
  const { undoing, lost } = undoStatementsOf(
    'drop table a; alter table b drop column c; create table d(x)',
  );
  expect(undoing).toEqual(['drop table if exists "d"']);
  expect(lost).toEqual(['drop table a;', 'alter table b drop column c;']);
});
