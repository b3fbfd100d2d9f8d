import { expect, it } from 'vitest';
import { testEngine } from '../../../../test/support/engine-pair.ts';
import { InternalSql } from '../../engine/index.ts';
import { PageStore, SlotArena } from '../../pages/index.ts';
import { BatchBudget } from './batch-budget.ts';
import { Journal } from './journal.ts';
import { KeyOrder } from './key-order.ts';

/** A bucket then has about 100 rows, and a run about 100 buckets. */
const BATCH_PAGES = 10;
const BUCKET_ROWS = 100;

/** Returns the keys of each run, for a table whose keys are the numbers below `rows` in a random order. */
function runsOf(rows: number, condition = '1'): number[][] {
  const connection = testEngine().open(new PageStore(new SlotArena()));
  connection.pinPolicy = 'head';
  connection.execute(`create table t (k); create table journal (step integer primary key, result);
    with recursive n(i) as (select 0 union all select i + 1 from n limit ${rows})
    insert into t select i from n order by random()`);
  const sql = new InternalSql(connection);
  const keyOf = new Map(
    sql.rows('select rowid, k from t').map(([rowid, key]) => [String(rowid), Number(key)]),
  );
  const entries = (table: string, among: string): string =>
    `select k as k0, _rowid_ as r from ${table} where _rowid_ ${among} and ${condition}`;
  const order = new KeyOrder(
    't',
    { entries, condition, order: 'k0' },
    BATCH_PAGES,
    new Journal('journal', 0),
  );
  const budget = new BatchBudget({ ms: 1, pages: BATCH_PAGES, rows: 0 }, { now: () => 0 });
  const runs: number[][] = [];
  while (!order.isDone) {
    const steps = order.nextRun();
    let step = steps.next();
    while (!step.done) step = sql.transaction(() => steps.next({ sql, budget }));
    runs.push(Array.from(step.value, (rowid) => keyOf.get(rowid) ?? Number.NaN));
  }
  connection.close();
  return runs;
}

function ascending(keys: readonly number[]): number[] {
  return keys.toSorted((a, b) => a - b);
}

/** Returns the average distance of a key from its place in the right order. */
function disorder(keys: readonly number[]): number {
  const places = new Map(ascending(keys).map((key, i) => [key, i]));
  const distances = keys.map((key, i) => Math.abs((places.get(key) ?? Number.NaN) - i));
  return distances.reduce((sum, each) => sum + each, 0) / Math.max(1, keys.length);
}

it.each([
  { rows: 0, runs: 1 },
  { rows: 1, runs: 1 },
  { rows: 7_000, runs: 1 },
  { rows: 25_000, runs: 3 },
])('gives each of $rows rows once, nearly in order within $runs runs', ({ rows, runs }) => {
  const found = runsOf(rows);
  expect(found).toHaveLength(runs);
  expect(ascending(found.flat())).toEqual(Array.from({ length: rows }, (_, i) => i));
  for (const keys of found) expect(disorder(keys)).toBeLessThan(BUCKET_ROWS);
});

it('fills a run only with the rows that a partial index has', () => {
  const found = runsOf(25_000, 'k % 500 = 0');
  expect(found.map(ascending)).toEqual([Array.from({ length: 50 }, (_, i) => 500 * i)]);
});
