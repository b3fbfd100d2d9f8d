import { afterEach, expect, test, vi } from 'vitest';
import { codeOf, EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { randomBelow, SeededRandom, THRESHOLDS } from '../../../common/base/index.ts';
import type { Connection } from '../../engine/index.ts';
import { ChangedTables } from './changed-tables.ts';

const LIST =
  'select json_group_array(json_array(tbl_name, rootpage)) from sqlite_schema where rootpage > 0';

const { exploredPages } = THRESHOLDS;
afterEach(() => {
  exploredPages.value = exploredPages.usual;
});

/** A database whose published versions are compared after each write. */
class Observed {
  readonly pair = new EnginePair();
  readonly clock = new ManualClock();
  readonly changed = new ChangedTables(this.clock);
  readonly reader: Connection;
  after = 0;

  constructor() {
    const { store } = this.pair;
    this.reader = this.pair.open({
      hooks: {
        changes: (version, after, tables) =>
          this.changed.changedAfter(store, version, after, tables),
      },
    });
  }

  /** Names of the tables that have changed since `after`, sorted. */
  look(after = this.after): string {
    const text = String(one(this.reader, `select quorate_changes(${after}, (${LIST}))`));
    const { index, tables } = JSON.parse(text) as { index: number; tables: string[] };
    this.after = index;
    return tables.sort().join();
  }

  write(sql: string): string {
    this.pair.write(sql);
    return this.look();
  }
}

test('names what has changed: rows, long values, keys without row ids, and what is renamed or dropped (TOLD)', () => {
  const db = new Observed();
  db.pair.write(
    'create table a (x); create table b (x); create table c (k primary key, x) without rowid',
  );
  expect(db.look()).toBe('a,b,c,sqlite_schema');
  expect(db.look()).toBe('');
  expect(db.write('insert into a values (1)')).toBe('a');
  expect(db.write('insert into b values (zeroblob(100000))')).toBe('b');
  expect(db.write('update b set x = zeroblob(99999) || x')).toBe('b');
  expect(db.write("insert into c values ('k', 1)")).toBe('c');
  expect(db.write('insert into a values (2); delete from c')).toBe('a,c');
  expect(db.write('update a set x = 3 where x = 7')).toBe('');
  expect(db.write('create index i on a (x)')).toBe('a,sqlite_schema');
  expect(db.write('create view v as select 1')).toBe('sqlite_schema');
  expect(db.write('alter table a rename to d')).toBe('a,d,sqlite_schema');
  expect(db.write('drop table d')).toBe('d,sqlite_schema');
  expect(db.write('insert into b values (1)')).toBe('b');
});

test.each([
  ['without rowid', 990, 1_030],
  ['', 4_045, 4_070],
])('sees a change of the last byte of a row that just overflows its page %s', (kind, from, to) => {
  const db = new Observed();
  db.pair.write(`create table a (k integer primary key, x) ${kind}`);
  for (let bytes = from; bytes <= to; bytes++) {
    db.write(`delete from a; insert into a values (5, printf('%.${bytes}c', 'a'))`);
    expect([bytes, db.write("update a set x = substr(x, 2) || 'b'")]).toEqual([bytes, 'a']);
  }
});

test('follows a long value whose last page is absent, as pages of zeroes are after a restart', () => {
  const db = new Observed();
  const { memory } = db.pair.store;
  const pageIn = memory.pageIn.bind(memory);
  vi.spyOn(memory, 'pageIn').mockImplementation((root, number) => {
    const page = pageIn(root, number);
    return page?.some((byte) => byte !== 0) ? page : undefined;
  });
  db.pair.write('create table a (x); create table b (x); insert into b values (zeroblob(10000))');
  expect(db.look()).toBe('a,b,sqlite_schema');
  expect(db.write("update b set x = cast(zeroblob(9999) || x'01' as blob)")).toBe('b');
});

test('reports all tables as changed to a client whose position is older than the tracking', () => {
  const db = new Observed();
  db.pair.write('create table a (x); create table b (x)');
  db.look();
  const before = db.after;
  db.write('insert into a values (1)');
  expect(db.look(before)).toBe('a');
  // Tracking outlasts any time without changes, but not a change about which nobody asks.
  db.clock.advance(600_000);
  expect(db.write('insert into a values (2)')).toBe('a');
  db.pair.write('insert into a values (3)');
  db.clock.advance(30_000);
  expect(db.look(before)).toBe('a,b,sqlite_schema');
  db.changed.close();
  expect(db.pair.end()).toBe(0);
});

test.each(["'t'", "'[['", "'{}'", "'[1]'", `'[["a"]]'`, `'[["a", -1]]'`, `'[[1, 2]]'`])(
  'refuses %s as list of tables: an error of anything but SQL would end the node',
  (tables) => {
    const db = new Observed();
    db.pair.write('create table a (x)');
    expect(
      codeOf(() => one(db.reader, `select quorate_changes(0, ${tables}) from sqlite_schema`)),
    ).toBe(1);
    expect(db.look()).toBe('a,sqlite_schema');
    db.changed.close();
    expect(db.pair.end()).toBe(0);
  },
);

/** Returns a database with two tables of 3,000 leaves, whose first rows overflow, and a small table. Tracking has not begun. */
function largeDatabase(): Observed {
  const db = new Observed();
  for (const table of ['a', 'b']) {
    db.pair.write(`create table ${table} (id integer primary key, x, n);
      with recursive c(i) as (select 1 union all select i + 1 from c where i < 3000)
      insert into ${table} select i, randomblob(iif(i % 1000 = 0, 10000, 3000)), 2 from c`);
  }
  db.pair.write('create table small (x)');
  return db;
}

test('reads only a few pages of a large database, and still tells its tables apart', () => {
  const db = largeDatabase();
  const pageIn = vi.spyOn(db.pair.store.memory, 'pageIn');
  expect(db.look()).toBe('a,b,small,sqlite_schema');
  expect(db.write('insert into small values (zeroblob(20000))')).toBe('small');
  expect(db.write('delete from small')).toBe('small');
  expect(db.write('update b set n = 3 where id = 2500')).toBe('b');
  expect(db.write('update a set n = 3 where id = 1500')).toBe('a');
  expect(db.write('delete from a where id = 2000')).toBe('a');
  expect(pageIn.mock.calls.length).toBeLessThan(200);
});

test('names all tables that may have an overwritten overflow page, until it has found the page a few reads at a time (TOLD)', () => {
  const db = largeDatabase();
  db.look();
  const pageIn = vi.spyOn(db.pair.store.memory, 'pageIn');
  const answers = new Set<string>();
  for (let step = 0; step < 30; step++) {
    db.pair.write('update b set n = n + 1 where id = 1000');
    pageIn.mockClear();
    answers.add(db.look());
    expect(pageIn.mock.calls.length).toBeLessThan(2 * exploredPages.value);
  }
  expect([[...answers].at(0), [...answers].at(-1)]).toEqual(['a,b', 'b']);
});

/** Two tables with row ids, one of them with an index, and two whose long keys are in interior pages, too. */
const DEFINITIONS = {
  a: 'create table a (id integer primary key, x)',
  b: 'create table b (id integer primary key, x); create index of_b on b (x)',
  c: 'create table c (id text primary key, x) without rowid',
  d: 'create table d (id text primary key, x) without rowid; create index of_d on d (x, id)',
} as const;
const TABLES = ['a', 'b', 'c', 'd'] as const;

type Table = (typeof TABLES)[number];

function filled(random: SeededRandom, table: Table, count: number, bytes: number): string {
  const id = table < 'c' ? 'null' : `printf('%0800d', ${randomBelow(random, 1_000)} + i * 1000)`;
  return `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count})
    insert or ignore into ${table} select ${id}, randomblob(${bytes}) from n`;
}

/** A random statement, and the table that it may change. */
function drawn(random: SeededRandom): readonly [sql: string, table: Table] {
  const table = TABLES[randomBelow(random, TABLES.length)];
  const bytes = [10, 300, 5_000, 14_000][randomBelow(random, 4)];
  const some = `select id from ${table} order by random() limit ${[1, 60][randomBelow(random, 2)]}`;
  const kind = randomBelow(random, 12);
  const count = 1 + randomBelow(random, bytes > 1_000 ? 5 : 300);
  if (kind < 4) return [filled(random, table, count, bytes), table];
  if (kind < 6) return [`delete from ${table} where id in (${some})`, table];
  // Changes only the last bytes: those of an overflow page, which SQLite writes in place.
  if (kind < 11) {
    const x = 'cast(substr(x, 1, length(x) - 4) || randomblob(4) as blob)';
    return [`update ${table} set x = ${x} where id in (${some})`, table];
  }
  return [`drop table ${table}; ${DEFINITIONS[table]}`, table];
}

/** An import grows, is processed and emptied, and another table reuses its pages. */
function imported(random: SeededRandom): readonly (readonly [sql: string, table: Table])[] {
  const first = randomBelow(random, TABLES.length);
  const [from, to] = [TABLES[first], TABLES[(first + 1 + randomBelow(random, 3)) % 4]];
  return [
    [filled(random, from, 10 + randomBelow(random, 40), 10), from],
    [`delete from ${from}`, from],
    [filled(random, to, 1 + randomBelow(random, 20), 10), to],
  ];
}

/** Writes at random, and compares the reported tables with those whose content differs. `restartSteps`: how often tracking begins anew. */
function compareWithContent(seed: number, vacuum: string, restartSteps?: number): void {
  const random = new SeededRandom(seed);
  const db = new Observed();
  db.pair.write(`pragma auto_vacuum = ${vacuum}`);
  for (const table of TABLES) db.pair.write(DEFINITIONS[table]);
  db.pair.write('create table __quorate_lock (x)');
  db.look();
  const content = (): string[] =>
    TABLES.map((table) =>
      JSON.stringify(rows(db.reader, `select id, hex(x) from ${table} order by id`)),
    );
  let before = content();
  for (let step = 0; step < 70; step++) {
    if (restartSteps !== undefined && step % restartSteps === 0) {
      db.changed.close();
      db.look();
    }
    const written = new Set<string>();
    const writes = randomBelow(random, 4) === 0 ? imported(random) : [drawn(random)];
    for (const [sql, table] of writes) {
      db.pair.write(sql);
      written.add(table);
      if (vacuum === 'incremental') db.pair.write('pragma incremental_vacuum(5)');
    }
    db.pair.write('insert into __quorate_lock values (randomblob(50))');
    const told = new Set(db.look().split(','));
    const after = content();
    for (const [i, table] of TABLES.entries()) {
      if (after[i] !== before[i])
        expect([step, table, told.has(table)]).toEqual([step, table, true]);
      // A table that VACUUM moves in the file is reported, too.
      if (told.has(table) && vacuum === 'none' && exploredPages.value === exploredPages.usual)
        expect([step, table, written.has(table)]).toEqual([step, table, true]);
    }
    before = after;
  }
}

test.each([
  [104, 'none'],
  [108, 'none'],
  [152, 'none'],
  [156, 'none'],
  [130, 'full'],
  [127, 'incremental'],
])('no change is left out, and no other table is named: seed %d', (seed, vacuum) => {
  compareWithContent(seed, vacuum);
});

test.each(seedsOr(12))('no change is left out while most pages are unread: seed %d', (seed) => {
  exploredPages.value = [0, 1, 3, 20][seed % 4];
  compareWithContent(
    seed,
    ['none', 'none', 'full', 'incremental', 'none'][seed % 5],
    [4, 15, 35][seed % 3],
  );
});
