import { describe, expect, it } from 'vitest';
import { contentOf, OnlineRun } from '../../../../test/support/machine/online-run.ts';
import { members } from '../../../../test/support/machine/world.ts';
import { ABANDONED_MS } from '../../../common/migration-rules/index.ts';
import { ABILITIES, SORTED_FILL } from '../../../common/wire/index.ts';
import type { InternalSql } from '../../engine/index.ts';

const VALUES = `case i % 11 when 0 then null when 1 then i % 7 when 2 then i % 7 + 0.0 when 3 then cast(i % 7 as text)
  when 4 then 'k' || i % 5 when 5 then 'K' || i % 5 when 6 then 'k' || i % 5 || ' ' when 7 then x'00ff'
  when 8 then 9007199254740993 when 9 then -0.0 else i * 0.5 end`;
/** Its rowids have gaps, and no column holds them. */
const MIXED = `create table t (v, i int, r real, x text collate nocase, n numeric, k text not null, "desc", "asc");
  with recursive n(i) as (select 1 union all select i + 1 from n where i < 600), s as (select i, ${VALUES} as v from n)
  insert into t (rowid, v, i, r, x, n, k, "desc", "asc") select 3 * i - 90, v, v, v, v, v, 'k' || (i * 7919 % 601), v, v from s`;
const UNIQUE = 'create unique index x on t (k)';
/** A batch then writes at most 200 rows. */
const LIMITS = { entryPages: 32, transactionBytes: 1600 * 4096 };

/** Returns a migration that has stored its first keys. */
function filling(migration = UNIQUE): OnlineRun {
  const run = new OnlineRun(MIXED, migration, LIMITS);
  expect(run.finish(() => run.isFilling)).toBe('copying');
  return run;
}

/** Returns what each index has, in its order, as a query that reads only the index shows it. */
function entriesOf(sql: InternalSql): unknown {
  return sql.texts`select name from pragma_index_list('t') where not partial order by 1`.map(
    ([index]) => {
      const columns = sql.texts`select name from pragma_index_info(${index}) where name is not null`;
      const values = columns.map(([name]) => `quote("${name}")`);
      return sql.rows(`select ${['rowid', ...values].join()} from t indexed by ${index}`);
    },
  );
}

function expectPlainResult(run: OnlineRun): void {
  const expected = run.expected();
  expect([run.finish(), run.answer.message]).toEqual(['applied', undefined]);
  expect(run.read(contentOf)).toEqual({ ...expected, integrity: ['ok'] });
  const rebuilt = run.read((sql) => {
    sql.connection.execute('reindex t');
    return entriesOf(sql);
  });
  expect(run.read(entriesOf)).toEqual(rebuilt);
  run.wait(ABANDONED_MS);
  expect(run.leftovers).toEqual([]);
}

/** Changes the tables of the migration, as only a bug could. `statement` gets the name of the one with the keys. */
function damage(run: OnlineRun, statement: (keys: string) => string): void {
  const [keys] = run.leftovers.filter((name) => name.includes('keys'));
  run.writeInternally(statement(keys));
  run.write("update t set v = 1 where k = 'k1'");
}

it.each([
  'index x on t (v)',
  'index x on t (i desc, r, x, n desc)',
  'index x on t (x collate rtrim desc, v collate nocase)',
  "index x on t ('x', x collate binary)",
  'index x on t (lower(v) desc, r + 1, cast(v as text) collate nocase asc)',
  'index x on t (+x, (x), -r, cast(v as numeric))',
  'index x on t (desc desc, asc, 1 + "desc")',
  "index x on t (v) where t.x = 'K1' or /* why */ i > '3'",
  "index x on t (json_extract(v, '$')) where json_valid(v) and rowid % 2",
  'unique index x on t (k collate nocase desc)',
  'unique index x on t (v, k) where v is not 1',
  'unique index x on t (nullif(k, k) is null, k); create index y on t (r desc)',
])('fills in key order, among writes: create %s', (index) => {
  const run = filling(`create ${index}`);
  run.write('update t set v = x, x = r, r = v, i = null where rowid % 5 = 0');
  run.write('delete from t where rowid % 7 = 0');
  run.write("insert into t (rowid, v, k) values (1, 2, 'new')");
  expectPlainResult(run);
});

it.each([
  'index x on t (v, 1 + 1)',
  'index x on t (1 + asc)',
  'index x on t (v) where 0',
  'index x on t (nullif(k, k))',
])('builds an index whose keys cannot be sorted, or are all NULL: create %s', (index) => {
  expectPlainResult(new OnlineRun(MIXED, `create ${index}`));
});

