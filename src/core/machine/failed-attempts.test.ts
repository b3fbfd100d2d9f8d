import { describe, expect, it } from 'vitest';
import { loadSqlite } from '../../../proof/sim/platform.ts';
import { ForkClient, forksOf } from '../../../test/support/machine/fork-client.ts';
import { ReaderWorld, World } from '../../../test/support/machine/world.ts';
import { LIMITS, SeededRandom, Threshold } from '../../common/base/index.ts';
import { LOGGED, ROW_LOG_TABLES } from '../../common/sql/index.ts';
import type { ReadEnvironment } from './fork/connection-pool.ts';
import { Forks } from './fork/forks.ts';
import { ShortReader } from './fork/short-reader.ts';

function ready(...schema: readonly string[]): World {
  const world = new World();
  world.lead();
  for (const sql of schema) world.run(sql);
  world.settle();
  return world;
}

function stored(world: World, sql: string): unknown[] {
  world.settle();
  return new ReaderWorld(world.machine.directory, world.clock).rows(sql).flat().map(Number);
}

function published({ machine, clock }: World): ReadEnvironment {
  const { engineBytes } = LIMITS;
  const random = new SeededRandom(3);
  return { module: loadSqlite, clock, random, directory: () => machine.directory, engineBytes };
}

const shortForks = (world: World): Forks => Forks.short(published(world));
const applicationForks = (world: World): Forks =>
  Forks.forTransactions(published(world), { budget: { progress: 1e9, pages: new Threshold(1e9) } });

const ACCOUNTS = [
  'create table account (id integer primary key, cents integer, factor real) strict',
  'insert into account values (1, 100, 2), (2, 101, 0.5)',
];
/** Doubles the first account, and is refused at the second. */
const HALFWAY = 'update account set cents = cents * factor';

