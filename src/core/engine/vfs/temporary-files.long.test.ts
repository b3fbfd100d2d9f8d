import { expect, test } from 'vitest';
import { EnginePair, one } from '../../../../test/support/engine-pair.ts';
import { TemporaryDisk } from '../../../../test/support/temporary-disk.ts';

const NO_SPACE = expect.objectContaining({
  code: 'SQLITE_FULL',
  message: expect.stringContaining('no space for a temporary file'),
});

function filled(disk: TemporaryDisk): EnginePair {
  const k = new EnginePair({ temporaryFile: () => disk.file() }, { cachePages: 16 });
  k.write('create table t(a integer primary key, b)');
  k.write(
    'with recursive c(x) as (select 1 union all select x + 1 from c where x < 3000) insert into t select x, randomblob(500) from c',
  );
  return k;
}

test('a sort that outgrows its cache uses files, and leaves none', () => {
  const disk = new TemporaryDisk();
  const k = filled(disk);
  const before = disk.opened;
  k.write('create index t_b on t(b)');
  expect(disk.opened).toBeGreaterThan(before);
  k.write('create temp table copy as select * from t');
  expect(one(k.writer, 'select count(*) from t join copy using (a) where t.b = copy.b')).toBe(3000);
  k.write('drop table copy');
  k.write('vacuum');
  expect(k.problem()).toBe('');
  expect(k.end()).toBe(0);
  expect(disk.open).toBe(0);
});

test('a disk that is full ends the statement and nothing else', () => {
  const disk = new TemporaryDisk();
  const k = filled(disk);
  disk.roomBytes = disk.written + 500_000;
  expect(() => k.write('create index t_b on t(b)')).toThrow(NO_SPACE);
  expect(disk.open).toBe(0);
  disk.roomBytes = Number.POSITIVE_INFINITY;
  expect(one(k.writer, 'select count(*) from t')).toBe(3000);
  k.write('create index t_b on t(b)');
  expect(k.problem()).toBe('');
  expect(k.end()).toBe(0);
});

const ROWS = 20_000;
const CHANGES = [
  'update t set b = randomblob(1000)',
  'alter table t add column c default 1',
  'alter table t drop column c',
  'delete from t where a % 2 = 0',
];

function large(options: { cacheBytes?: number } = {}): { k: EnginePair; disk: TemporaryDisk } {
  const disk = new TemporaryDisk();
  const k = new EnginePair({ ...options, temporaryFile: () => disk.file() }, { cachePages: 16 });
  k.write('create table t(a integer primary key, b)');
  k.write(`with recursive c(x) as (select 1 union all select x + 1 from c where x < ${ROWS})
    insert into t select x, randomblob(1000) from c`);
  return { k, disk };
}

test('a statement that changes all pages takes no memory for their old content', () => {
  const { k, disk } = large();
  const before = k.engine.memory.buffer.byteLength;
  for (const sql of [`begin; ${CHANGES.join(';')}; rollback`, ...CHANGES, 'vacuum']) {
    k.write(sql);
    expect(k.engine.memory.buffer.byteLength - before, sql).toBeLessThan(2 ** 21);
    expect(disk.open, sql).toBe(0);
  }
  expect(one(k.writer, 'select count(*) from t')).toBe(ROWS / 2);
  expect(k.problem()).toBe('');
  expect(k.end()).toBe(0);
});

test('a full disk rolls back the statement, but not the rest of its transaction', () => {
  const { k, disk } = large();
  const sum = (): unknown => one(k.writer, 'select sum(a) from t');
  k.write('create table log(x)');
  for (const sql of [...CHANGES.slice(0, 1), 'delete from t where a % 3 > 0', 'vacuum']) {
    const all = sum();
    for (const room of [2 ** 20, 5 * 2 ** 20]) {
      for (const begin of sql === 'vacuum' ? [''] : ['', 'begin; insert into log values (1)']) {
        k.writer.execute(begin);
        disk.roomBytes = disk.written + room;
        expect(() => k.writer.execute(sql), sql).toThrow(NO_SPACE);
        disk.roomBytes = Number.POSITIVE_INFINITY;
        expect(sum(), sql).toBe(all);
        if (!k.writer.autocommit) k.writer.execute('commit');
        expect(k.problem(), sql).toBe('');
      }
    }
  }
  expect(disk.open).toBe(0);
  expect(k.end()).toBe(0);
});

test.each([
  'select count(distinct b) from t',
  'select max(n) from (select b, count(*) over (order by b rows unbounded preceding) as n from t)',
])('temporary tables of a query stay within the memory limit for caches: %s', (sql) => {
  const { k, disk } = large({ cacheBytes: 2 ** 21 });
  const before = k.engine.memory.buffer.byteLength;
  expect(one(k.writer, sql)).toBe(ROWS);
  expect(k.engine.memory.buffer.byteLength - before).toBeLessThan(2 ** 22);
  expect(disk.open).toBe(0);
});