it('fills the indexes of a rebuild with the converted values', () => {
  const run =
    filling(`create table n (v text, i real, r int, x collate rtrim, n, k text unique, "desc", "asc", z default 1);
    insert into n (v, i, r, x, n, k, "desc", "asc") select v, i, r, x, n, k, "desc", "asc" from t;
    drop table t; alter table n rename to t; create index x on t (z, v, i desc, r, x)`);
  expectPlainResult(run);
});

it('fails on an expression that SQLite refuses only in an index', () => {
  const run = new OnlineRun(MIXED, "create index x on t (date(iif(k = 'k5', 'now', 0)))");
  expect(run.expected()).toMatchObject({ message: expect.stringContaining('non-deterministic') });
  expect(run.finish()).toBe('MIGRATION_FAILED');
  expect(run.answer.message).toContain('non-deterministic');
});

it('writes each page of the index for many keys', () => {
  const table = `create table t (k); with recursive n(i) as (select 1 union all select i + 1 from n where i < 3000)
    insert into t select printf('%-100d.', i * 7919 % 3001) from n`;
  const batches = (abilities: bigint): number => {
    const run = new OnlineRun(table, 'create index x on t (k)');
    run.world.send({ kind: 'members', members: [{ ...members('node-1')[0], abilities }] });
    let count = 0;
    expect(run.finish(() => ++count < 0)).toBe('applied');
    return count;
  };
  expect(batches(ABILITIES)).toBeLessThan(batches(ABILITIES & ~SORTED_FILL) / 2);
});

it('is not used beside a member that does not know it', () => {
  const run = new OnlineRun(MIXED, UNIQUE);
  const [own, other] = members('node-1', 'node-2');
  const older = { ...other, abilities: ABILITIES & ~SORTED_FILL };
  run.cluster.register('node-2', run.release);
  run.world.send({ kind: 'members', members: [own, older] });
  expect(run.finish(() => run.isFilling)).toBe('applied');
});

describe('a fill that has begun', () => {
  it('goes on under the next leader, although the rows have changed', () => {
    const run = filling();
    run.changeLeader();
    run.write("update t set k = k || 'x'");
    run.step();
    expect(run.isFilling).toBe(true);
    expectPlainResult(run);
  });

  it('goes on after VACUUM has renumbered the rows', () => {
    const run = filling();
    run.write('vacuum');
    expectPlainResult(run);
  });

  it('counts its entries again after REINDEX has moved them', () => {
    const migration = 'create index x on t (k || hex(zeroblob(300)))';
    const measured = filling(migration);
    let batches = 0;
    measured.finish(() => ++batches > 0 && !measured.isFilling);
    for (const left of [2, 3, 4]) {
      const run = filling(migration);
      for (let i = left; i < batches; i++) run.step();
      expect(run.isFilling).toBe(true);
      run.write('reindex');
      expectPlainResult(run);
    }
  });

  it('is removed if nobody goes on with it', () => {
    const run = filling();
    run.wait(ABANDONED_MS);
    expect(run.leftovers).toEqual([]);
    expectPlainResult(run);
  });

  it.each([1, 2, 3, 4, 5, 6])('ends rightly after %i batches of its removal', (batches) => {
    const run = filling();
    run.world.clock.advance(ABANDONED_MS);
    for (let i = 1; i < batches; i++) run.cluster.ask({ op: 'sweep' });
    expectPlainResult(run);
  });

  it('fails if the index gets a wrong entry instead of the right one (MI17)', () => {
    const run = filling(`${UNIQUE} where k <> 'k2'`);
    damage(
      run,
      (keys) => `update ${keys} set k0 = k0 || '?' where r = (select min(r) from ${keys})`,
    );
    run.finish(() => !run.isFilling);
    // Statistics must not keep the comparison from using the index.
    run.write('analyze');
    expect(run.finish()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toContain('the copy of t differs from the table at rowid');
  });

  it('fails if the index gets an entry too many (MI17)', () => {
    const run = filling();
    damage(run, (keys) => `insert into ${keys} values ('other', 5)`);
    expect(run.finish()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toContain('differs from the table in the number of entries of x');
  });
});

describe('a duplicate', () => {
  const DUPLICATE = `${MIXED}; update t set k = 'K99' where k = 'k98'`;
  const INDEX = 'create unique index x on t (k collate nocase)';

  it('fails the migration as in SQLite, until it is removed', () => {
    const run = new OnlineRun(DUPLICATE, INDEX, LIMITS);
    expect(run.finish()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toBe('2: UNIQUE constraint failed: t.k');
    expect(run.isFilling).toBe(true);
    run.write("delete from t where k = 'K99'");
    expectPlainResult(run);
  });

  it('fails it too if it is written during the fill', () => {
    const run = filling(INDEX);
    run.write("insert into t (k) values ('K99')");
    expect(run.finish()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toBe('2: UNIQUE constraint failed: t.k');
  });
});