describe('a failed attempt leaves nothing behind (M21)', () => {
  it('in a fork, when a value exceeds the limit of its thread', () => {
    const world = ready(
      'create table product (id integer primary key, price, description)',
      "insert into product values (1, 100, 'a'), (2, 100, 'b'), (3, 100, hex(zeroblob(10000)))",
    );
    const client = new ForkClient(world, 1, shortForks(world));
    client.begin();
    client.run('update product set price = price + 1 where id = 1');
    expect(client.run('update product set price = price + 10')).toEqual({ rows: [], affected: 3 });
    client.commit();
    expect(client.here).toBe(1);
    expect(stored(world, 'select price from product')).toEqual([111, 110, 110]);
  });

  it.each([
    ['table doc (body)', 2],
    ['virtual table doc using fts5 (body)', 1],
  ])('in a fork, where 2 ms are too long only for FTS5: %s', (table, here) => {
    const world = ready(`create ${table}`);
    const fill = `with recursive n (i) as (select 1 union all select i + 1 from n limit 50)
      insert into doc select i from n`;
    const times: number[] = [];
    const limit = { statementMs: 3, nowMs: () => times.pop() ?? 2 };
    const client = new ForkClient(world, 1, Forks.forTransactions(published(world), limit));
    client.begin();
    client.run(fill);
    times.push(0);
    client.run(fill);
    client.commit();
    expect(client.here).toBe(here);
    expect(stored(world, 'select count(*) from doc')).toEqual([100]);
  });

  it('in a fork, when a write without loops fails in its trigger', () => {
    const world = ready(
      'create table item (id integer primary key, count, text)',
      'create table history (text)',
      'create trigger noted after update on item begin insert into history values (new.text || new.text); end',
      "insert into item values (1, 0, 'a'), (2, 0, hex(zeroblob(5000)))",
    );
    const client = new ForkClient(world, 1, shortForks(world));
    client.begin();
    for (const id of [1, 2]) client.run(`update item set count = count + 1 where id = ${id}`);
    client.commit();
    expect(client.here).toBe(1);
    expect(stored(world, 'select count from item')).toEqual([1, 1]);
    expect(stored(world, 'select length(text) from history')).toEqual([2, 20_000]);
  });

  it.each(['a fork', 'the SQL thread'])('on %s, when a STRICT table refuses a row', (place) => {
    const world = ready(...ACCOUNTS);
    const client = new ForkClient(world, 1, forksOf(world));
    if (place === 'a fork') client.begin();
    else client.onSqlThread('begin');
    client.run('insert into account values (3, 7, 1)');
    expect(client.run(HALFWAY)).toBe('SQLITE_CONSTRAINT');
    client.commit();
    expect(stored(world, 'select cents from account')).toEqual([100, 101, 7]);
  });

  it.each(['trigger', 'temp trigger'])('when a %s is newer than the cached statement', (kind) => {
    const world = ready(...ACCOUNTS, 'create table deposit (cents)');
    const client = new ForkClient(world, 1, forksOf(world));
    const deposit = 'insert into deposit values (0.5)';
    client.run('begin');
    client.run(deposit);
    client.run(
      `create ${kind} paid after insert on deposit begin update account set cents = new.cents; end`,
    );
    expect(client.run(deposit)).toBe('SQLITE_CONSTRAINT');
    client.commit();
    expect(stored(world, 'select count(*) from deposit')).toEqual([1]);
  });

  it('in a fork that goes on after the leader has refused its commit', () => {
    const world = ready(...ACCOUNTS);
    const client = new ForkClient(world, 1, forksOf(world));
    client.begin();
    client.run('insert into account values (3, 7, 1)');
    client.fork?.leave();
    expect(client.run('update account set cents = cents + 1')).toEqual({ rows: [], affected: 3 });
    client.commit();
    expect(stored(world, 'select cents from account')).toEqual([101, 102, 8]);
  });

  it('among concurrent writes, when a STRICT table refuses a row', () => {
    const world = ready(...ACCOUNTS);
    const requests = world.together([['insert into account values (3, 7, 1)'], [HALFWAY]]);
    expect(requests.map((request) => world.code(request))).toEqual(['done', 'SQLITE_CONSTRAINT']);
    expect(stored(world, 'select cents from account')).toEqual([100, 101, 7]);
  });

  it('among concurrent writes, when SQLite rolls back its transaction for a row that is too long', () => {
    const world = ready('create table item (id integer primary key, a, b)');
    const half = `zeroblob(${LIMITS.valueBytes / 2})`;
    const rows = ['1, 1, 1', `2, ${half}, ${half}`, '3, 1, 1'];
    const requests = world.together(rows.map((row) => [`insert into item values (${row})`]));
    expect(requests.map((request) => world.code(request))).toEqual([
      'done',
      'SQLITE_TOOBIG',
      'done',
    ]);
    expect(stored(world, 'select id from item')).toEqual([1, 3]);
  });

  it('or its error says that the outcome is unknown, when FAIL keeps the work of a trigger', () => {
    const world = ready(
      'create table item (name unique)',
      'create table tried (name)',
      'create trigger noted before insert on item begin insert into tried values (1); end',
      "insert into item values ('a')",
    );
    const of = { session: 1 };
    world.run('begin', [], of);
    const outcomes = ['abort', 'fail'].map((mode) => {
      const end = world.end(world.statement(`insert or ${mode} into item values ('a')`, [], of));
      return end.kind === 'failed' ? end.failure.outcome : end.kind;
    });
    world.run('commit', [], of);
    expect(outcomes).toEqual([undefined, 'unknown']);
    expect(stored(world, 'select count(*) from tried')).toEqual([2]);
  });
});

