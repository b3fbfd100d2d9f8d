import { expect, test } from 'vitest';
import { EnginePair, one, testEngine } from '../../../../test/support/engine-pair.ts';
import { TemporaryDisk } from '../../../../test/support/temporary-disk.ts';
import { PageStore, SlotArena } from '../../pages/index.ts';
import type { Connection } from '../connections/connection.ts';

const MIB = 2 ** 20;
const SORTED_JOIN = 'select * from t, t as u order by t.b || u.b';

const exceeds = (code: string, limit: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(limit) });

/** A database of 3 MB, with next to no allowance beyond what its size earns it. */
function limited(freeDiskBytes?: (disk: TemporaryDisk) => number) {
  const disk = new TemporaryDisk();
  const limits = { temporaryBytes: 100_000, statementMemoryBytes: 16 * MIB };
  const options = {
    temporaryFile: () => disk.file(),
    limits,
    cacheBytes: MIB,
    freeDiskBytes: freeDiskBytes && (() => freeDiskBytes(disk)),
  };
  const pair = new EnginePair(options, { cachePages: 16 });
  pair.write('create table t (a integer primary key, b)');
  pair.write(`with recursive n(x) as (select 1 union all select x + 1 from n where x < 6000)
    insert into t select x, randomblob(450) from n`);
  return { pair, disk };
}

test('a sorted join without its condition fails early, each time, and leaves no file (E12)', () => {
  const { pair, disk } = limited();
  for (let round = 0; round < 3; round++) {
    const before = disk.written;
    expect(() => one(pair.writer, SORTED_JOIN)).toThrow(exceeds('SQLITE_FULL', 'temporaryBytes'));
    expect(disk.written - before).toBeLessThan(16 * MIB);
    expect(disk.open).toBe(0);
    expect(one(pair.writer, 'select count(distinct b) from t')).toBe(6000);
  }
});

test('a sort may exceed the limit by a third of the free disk space, if that is measured (E12)', () => {
  const diskBytes = 120 * MIB;
  const { pair, disk } = limited(({ written }) => diskBytes - written);
  expect(() => one(pair.writer, SORTED_JOIN)).toThrow(exceeds('SQLITE_FULL', 'the disk can spare'));
  expect(disk.written).toBeGreaterThan(diskBytes / 4);
  expect(disk.written).toBeLessThan(diskBytes / 2);
  const sortsTwentyMegabytes = 'select t.a from t, t as u where u.a <= 4 order by t.b || u.b';
  expect(() => one(limited().pair.writer, sortsTwentyMegabytes)).toThrow('temporaryBytes');
  expect(one(limited(() => diskBytes).pair.writer, sortsTwentyMegabytes)).toBeGreaterThan(0);
});

test('work on the whole database fits, also on what its transaction has just added (E12)', () => {
  const { pair } = limited();
  const doubling = 'insert into t (b) select randomblob(450) from t;';
  pair.write(`begin; ${doubling.repeat(3)} create index t_b on t (b); commit`);
  pair.write('begin; savepoint s; update t set b = randomblob(450); reindex; commit');
  pair.write('vacuum');
  expect(one(pair.writer, 'select count(*) from t')).toBe(48_000);
  expect(pair.problem()).toBe('');
});

test('temporary tables count together, and only against their own connection (E12)', () => {
  const { pair } = limited();
  let copies = 0;
  expect(() => {
    for (; copies < 20; copies++) pair.write(`create temp table c${copies} as select * from t`);
  }).toThrow(exceeds('SQLITE_FULL', 'temporaryBytes'));
  expect(one(pair.writer, `select count(*) from t natural join c${copies - 1}`)).toBe(6000);
  expect(one(pair.open({ cachePages: 16 }), 'select count(distinct b) from t')).toBe(6000);
  pair.write('drop table c0; create temp table again as select * from t limit 3000');
  pair.write('delete from t where a > 3000');
});

test('a statement that needs too much memory fails, and repeating it takes no more (E12)', () => {
  const { pair } = limited();
  const values = Array.from({ length: 40 }, (_, at) => `hex(zeroblob(${MIB + at}))`);
  for (const connection of [pair.writer, pair.open({ cachePages: 16 }), pair.writer]) {
    expect(() => one(connection, `select ${values}`)).toThrow(
      exceeds('SQLITE_NOMEM', 'statementMemoryBytes'),
    );
    expect(pair.engine.memory.buffer.byteLength).toBeLessThan(28 * MIB);
    expect(one(connection, `select length(${values[0]})`)).toBe(2 * MIB);
  }
});

/** Leaves a query unfinished on new connections until one is refused. Returns those that were not, and the error. */
function crowd(open: () => Connection, sql: string) {
  const holders: Connection[] = [];
  while (holders.length < 40) {
    const connection = open();
    try {
      const statement = connection.prepare(sql);
      statement?.step();
      statement?.pause();
      holders.push(connection);
    } catch (error) {
      connection.close();
      return { holders, error };
    }
  }
  return { holders, error: undefined };
}

const sorted = (mebibytes: number) =>
  `with recursive n(x) as (select 1 union all select x + 1 from n where x < ${mebibytes * 256})
    select x, randomblob(4000) as b from n order by b`;
const wide = (mebibytes: number) => `select 1, randomblob(${mebibytes * MIB})`;

