// Which transactions `retryTransaction` takes for its own. test/interop/orders runs it through the real ORMs.
import { afterAll, beforeEach, expect, test } from 'vitest';
import type { Transaction } from '../../../src/client/index.ts';
import { retryTransaction } from '../../../src/client/public.ts';
import { QuorateError, quorateErrorOf } from '../../../src/common/base/index.ts';
import { conflict } from '../../../src/common/drafts/index.ts';
import { longTest } from '../../support/long-test.ts';
import { Stack } from '../stack.ts';

const CONFLICT = conflict('the test says so');
const stack = await Stack.start(1, false);
const [shop, audit] = ['shop', 'audit'].map((name) => stack.clients[1].database(name));
let runs = 0;

const add = (tx: Transaction) => tx.execute('insert into t values (1)');
const fail = () => Promise.reject(CONFLICT);
const failing = () => shop.transaction((tx) => add(tx).then(fail));
const counted =
  <T>(run: () => Promise<T>) =>
  () => {
    runs++;
    return run();
  };

beforeEach(async () => {
  runs = 0;
  for (const db of [shop, audit])
    await stack.run(db.executeMultiple('drop table if exists t; create table t (x)'));
});
afterAll(() => stack.close());

test.for<[string, () => Promise<unknown>, number]>([
  ['a transaction that is rolled back', failing, 4],
  [
    'a callback that commits elsewhere',
    () => shop.transaction(() => audit.transaction(add).then(fail)),
    4,
  ],
  ['a write without a transaction', () => shop.execute('insert into t values (1)').then(fail), 1],
])('the number of runs of %s', async ([, run, expected]) => {
  await expect(stack.run(retryTransaction(counted(run)))).rejects.toBe(CONFLICT);
  expect(runs).toBe(expected);
});

test.for<[string, () => Promise<unknown>]>([
  ['a failure after the commit', () => shop.transaction(add).then(fail)],
  ['a callback that has committed', () => shop.transaction((tx) => tx.commit().then(fail))],
  ['a second transaction after a commit', () => shop.transaction(add).then(failing)],
  ['a commit in an inner loop', () => retryTransaction(() => shop.transaction(add)).then(failing)],
  [
    'a transaction that is still open',
    () => Promise.all([audit.transaction(() => stack.sleep(500)), failing()]),
  ],
])('%s is neither repeated nor reported as rolled back', async ([, run]) => {
  const error = await stack.run(retryTransaction(counted(run))).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: CONFLICT.code, outcome: 'unknown', retryable: false });
  expect(runs).toBe(1);
});

test("an ORM's error after a commit is thrown as it is, with the outcome of the whole call", async () => {
  const wrapped = new Error('query failed', { cause: CONFLICT });
  const run = () => shop.transaction(add).then(() => Promise.reject(wrapped));
  await expect(stack.run(retryTransaction(run))).rejects.toBe(wrapped);
  expect(quorateErrorOf(wrapped)).toMatchObject({ outcome: 'unknown', retryable: false });
});

test("a copy of an error's properties, as MikroORM throws it, counts as that error and not as its cause", async () => {
  const unknown = new QuorateError('TIMEOUT', 'late', { outcome: 'unknown', cause: CONFLICT });
  for (const [error, expected] of [
    [CONFLICT, 4],
    [unknown, 1],
  ] as const) {
    const copy = new Error();
    for (const name of Object.getOwnPropertyNames(error))
      Reflect.set(copy, name, Reflect.get(error, name));
    runs = 0;
    const run = counted(() => shop.transaction(() => Promise.reject(copy)));
    await expect(stack.run(retryTransaction(run))).rejects.toBe(copy);
    expect(quorateErrorOf(copy)).toBe(error);
    expect(runs).toBe(expected);
  }
});

test('an error that is not transient ends the attempts', async () => {
  const run = counted(() => shop.transaction((tx) => tx.execute('insert into missing values (1)')));
  await expect(stack.run(retryTransaction(run))).rejects.toThrow('no such table');
  expect(runs).toBe(1);
});

longTest('a commit whose answer is lost is never doubled', async () => {
  const outcomes = new Set<unknown>();
  for (let at = 0; at < 30; at++) {
    const run = () => shop.transaction((tx) => tx.execute('insert into t values (?)', [at]));
    const ended = retryTransaction(run).then(
      () => 'committed',
      ({ outcome }) => outcome,
    );
    outcomes.add(await stack.run(ended, (step) => step === at && stack.disconnectApplication(1)));
  }
  expect(outcomes).toEqual(new Set(['committed', 'unknown']));
  expect(await stack.run(shop.query('select x from t group by x having count(*) > 1'))).toEqual([]);
});

