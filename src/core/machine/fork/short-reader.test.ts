import { describe, expect, it, vi } from 'vitest';
import { loadSqlite } from '../../../../proof/sim/platform.ts';
import { longTest } from '../../../../test/support/long-test.ts';
import { World } from '../../../../test/support/machine/world.ts';
import { SeededRandom, type Value } from '../../../common/base/index.ts';
import { ExtensionRowsReader } from '../../../common/wire/index.ts';
import { Forks } from './forks.ts';
import { type ShortAnswer, ShortReader } from './short-reader.ts';

const many = (count: number) =>
  `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${count}) select n, printf('%050d', n) from c`;

/** A machine with a table of two rows, and a short reader. */
class Reads {
  readonly world = new World();
  readonly #reader = new ShortReader(
    Forks.forSockets({
      module: loadSqlite,
      directory: () => this.world.machine.directory,
      engineBytes: 2 ** 30,
      clock: this.world.clock,
      random: new SeededRandom(3),
    }),
  );

  constructor() {
    this.world.lead();
    this.change('create table t(id integer primary key, x)');
    this.change("insert into t values(1, 'one'), (2, 'two')");
  }

  change(sql: string): void {
    this.world.run(sql);
    this.world.settle();
    this.world.settle();
  }

  answer(sql: string, values: readonly Value[] = []): ShortAnswer | undefined {
    const parameters = { kind: 'positional', values } as const;
    return this.#reader.answer(
      'main.db',
      '',
      { action: 'statement', sql, parameters, rows: 'send' },
      'extension',
    );
  }

  rows(sql: string, values: readonly Value[] = []): readonly Value[][] | undefined {
    const rows = this.answer(sql, values)?.rows;
    return rows && new ExtensionRowsReader().batch(rows);
  }

  describe(sql: string): ShortAnswer | undefined {
    return this.#reader.answer('main.db', '', { action: 'describe', sql }, 'extension');
  }
}

