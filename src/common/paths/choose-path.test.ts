import { describe, expect, it } from 'vitest';
import type { Value } from '../base/index.ts';
import { choosePath, FAST_PATHS, type FastPath, type PathWork } from './choose-path.ts';
import { FastPaths } from './fast-paths.ts';

const statement = (sql: string, ...values: Value[]): PathWork => ({
  action: 'statement',
  sql,
  parameters: { kind: 'positional', values },
});
const ALL = Object.keys(FAST_PATHS) as FastPath[];

describe('without a fast path', () => {
  it.each([
    [statement('select 1'), 'reader', 'reader', 'session'],
    [statement('select changes()'), 'writer', 'writer', 'session'],
    [statement('with n as (select 1) delete from t'), 'writer', 'writer', 'session'],
    [statement('begin'), 'session', 'session', 'session'],
    [statement('create temp table t (a)'), 'session', 'session', 'session'],
    [{ action: 'script', sql: 'select 1; delete from t' }, 'writer', 'reader', 'session'],
    [{ action: 'describe', sql: 'delete from t' }, 'reader', 'reader', 'session'],
    [{ action: 'batch', mode: 'write' }, 'batch', 'batch', 'batch'],
    [{ action: 'batch', mode: 'deferred' }, 'batch', 'reader', 'batch'],
    [{ action: 'batch', mode: 'read' }, 'reader', 'reader', 'batch'],
    [{ action: 'schema' }, 'migration', 'migration', 'migration'],
    [{ action: 'dry-run' }, 'dry-run', 'dry-run', 'dry-run'],
  ] as const)('%j', (work, ...expected) => {
    const situations = ['leader', 'follower', 'connection'] as const;
    expect(situations.map((each) => choosePath(work, each))).toEqual(expected);
  });
});

describe('fast paths', () => {
  const READS = ['application-read', 'consensus-read'];
  const TRANSACTIONS = ['application-transaction', 'consensus-transaction'];

  it.each([
    ['select 1', 'leader', READS],
    ['select 1', 'follower', READS],
    ['select 1', 'borrowed', TRANSACTIONS],
    ['select 1', 'connection', []],
    ['select last_insert_rowid()', 'leader', []],
    ['pragma integrity_check', 'leader', []],
    ['pragma integrity_check', 'borrowed', []],
    ['delete from t', 'leader', []],
    ['delete from t', 'follower', []],
    ['delete from t', 'borrowed', TRANSACTIONS],
    ['create table t (a)', 'borrowed', []],
    ['savepoint a', 'borrowed', ['application-transaction']],
    ['/* now */ BEGIN IMMEDIATE TRANSACTION;', 'leader', TRANSACTIONS],
    ['begin exclusive', 'leader', TRANSACTIONS],
    ['begin', 'leader', ['consensus-transaction']],
    ['begin immediate; delete from t', 'leader', []],
    ['begin immediate', 'borrowed', []],
  ] as const)('%s, %s', (sql, situation, expected) => {
    const taken = ALL.filter((path) => choosePath(statement(sql), situation, path) === path);
    expect(taken).toEqual(expected);
  });

  it('take nothing above their limits', () => {
    const path = 'application-transaction';
    const { sqlLength, valueLength } = FAST_PATHS[path];
    const chosen = (work: PathWork): string => choosePath(work, 'borrowed', path);
    const longest = 'x'.repeat(valueLength);
    expect(chosen(statement('select ?'.padEnd(sqlLength), longest))).toBe(path);
    expect(chosen(statement('select ?'.padEnd(sqlLength + 1)))).toBe('session');
    expect(chosen(statement('select ?', `${longest}x`))).toBe('session');
    expect(chosen(statement('select ?', ...Array(5).fill(longest)))).toBe('session');
    const values = Array.from({ length: 257 }, (_, i): [string, Value] => [`p${i}`, i]);
    const parameters = { kind: 'named', values } as const;
    expect(chosen({ action: 'statement', sql: 'select :p0', parameters })).toBe('session');
  });

  it('are not offered again at once for a declined statement, unless they are forced', () => {
    const work = statement('select 1');
    const answers = [new FastPaths(), new FastPaths(['consensus-read'])].map((paths) => {
      paths.declined('select 1');
      return paths.takes('consensus-read', work, 'leader');
    });
    expect(answers).toEqual([false, true]);
    expect(new FastPaths([]).takes('consensus-read', work, 'leader')).toBe(false);
  });
});