test('wrong arguments are refused with an example', async () => {
  await expect(retryTransaction(Promise.resolve() as never)).rejects.toThrow('() => knex');
  await expect(retryTransaction(failing, 3 as never)).rejects.toThrow('{ retries: 3 }');
  await expect(retryTransaction(failing, { retries: Number.NaN })).rejects.toThrow('a number');
});

const stamped =
  (waitMs: number, time = 'unixepoch()') =>
  async (tx: Transaction) => {
    runs++;
    await tx.query(`insert into t values (${time}) returning x`);
    await stack.sleep(waitMs);
  };

test('a transaction after a commit takes the lock before it sees the time, since no retry can follow', async () => {
  const second = () => audit.transaction(stamped(1_100), { mode: 'concurrent' });
  await stack.run(retryTransaction(() => shop.transaction(add).then(second)));
  expect(await stack.run(audit.query('select x from t'))).toHaveLength(1);
});

longTest(
  'transactions that all meet the end of a second do not take the lock for contention',
  async () => {
    const order = () => shop.transaction(stamped(400), { mode: 'concurrent', retries: 3 });
    const [{ ms }] = await stack.run(shop.query("select unixepoch('subsec') * 1000 % 1000 as ms"));
    await stack.run(stack.sleep(1_800 - Number(ms)));
    await stack.run(Promise.all(Array.from({ length: 60 }, order)));
    const seconds = await stack.run(shop.query('select distinct x from t'));
    expect([runs, seconds.length]).toEqual([120, 1]);
  },
);

test('a transaction that shows the time and pauses for over a second runs only twice', async () => {
  const work = (tx: Transaction) =>
    stamped(600)(tx)
      .then(() => add(tx))
      .then(() => stack.sleep(600));
  const ways = [
    () => retryTransaction(() => shop.transaction(work, { mode: 'concurrent' }), { retries: 10 }),
    () => shop.transaction(work, { mode: 'concurrent', retries: 10 }),
  ];
  for (const run of ways) {
    runs = 0;
    await stack.run(run());
    expect(runs).toBe(2);
  }
});

longTest('orders that show milliseconds do not hold the write lock while they wait', async () => {
  const work = (tx: Transaction) =>
    tx
      .query('select 1')
      .then(() => stack.sleep(400))
      .then(() => stamped(2, "unixepoch('subsec')")(tx));
  const ways = [
    () => retryTransaction(() => shop.transaction(work, { mode: 'concurrent' })),
    () => shop.transaction(work, { mode: 'concurrent', retries: 3 }),
  ];
  const orders = Array.from({ length: 120 }, (_, i) => stack.sleep(50 * i).then(ways[i % 2]));
  await stack.run(Promise.all(orders));
  expect(runs).toBe(240);
  expect(await stack.run(shop.query('select x from t'))).toHaveLength(120);
});

test('waiting for the write lock is no reason to take it in the next run', async () => {
  const holder = await stack.run(shop.transaction('write'));
  await stack.run(add(holder));
  const order = () => shop.transaction(stamped(100), { mode: 'concurrent', retries: 3 });
  const orders = Promise.all(Array.from({ length: 30 }, order));
  await stack.run(stack.sleep(2_000).then(() => holder.rollback()));
  await stack.run(orders);
  expect(await stack.run(shop.query('select distinct x from t'))).toHaveLength(1);
});

test.for([2_000, 6_000])(
  'retries that show the time leave one attempt under the lock within %i ms',
  async (timeoutMs) => {
    // This conflicts in every run, but the check for milliseconds does not notice it.
    const time = "unixepoch() || '/' || (substr(strftime('%f'), 4) % 500)";
    await stack.run(
      shop.transaction(stamped(800, time), {
        mode: 'concurrent',
        retries: 10,
        timeoutMs,
      }),
    );
    expect(await stack.run(shop.query('select x from t'))).toHaveLength(1);
  },
);

test('conflicts leave the retries for a failover, which may hit the attempt under the lock', async () => {
  const lost = new QuorateError('TX_ABORTED', 'lost', { outcome: 'rolled-back', retryable: true });
  const work = () => Promise.reject(++runs <= 3 ? CONFLICT : lost);
  const ways = [
    () => retryTransaction(() => shop.transaction(work), { retries: 3 }),
    () => shop.transaction(work, { mode: 'concurrent', retries: 3 }),
  ];
  for (const run of ways) {
    runs = 0;
    await expect(stack.run(run())).rejects.toBe(lost);
    expect(runs).toBe(7);
  }
});