test.each([
  ['temporaryBytes', 'SQLITE_FULL', sorted],
  ['statementMemoryBytes', 'SQLITE_NOMEM', wide],
])('many connections share %s, and leave some to others (E12)', (limit, code, query) => {
  const engine = testEngine({ limits: { [limit]: 16 * MIB }, cacheBytes: MIB });
  const [greedy, other] = [0, 1].map(() => new PageStore(new SlotArena()));
  const open = (store = new PageStore(new SlotArena())) => engine.open(store, { cachePages: 16 });
  for (let round = 0; round < 2; round++) {
    const { holders, error } = crowd(() => open(greedy), query(5));
    expect(holders).toHaveLength(4);
    expect(error).toEqual(exceeds(code, limit));
    expect(String(error)).toContain('fewer large statements');
    expect(one(open(greedy), query(2))).toBeTypeOf('number');
    expect(one(open(other), query(5))).toBeTypeOf('number');
    expect(crowd(open, query(6)).holders).toHaveLength(1);
    engine.closeAll();
  }
});

test('temporary tables share the quota of their database, whichever connection has them (E12)', () => {
  const counting = { countsTemporaryTables: true };
  const pair = new EnginePair({}, counting);
  pair.engine.databasePages = 200;
  const second = pair.open(counting, 'head');
  const table = (name: string, pages: number) =>
    `create table ${name} as select zeroblob(${pages * 4092})`;
  const full = exceeds('SQLITE_FULL', 'its temporary tables');
  pair.write(`${table('a', 50)}; ${table('temp.b', 100)}`);
  second.execute("attach '' as other");
  for (const name of ['c', 'temp.c', 'other.c'])
    expect(() => pair.write(table(name, 100), second), name).toThrow(full);
  pair.write('vacuum; drop table b');
  for (const [begin, end] of [
    ['begin', 'rollback'],
    ['select 1', 'detach other'],
  ]) {
    second.execute(`${begin}; ${table('other.c', 100)}`);
    expect(() => pair.write(table('c', 100))).toThrow(full);
    second.execute(end);
    expect(pair.engine.pagesAllowed(pair.store)).toBe(200);
  }
  second.execute(table('temp.c', 100));
  second.close();
  pair.write(table('c', 145));
  pair.write(table('temp.small', 10), pair.open(counting, 'head'));
  expect(pair.problem()).toBe('');
});

test('no more statements are cached once the heap is large (E12)', () => {
  const { engine, writer } = new EnginePair({ limits: { engineBytes: 8 * MIB } });
  writer.library.allocate(8 * MIB);
  const before = engine.usedBytes;
  for (let i = 0; i < 20; i++) expect(one(writer, `select ${i}, '${'x'.repeat(100_000)}'`)).toBe(i);
  expect(engine.usedBytes - before).toBeLessThan(MIB);
});

const LONG = 'x'.repeat(500_000);

test.each([
  ['views', `create temp view v# as select '${LONG}'`],
  ['attached views', `create view other.v# as select '${LONG}'`],
  ['triggers', `create trigger temp.r# after insert on t begin select '${LONG}'; end`],
  ['columns', `alter table u add c# default '${LONG}'`],
  ['savepoints', `savepoint ${LONG}`],
])('a connection cannot keep any amount of %s (E12)', (_, sql) => {
  const pair = new EnginePair({ limits: { statementMemoryBytes: 4 * MIB } });
  pair.write("create table t (a); create temp table u (a); attach '' as other");
  expect(() => {
    for (let i = 0; i < 12; i++) pair.write(sql.replace('#', `${i}`));
  }).toThrow(exceeds('SQLITE_NOMEM', 'temporary schema and savepoints'));
  pair.write('drop table u');
  pair.open().execute('savepoint s; create temp table u (a); release s');
  pair.writer.close();
  expect(pair.engine.chargedBytes.memory).toBe(0);
});

test('many small temporary objects count, but the main schema does not (E12)', () => {
  const pair = new EnginePair({ limits: { statementMemoryBytes: 4 * MIB } });
  for (let i = 0; i < 10; i++) pair.write(`create view main${i} as select '${LONG}'`);
  pair.write('create temp table u (a); drop table u');
  expect(pair.engine.chargedBytes.memory).toBe(0);
  expect(() => {
    for (let i = 0; i < 500; i++)
      pair.write(`create temp view v${i} as select '${LONG.slice(0, 10_000)}'`);
  }).toThrow(exceeds('SQLITE_NOMEM', 'temporary schema and savepoints'));
});

test('dropped objects and the savepoints of ended transactions stop counting (E12)', () => {
  const pair = new EnginePair({ limits: { statementMemoryBytes: 4 * MIB } });
  for (let i = 0; i < 12; i++)
    pair.write(`savepoint ${LONG}; create temp view v as select '${LONG}'; drop view v; commit`);
  pair.write('create temp table u (a)');
  expect(pair.engine.chargedBytes.memory).toBe(0);
});

test.each(['cache_spill = off', 'temp.cache_spill = 1000000', 'temp.temp_store = memory'])(
  'pragma %s does not keep temporary tables in memory (E12)',
  (setting) => {
    const { pair } = limited();
    pair.write(`pragma ${setting}; create temp table u (a, b); pragma ${setting}; begin`);
    expect(() => pair.write('insert into u select * from t;'.repeat(10))).toThrow(
      exceeds('SQLITE_FULL', 'temporaryBytes'),
    );
  },
);

test('compiling a statement counts as its memory (E12)', () => {
  const { pair } = limited();
  pair.write(`create view v as select '${LONG}' as x`);
  expect(() => pair.writer.prepare(`select 1${', (select x from v)'.repeat(100)}`)).toThrow(
    exceeds('SQLITE_NOMEM', 'statementMemoryBytes'),
  );
  expect(one(pair.writer, 'select length(x) from v')).toBe(LONG.length);
});
