import { describe, expect, it } from 'vitest';

import { classify } from '../sql/index.ts';
import { placementOf } from './placement.ts';

const placed = (sql: string): string => placementOf(classify(sql));

describe('placementOf', () => {
  it.each([
    ['select 1', 'reader'],
    [' /* begin */ SELECT 1', 'reader'],
    ['with x as (select 1) select * from x', 'reader'],
    ["with x as (select 1), y(b) as (values (1)) select replace('a', 'delete', 1)", 'reader'],
    ['with x as (select 1) insert into t select * from x', 'shared'],
    ['WITH RECURSIVE x(a) AS NOT MATERIALIZED (VALUES (1)) /* select */ DELETE FROM t', 'shared'],
    ['with replace as (select 1) select * from replace', 'reader'],
    ["select 'changes()'", 'reader'],
    ['create table reading(temp)', 'shared'],
    ['select last_insert_rowid()', 'shared'],
    ['select changes ()', 'shared'],
    ['insert into t values(1)', 'shared'],
    ['replace into t values(1)', 'shared'],
    ['explain begin', 'reader'],
    ['explain query plan select 1', 'reader'],
    ['explain pragma foreign_keys = off', 'state'],
    ['begin', 'begin'],
    ['BEGIN IMMEDIATE', 'begin'],
    ['savepoint a', 'begin'],
    ['commit', 'end'],
    ['rollback to a', 'end'],
    ["attach '' as x", 'state'],
    ['create table t(a)', 'shared'],
    ['create temp table t(a)', 'state'],
    ['create table if not exists temp.t(a)', 'state'],
    ['create table "temp".t(a)', 'state'],
    ['pragma foreign_keys', 'reader'],
    ['pragma foreign_keys = off', 'state'],
    ['pragma main.foreign_keys(off)', 'state'],
    ['pragma table_info(t)', 'reader'],
    ['pragma main.table_info(t)', 'reader'],
    ['pragma user_version', 'reader'],
    ['pragma user_version = 3', 'shared'],
    ['pragma incremental_vacuum', 'shared'],
    ['pragma busy_timeout = 5000', 'reader'],
    ['pragma temp_store = memory', 'reader'],
    ['pragma wal_checkpoint(truncate)', 'reader'],
    ['pragma shrink_memory', 'state'],
    ['', 'reader'],
    ['vacuum', 'shared'],
  ])('%s', (sql, expected) => {
    expect(placed(sql)).toBe(expected);
  });

  it('looks at a long run of comments in linear time', () => {
    expect(placed(`${'/* */'.repeat(20_000)} insert`)).toBe('shared');
    expect(placed('-'.repeat(100_000))).toBe('reader');
    expect(placed(`${' ;'.repeat(10_000_000)}insert`)).toBe('shared');
  });

  it('knows the ends of a transaction', () => {
    expect(classify('ROLLBACK;').kind).toBe('rollback');
    expect(classify('rollback transaction to savepoint a').kind).toBe('rollback to');
    expect(classify('end transaction').kind).toBe('commit');
    expect(classify('release a').kind).toBe('release');
  });
});
