import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import { QuorateError } from '../../../common/base/index.ts';
import type { Connection } from '../index.ts';

let pair: EnginePair;
let db: Connection;

beforeEach(() => {
  pair?.end();
  pair = new EnginePair();
  db = pair.writer;
  db.execute(`create table item (id integer primary key, name text);
    insert into item (name) values ('Éclair'), ('50%'), ('12')`);
});

afterAll(() => pair.end());

function errorOf(sql: string): QuorateError {
  try {
    db.execute(sql);
  } catch (error) {
    if (error instanceof QuorateError) return error;
    throw error;
  }
  throw new Error(`${sql} has not failed`);
}

/** Returns the part of the advice for a statement that `pattern` captures. */
function advised(sql: string, pattern: RegExp): string {
  const { message } = errorOf(sql);
  expect(message).toMatch(pattern);
  return pattern.exec(message)?.[1] ?? '';
}

describe("SQLite's error keeps its message, code and offset, and gets advice", () => {
  test.each([
    ['select now()', 'no such function: now', 7, 'strftime'],
    ['select NOW ( )', 'no such function: NOW', 7, 'strftime'],
    ['create table t (a default now())', 'near "(": syntax error', 29, 'strftime'],
    ["select 1 where 1 > now() - INTERVAL '1 day'", `near "'1 day'": syntax error`, 36, '-1 day'],
    ['select id::text from item', 'unrecognized token: ":"', 9, 'CAST'],
    ["select name || '{}'::JSONB from item", 'unrecognized token: ":"', 19, 'json_set'],
    ["select name::jsonb || '{}' from item", 'unrecognized token: ":"', 11, 'json_set'],
    ["select DATE_TRUNC('day', name) from item", 'no such function: DATE_TRUNC', 7, 'strftime'],
    ["select 'é' :: int", 'unrecognized token: ":"', 12, 'CAST'],
    ["select 1 from item where name ilike 'a'", 'near "ilike": syntax error', 30, 'casefold'],
    ["select 1 where 'a' NOT ILIKE 'a'", 'near "ILIKE": syntax error', 23, 'casefold'],
    ["select name ilike /* */ 'a' from item", `near "'a'": syntax error`, 24, 'casefold'],
    ['select * from item for update', 'near "update": syntax error', 23, 'serializable'],
    ['select 1 where 1 FOR UPDATE SKIP LOCKED', 'near "FOR": syntax error', 17, 'serializable'],
    ['select * from item for no key update', 'near "no": syntax error', 23, 'serializable'],
    ['select * from item i for share', 'near "for": syntax error', 21, 'serializable'],
    ['truncate item', 'near "truncate": syntax error', 0, 'DELETE FROM'],
    ["select 'é'; /* */ TRUNCATE TABLE item", 'near "TRUNCATE": syntax error', 19, 'DELETE FROM'],
    ['-- dump\nSET statement_timeout = 0;', 'near "SET": syntax error', 8, 'quorate import'],
    ['-- dump\n\\restrict a1\n\nSET a = 0;', 'unrecognized token: "\\"', 8, 'quorate import'],
  ])('%s', (sql, own, offset, advice) => {
    const error = errorOf(sql);
    expect(error).toMatchObject({ code: 'SQLITE_ERROR', rawCode: 1, offset });
    const [first, ...added] = error.message.split(' - ');
    expect(first).toBe(own);
    expect(added.join()).toContain(advice);
  });

  test('a default with now() in parentheses, which fails only when it is used', () => {
    db.execute('create table t (a default (now()))');
    expect(errorOf('insert into t default values').message).toMatch(/now\(\) - .*strftime/);
  });
});

test.each([
  "select 'now() a::b ilike for update truncate' from",
  "select 1 from item where name 'ilike' 1",
  'select 1 from item where name "ilike" 1',
  'select name "ilike" 1 from item',
  'select name [ilike] 1 from item',
  'select name a -- ilike\n b from item',
  'select name a /* ilike */ b from item',
  'select * from item "for" update',
  'select * from item i /* for */ update',
  'select * from item i j for update',
  'select 1 1, id::text from item',
  'select 1 1 from item where name ilike 1',
  'select : from item',
  'select truncate(1.5)',
  'select 1 a truncate',
  '"truncate" item',
  '-- truncate\nselec 1',
  'select nowhere()',
  'select 1 where interval 1',
  'select now from item',
  'set statement_timeout = 5000',
])('there is no advice for %s', (sql) => {
  expect(errorOf(sql).message).not.toContain(' - ');
});

test('these words remain usable as names', () => {
  db.execute('create table truncate (ilike, now); insert into truncate values (1, 2)');
  expect(rows(db, 'select ilike, now for from truncate')).toEqual([[1, 2]]);
});

describe('following the advice works', () => {
  test('now()', () => {
    const now = advised('select now()', /with (\(.*\)),/);
    db.execute(`create table t (a default ${now}); insert into t default values`);
    const time = one(db, 'select a from t');
    expect(new Date(String(time)).toISOString()).toBe(time);
    expect(one(db, `select ${now}`)).toBe(time);
  });

  test('interval', () => {
    const earlier = advised("select 1 where now() - interval '1 day'", /with (\(.*\)),/);
    const days = `round(julianday() - julianday(${earlier}), 3)`;
    expect(one(db, `select ${days}`)).toBe(1);
  });

  test('::', () => {
    const cast = advised('select name::int from item', /write (.*) for ::/);
    const as = (type: string): string => cast.replace('value', 'name').replace('type', type);
    const sql = `select ${['INTEGER', 'REAL', 'TEXT'].map((type) => `quote(${as(type)})`)} from item where id = 3`;
    expect(rows(db, sql)).toEqual([['12', '12.0', "'12'"]]);
  });

  test('ILIKE', () => {
    const like = advised('select 1 where 1 ilike 1', /write (.*)$/);
    const sql = `select name from item where ${like.replace('(a)', '(name)').replace('(b)', '(?)')}`;
    expect(rows(db, sql, 'éCL%')).toEqual([['Éclair']]);
    expect(rows(db, sql, '%\\%')).toEqual([['50%']]);
  });

  test('FOR UPDATE', () => {
    const sql = 'select name from item where id = 3 FOR UPDATE';
    expect(one(db, sql.replace(advised(sql, /leave out (FOR \w+)/), ''))).toBe('12');
  });

  test('TRUNCATE, with the consequences that it names', () => {
    db.execute(`pragma foreign_keys = on;
      create table part (item references item on delete cascade); insert into part values (1);
      create table log (id);
      create trigger logged after delete on item begin insert into log values (old.id); end`);
    db.execute(advised('truncate item', /write (.*?)\./).replace('table', 'item'));
    const counts = ['item', 'part', 'log'].map((name) => one(db, `select count(*) from ${name}`));
    expect(counts).toEqual([0, 0, 3]);
  });
});
