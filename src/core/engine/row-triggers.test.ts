import { expect, test } from 'vitest';
import { EnginePair, one, rows } from '../../../test/support/engine-pair.ts';
import { ROW_LOG_TABLES } from '../../common/sql/index.ts';

const INSERT = 'insert into item values';

function logging(table: string): EnginePair {
  const pair = new EnginePair();
  pair.write([table, ...ROW_LOG_TABLES].join(';'));
  pair.write('create view __quorate_row_of_item as select 1');
  return pair;
}

/** The changes logged since the last call, as `name: old -> new`. */
function logged({ writer }: EnginePair): string[] {
  const entries = rows(writer, 'select name, old, new from __quorate_row order by number');
  writer.execute('delete from __quorate_row');
  const short = (row: unknown): string => (typeof row === 'string' ? JSON.parse(row).join() : '');
  return entries.map(([name, old, fresh]) => `${name}: ${short(old)} -> ${short(fresh)}`);
}

test('each changed row is logged, including rows that REPLACE deletes', () => {
  const pair = logging('create table item(id integer primary key, name text unique)');
  pair.write(
    `${INSERT} (1, 'a'), (2, null); update item set name = 'b' where id = 1; delete from item where id = 2`,
  );
  expect(logged(pair)).toEqual([
    'item:  -> 1,ta',
    'item:  -> 2,NULL',
    'item: 1,ta -> 1,tb',
    'item: 2,NULL -> ',
  ]);
  pair.write(`${INSERT} (3, 'c')`);
  pair.write("replace into item values (3, 'b')");
  expect(logged(pair)).toEqual([
    'item:  -> 3,tc',
    'item: 1,tb -> ',
    'item: 3,tc -> ',
    'item:  -> 3,tb',
  ]);
  pair.write("insert or ignore into item values (4, 'b')");
  pair.write(`${INSERT} (4, 'b') on conflict do update set name = 'd'; ${INSERT} (5, 'e')`);
  pair.write("update or replace item set name = 'd' where id = 5");
  expect(logged(pair)).toEqual([
    'item: 3,tb -> 3,td',
    'item:  -> 5,te',
    'item: 3,td -> ',
    'item: 5,te -> 5,td',
  ]);
  expect(pair.problem()).toBe('');
});

test('rows that REPLACE deletes are found with the collation of the unique index', () => {
  const pair = logging('create table item(a, "b ""c" text)');
  pair.write('create unique index u on item("b ""c" collate nocase, a)');
  pair.write(`${INSERT} (1, 'x'), (2, 'x'), (3, null); replace into item values (1, 'X')`);
  pair.write(`update or replace item set a = 2, "b ""c" = 'X' where a = 3`);
  expect(logged(pair).slice(3)).toEqual([
    'item: 1,tx -> ',
    'item:  -> 1,tX',
    'item: 2,tx -> ',
    'item: 3,NULL -> 2,tX',
  ]);
});

test('a statement that fails or is rolled back logs nothing', () => {
  const pair = logging('create table item(id integer primary key, name not null)');
  expect(() => pair.writer.execute(`${INSERT} (1, 'a'), (2, null)`)).toThrow('NOT NULL');
  pair.writer.execute(`begin; ${INSERT} (1, 'a'); rollback`);
  expect(logged(pair)).toEqual([]);
});

test('the log follows renames, new and dropped columns, and a rebuilt table', () => {
  const pair = logging('create table item(id integer primary key, a, b)');
  pair.write(
    `${INSERT} (1, 2, 3); alter table item drop column a; alter table item add column c default 4`,
  );
  pair.write('alter table item rename column b to d; update item set d = 5');
  expect(logged(pair)).toEqual(['item:  -> 1,2,3', 'item: 1,3,4 -> 1,5,4']);
  pair.write(`begin; create table other(id integer primary key, e); insert into other select id, c from item; drop table item;
    alter table other rename to item; commit; update item set e = 6`);
  expect(logged(pair)).toEqual(['item: 1,4 -> 1,6']);
  pair.write('update item set e = 7; alter table item rename to thing; update thing set e = 8');
  expect(logged(pair)).toEqual(['thing: 1,6 -> 1,7', 'thing: 1,7 -> 1,8']);
  expect(() => pair.writer.execute('alter table thing drop column missing')).toThrow(
    'no such column',
  );
  pair.write(
    'begin; create index i on thing(e); savepoint s; drop table thing; rollback to s; commit; delete from thing',
  );
  expect(logged(pair)).toEqual(['thing: 1,8 -> ']);
  expect(pair.problem()).toBe('');
});

test('a change made by a trigger of the application is logged after the change that fired it', () => {
  const pair = logging('create table item(id integer primary key, n)');
  pair.write(`create trigger count after update of n on item when new.n < 3 begin update item set n = n + 1 where id = new.id; end;
    ${INSERT} (1, 0); update item set n = 1`);
  // The trigger does not fire itself again.
  expect(logged(pair)).toEqual(['item:  -> 1,0', 'item: 1,0 -> 1,1', 'item: 1,1 -> 1,2']);
});

test('values of all kinds, wide tables, and values that are too large', () => {
  const columns = Array.from({ length: 250 }, (_, i) => `"c ""${i}"`);
  const pair = logging(`create table item(${columns})`);
  const given = [
    "'t''é' || char(0, 10)",
    '9007199254740993',
    '1.0',
    '-9e999',
    "x'00ff'",
    'zeroblob(1000001)',
  ];
  pair.write(`insert into item(${columns.slice(0, 6)}) values (${given})`);
  const parts = String(one(pair.writer, 'select new from __quorate_row')).split('\n');
  const values = parts.flatMap((part) => JSON.parse(part));
  expect(values.slice(0, 7)).toEqual([
    "tt'é\0\n",
    '9007199254740993',
    '1.0',
    '-9.0e+999',
    "X'00FF'",
    '?',
    'NULL',
  ]);
  expect(values).toHaveLength(250);
});

test('the log keeps its newest 64 MiB', () => {
  const pair = logging('create table item(v)');
  pair.write(
    `with recursive n(i) as (select 1 union all select i + 1 from n where i < 150) ${INSERT.replace(' values', '')} select zeroblob(400000) from n`,
  );
  const kept = Number(one(pair.writer, 'select count(*) from __quorate_row'));
  expect(kept * 800_000).toBeGreaterThan(63e6);
  expect(kept * 800_000).toBeLessThan(70e6);
});

test('dropping the log table ends logging', () => {
  const pair = logging('create table item(v)');
  pair.write(`drop table __quorate_row; ${INSERT} (1)`);
  expect(one(pair.writer, "select count(*) from sqlite_schema where type <> 'table'")).toBe(0);
});