describe('a limit of a fast path is never visible (M22)', () => {
  const CHECKS = ['pragma integrity_check', 'select * from pragma_integrity_check'];

  it.each(CHECKS)('%s on a table with long values', (sql) => {
    const world = ready(
      'create virtual table note using fts5 (text)',
      'insert into note values (hex(zeroblob(10000)))',
    );
    const reader = new ShortReader(shortForks(world));
    expect(reader.read('main.db', '', sql, (statement) => statement.step())).toBeUndefined();
  });

  // Each exceeds the fork's limit on length, for which SQLite rolls back the whole transaction.
  describe.each([
    ['consensus', shortForks],
    ['application', applicationForks],
  ])('a long value in a later write on the %s thread', (thread, forks) => {
    it.each([
      ['update item set count = 1 where id = 2', 80_000, thread === 'application'],
      ['update item set count = 1, text = zeroblob(90000) where id = 2', 90_000, false],
      [
        'update item set count = 1, text = text || text where id = 2',
        160_000,
        thread === 'application',
      ],
    ])('%s', (sql, length, staysHere) => {
      const world = ready(
        'create table item (id integer primary key, count, text)',
        "insert into item values (1, 0, 'a'), (2, 0, hex(zeroblob(40000)))",
      );
      const client = new ForkClient(world, 1, forks(world));
      client.begin();
      client.run('update item set count = 1 where id = 1');
      expect(client.run(sql)).toEqual({ rows: [], affected: 1 });
      expect(client.here).toBe(staysHere ? 2 : 1);
      // The limit holds again.
      client.run('select text from item where id = 2');
      expect(client.here).toBe(staysHere ? 2 : 1);
      client.commit();
      expect(stored(world, 'select count, length(text) from item')).toEqual([1, 1, 1, length]);
    });
  });

  it('an entry of the row log that is too long for a fork', () => {
    const world = ready(
      'create table item (id integer primary key, count, text)',
      "insert into item values (1, 0, 'a'), (2, 0, hex(zeroblob(20000)))",
      ...ROW_LOG_TABLES,
      `create view ${LOGGED}item as select 1`,
    );
    const client = new ForkClient(world, 1, applicationForks(world));
    client.begin();
    const answers = [1, 2].map((id) => client.run(`update item set count = 1 where id = ${id}`));
    client.commit();
    expect([client.here, ...answers]).toEqual([1, ...Array(2).fill({ rows: [], affected: 1 })]);
    expect(stored(world, "select count(*) from __quorate_row where name = 'item'")).toEqual([2]);
  });

  it.each([
    `select json_patch('{"a":1}', '{"b":2}') ->> 'b'`,
    `select 2 where 'a' not like '${'%b'.repeat(40)}'`,
  ])('an operation that could hold the thread of the application: %s', (sql) => {
    const world = ready(...ACCOUNTS);
    const client = new ForkClient(world, 1, applicationForks(world));
    client.begin();
    expect([client.run(sql), client.here]).toEqual([{ rows: [[2]], affected: 0 }, 0]);
  });

  it('a check that runs out of pages in a fork', () => {
    const tables = Array.from({ length: 6 }, (_, i) => `create table t${i} (a unique)`);
    for (let pages = 0; pages < 16; pages++) {
      const world = ready(...tables);
      const client = new ForkClient(
        world,
        1,
        forksOf(world, { budget: { progress: 1e9, pages: new Threshold(pages) } }),
      );
      client.begin();
      expect(client.run(CHECKS[1])).toEqual({ rows: [['ok']], affected: 0 });
    }
  });
});

describe('a pooled connection is as good as new (M23)', () => {
  it('after SQLite has rolled back a transaction that wrote to an R*Tree', () => {
    const world = ready('create virtual table place using rtree (id, x0, x1)', ...ACCOUNTS);
    const [first, second] = [{ session: 1 }, { session: 2 }];
    world.run('begin', [], first);
    world.run('insert into place values (1, 1, 2)', [], first);
    const conflict = world.statement('insert or rollback into account values (1, 5, 1)', [], first);
    expect(world.code(conflict)).toBe('SQLITE_CONSTRAINT');
    world.run('update account set cents = 3');
    world.run('begin', [], second);
    expect(world.rows('select cents from account', [], second)).toEqual([[3], [3]]);
  });

  it.each(['pragma integrity_check', 'select * from pragma_quick_check'])(
    'for %s, after others have written to a full-text index',
    (sql) => {
      const world = ready('create virtual table note using fts5 (text)');
      const reader = new ReaderWorld(world.machine.directory, world.clock);
      for (let round = 0; round < 4; round++) {
        for (let i = 0; i < 5; i++) world.run(`insert into note values ('note ${round} ${i}')`);
        world.settle();
        expect(reader.rows(sql)).toEqual([['ok']]);
      }
    },
  );
});