describe('short reads', () => {
  it('answer queries that finish quickly', () => {
    const reads = new Reads();
    expect(reads.rows('select x from t where id = ?', [2n])).toEqual([['two']]);
    expect(reads.rows('select count(*) from t')).toEqual([[2]]);
    expect(reads.rows('select upper(max(x)) from t')).toEqual([['TWO']]);
    expect(reads.rows('select x from t where id = 9')).toEqual([]);
    expect(reads.answer('select id, x as name from t')?.end).toMatchObject({
      results: [{ columns: ['id', 'name'], columnTypes: ['INTEGER', ''], rowsAffected: 0 }],
    });
  });

  it('decline queries that take long, return many rows or long values, or fail', () => {
    const reads = new Reads();
    reads.change(`insert into t(x) ${many(20_000).replace('n, printf', 'printf')}`);
    const declined = [
      'select max(x) from t',
      'pragma integrity_check', // tells what failed as rows
      'pragma quick_check(t)',
      "with recursive c(n) as (select 1 union all select n + 1 from c) select 'for ever' from c where n < 0",
      many(2_000),
      'select zeroblob(100000)',
      `select '${'long'.repeat(2000)}'`,
      // One operation, which nothing interrupts.
      "select x from t where x like '%t%w%o%'",
      "select instr(x, 'w') from t",
      "select replace(x, 'w', 'v') from t",
      'select quorate_casefold(x) from t',
      'select quorate_search_key(x) from t',
      'select y from t',
      'select',
      '',
      'select 1; select 2',
      'select last_insert_rowid()',
      'with c(n) as (select 9) insert into t(id) select n from c',
      'insert into t(id) values (-1)',
      'begin',
      'create temp table own(a)',
      'pragma foreign_keys = off',
      'pragma case_sensitive_like = on',
    ];
    for (const sql of declined) {
      expect([sql, reads.answer(sql)]).toEqual([sql, undefined]);
      // The connection still works after that.
      expect(reads.rows('select x from t where id = 1')).toEqual([['one']]);
    }
    expect(reads.answer('select x from t', [1n])).toBeUndefined();
  });

  it('build JSON', () => {
    const reads = new Reads();
    expect(reads.rows('select json_group_array(json_array(x)) from t')).toEqual([
      ['[["one"],["two"]]'],
    ]);
  });

  it('leave every way to search a full-text index to a reader (M8)', () => {
    const reads = new Reads();
    reads.change('create virtual table words using fts5(x)');
    reads.change('insert into words select x from t');
    reads.change('create virtual table terms using fts5vocab(words, instance)');
    reads.change("create view found as select x from words('NEAR(two two)')");
    const searches = [
      "select x from words where words match 'NEAR(two two)'",
      "select x from words where words = 'NEAR(two two)'",
      "select count(*) from words('NEAR(two two)')",
      'select x from found',
      'select term from terms',
    ];
    expect(searches.filter((sql) => reads.answer(sql) !== undefined)).toEqual([]);
    expect(reads.rows('select x from t where id = 1')).toEqual([['one']]);
  });

  it('decline a query when its time is over, even within one operation', () => {
    const reads = new Reads();
    reads.change(`insert into t(x) ${many(20_000).replace('n, printf', 'printf')}`);
    const { clock } = reads.world;
    let now = clock.now();
    vi.spyOn(clock, 'now').mockImplementation(() => (now += 0.2));
    expect(reads.answer('select count(*) from t')).toBeUndefined();
    expect(reads.rows('select x from t where id = 1')).toEqual([['one']]);
  });

  it('describe a statement of any kind without running it', () => {
    const reads = new Reads();
    expect(reads.describe('insert into t(x) values (:x)')?.end).toMatchObject({
      description: { parameters: [':x'], readonly: false },
    });
    expect(reads.describe('select x from t')?.end).toMatchObject({
      description: { columns: ['x'], readonly: true },
    });
    expect(reads.describe('select y from t')).toBeUndefined();
    expect(reads.describe('pragma delete_database')).toBeUndefined();
    expect(reads.rows('select count(*) from t')).toEqual([[2]]);
  });

  it('do not keep a version pinned after a declined query', () => {
    const reads = new Reads();
    reads.answer(many(2_000));
    reads.change('delete from t');
    expect(reads.rows('select count(*) from t')).toEqual([[0]]);
  });

  it('share a pinned version until a newer one is published or a short time has passed', () => {
    const reads = new Reads();
    const { world } = reads;
    const store = world.machine.directory.find('main.db');
    const change = (x: string): void => {
      world.run(`update t set x = '${x}' where id = 1`);
      world.collect();
      world.commit();
    };
    expect(reads.rows('select x from t where id = 1')).toEqual([['one']]);
    expect(reads.rows('select x from t where id = 2')).toEqual([['two']]);
    change('first');
    expect(store?.retainedBytes).toBeGreaterThan(0);
    expect(reads.rows('select x from t where id = 1')).toEqual([['first']]);
    expect(store?.retainedBytes).toBe(0);
    change('second');
    expect(store?.retainedBytes).toBeGreaterThan(0);
    world.clock.advance(50);
    expect(store?.retainedBytes).toBe(0);
    expect(reads.rows('select x from t where id = 1')).toEqual([['second']]);
  });

  it('see the new database when one was deleted and made again', () => {
    const reads = new Reads();
    expect(reads.rows('select count(*) from t')).toEqual([[2]]);
    for (const sql of ['begin immediate', 'pragma delete_database', 'commit']) {
      reads.world.run(sql, [], { session: 1 });
    }
    reads.world.settle();
    expect(reads.answer('select count(*) from t')).toBeUndefined();
    reads.change('create table t(a)');
    expect(reads.rows('select count(*) from t')).toEqual([[0]]);
  });

  longTest('each get a full budget, however many came before', () => {
    const reads = new Reads();
    reads.change(`insert into t(x) ${many(200).replace('n, printf', 'printf')}`);
    for (let i = 0; i < 1_000; i++) {
      reads.world.clock.advance(10);
      expect(reads.rows('select id from t where id <= 150')).toHaveLength(150);
    }
  });

  it.each([
    ['table', `create table wide(${Array.from({ length: 300 }, (_, i) => `column_${i} text`)})`],
    [
      'trigger',
      `create trigger g after delete on t begin ${'update t set x = 1 where id = 17;\n'.repeat(200)} end`,
    ],
  ])('go on when a %s has a long definition and the schema changes', (_, sql) => {
    const reads = new Reads();
    reads.change(sql);
    expect(reads.rows('select x from t where id = 2')).toEqual([['two']]);
    reads.change('create table later(a)');
    expect(reads.rows('select x from t where id = 2')).toEqual([['two']]);
  });

  it('see a changed schema, and say at which index they have read', () => {
    const reads = new Reads();
    expect(reads.rows('select * from t where id = 1')).toEqual([[1, 'one']]);
    reads.change('alter table t add column y default 7');
    expect(reads.rows('select * from t where id = 1')).toEqual([[1, 'one', 7]]);
    expect(reads.answer('select 1')?.index).toBe(reads.world.index);
  });
});
