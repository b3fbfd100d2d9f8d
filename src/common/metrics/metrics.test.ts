import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import type { WorkProgress } from './public.ts';
import { RecentEvents } from './recent-events.ts';
import { RequestRecorder } from './request-recorder.ts';
import { SharedRequest } from './shared-request.ts';
import { applicationSql } from './shown-sql.ts';
import { WorkTracker } from './work-tracker.ts';

test('an endless number of texts and codes uses no further memory', () => {
  const recorder = new RequestRecorder(new TestClock());
  for (let i = 0; i < 5_000; i++) {
    const statements = [{ sql: `SELECT c${i}${'x'.repeat(i === 4_999 ? 100_000 : 100)}` }];
    recorder.statements.record({ database: 'app', statements, weight: 1, ranMs: 100 + i });
    recorder.failed(`CODE_${i}`);
  }
  const slow = recorder.statements.list();
  expect(slow).toHaveLength(50);
  expect(slow[0]).toMatchObject({ maxMs: 5_099, count: 1 });
  expect(slow[0].sql.length).toBeLessThan(32_010);
  const { failures } = recorder.measurements(0, 0);
  expect(Object.keys(failures)).toHaveLength(101);
  expect(failures.OTHER).toBe(4_900);
});

test('sampling finds a fast statement that runs often, even in a fixed sequence', () => {
  const { statements: recorder } = new RequestRecorder(new TestClock());
  let samples = 0;
  for (let i = 0; i < 2_000_000; i++) {
    const weight = recorder.draw();
    if (weight === 0) continue;
    samples++;
    const statements = [{ sql: `SELECT ${i % 4 === 0 ? 'rare' : 'often'}, ${i}` }];
    recorder.record({ database: 'app', statements, weight, ranMs: 0.01 });
  }
  const [first, second] = recorder.list();
  expect(first.sql).toBe('SELECT often, ?');
  expect(Math.abs(first.count / 1_500_000 - 1)).toBeLessThan(0.15);
  expect(Math.abs(second.count / 500_000 - 1)).toBeLessThan(0.15);
  expect(samples).toBeLessThan(2_500);
});

const WIDE_SELECT = `SELECT ${Array.from({ length: 300 }, (_, i) => `"t"."c${i}" AS "t_c${i}"`).join(', ')} FROM t`;

test('statements that differ only in their conditions are counted separately', () => {
  const { statements: recorder } = new RequestRecorder(new TestClock());
  for (const condition of ['id = 1', 'id = 22', "name LIKE 'a'"]) {
    const statements = [{ sql: `${WIDE_SELECT} WHERE ${condition}` }];
    recorder.record({ database: 'app', statements, weight: 1, ranMs: 1 });
  }
  expect(recorder.list()).toMatchObject([
    { sql: `${WIDE_SELECT} WHERE id = ?`, count: 2 },
    { sql: `${WIDE_SELECT} WHERE name LIKE ?`, count: 1 },
  ]);
});

test.each([
  [["INSERT INTO t VALUES (1, 'a''b'), (2.5, x'00') -- secret"], 'INSERT INTO t VALUES (?, ?)'],
  [['SELECT "a" /* secret */\nFROM t WHERE b IN (1, :c, ?3)'], 'SELECT "a" FROM t WHERE b IN (?)'],
  [[`SELECT '${'secret '.repeat(5_000)}'`], 'SELECT ?…'],
  [[`INSERT INTO t VALUES ${"(1, 'a'), ".repeat(300)}(1, 'a')`], 'INSERT INTO t VALUES (?, ?), (…'],
  [[`${WIDE_SELECT} WHERE a = 1`], `${WIDE_SELECT} WHERE a = ?`],
  [[WIDE_SELECT, 'SELECT 1'], `${WIDE_SELECT}; …`],
  [["SELECT 'open", "SELECT 'secret'"], 'SELECT ?; SELECT ?'],
  [['DELETE FROM __quorate_locks', 'SELECT 1'], 'SELECT ?'],
])('SQL is shown without its values: %#', (batch, shown) => {
  expect(
    applicationSql(
      'app',
      batch.map((sql) => ({ sql })),
    ),
  ).toBe(shown);
});

test('the newest events are kept, and a repeated event counts as one', () => {
  const events = new RecentEvents();
  const add = (message: string, time: number, level: 'debug' | 'warn' = 'warn'): void =>
    events.add({ level, message, time, fields: {} });
  for (let i = 0; i < 1_000; i++) add(`${i}`, i);
  add('again', 1_000);
  add('again', 1_001);
  add('nobody reads this', 1_002, 'debug');
  expect(events.list()).toHaveLength(200);
  expect(events.list().at(-1)).toMatchObject({ message: 'again', time: 1_001 });
  expect(events.counts).toEqual({ info: 0, warn: 1_002, error: 0 });
});

test('a node that does not answer is asked only once, and its previous answer is used', async () => {
  const clock = new TestClock();
  const answers: ((value: number) => void)[] = [];
  const ask = () => new Promise<number>((resolve) => answers.push(resolve));
  const question = new SharedRequest(clock, 100, ask);
  const first = question.latest();
  answers[0](1);
  expect(await first).toEqual({ value: 1, isCurrent: true });
  for (let i = 0; i < 3; i++) {
    const late = question.latest();
    await clock.advance(100);
    expect(await late).toEqual({ value: 1, isCurrent: false });
  }
  expect(answers).toHaveLength(2);
  answers[1](2);
  await clock.advance(0);
  const next = question.latest();
  answers[2](3);
  expect(await next).toEqual({ value: 3, isCurrent: true });
  expect(clock.timers).toBe(0);
});

test('long work reports its progress every few seconds, short work does not', async () => {
  const clock = new TestClock();
  const said: string[] = [];
  const told: (readonly WorkProgress[])[] = [];
  const tracker = new WorkTracker(
    clock,
    (_level, message) => said.push(message),
    (work) => told.push(work),
  );
  const short = tracker.begin('short', 'entries', 10);
  short.advance(10);
  short.end();
  expect(told).toEqual([]);
  const work = tracker.begin('loading the databases', 'bytes', 2e9);
  for (let i = 0; i < 120; i++) {
    await clock.advance(100);
    work.advance(1e7);
  }
  expect(said).toEqual([
    'loading the databases: 25 % of 1.9 GiB, about 15 s left',
    'loading the databases: 50 % of 1.9 GiB, about 10 s left',
  ]);
  expect(told).toHaveLength(12);
  expect(told.at(-1)).toMatchObject([{ done: 1.2e9, total: 2e9, remainingMs: 8_000 }]);
  work.end();
  expect(said.slice(2)).toEqual(['loading the databases: stopped before the end']);
  expect(told.at(-1)).toEqual([]);
  const whole = tracker.begin('taking a snapshot', 'bytes', 10);
  await clock.advance(6_000);
  whole.advance(10);
  whole.end();
  expect(said.at(-1)).toBe('taking a snapshot: done');
  expect(tracker.list()).toEqual([]);
  expect(clock.timers).toBe(0);
});
