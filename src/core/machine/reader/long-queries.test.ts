import { expect, test } from 'vitest';
import {
  ReaderWorld,
  statementWork,
  submission,
  World,
} from '../../../../test/support/machine/world.ts';
import type { Submit } from '../messages.ts';

/** Small, since each reading of the clock takes a millisecond here. */
const LIMITS = { transactionTotalMs: 600, transactionIdleMs: 100 };
/** Connections of a reader. */
const CONNECTIONS = 128;
const counted = (rows: number) =>
  `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${rows})`;
const ENDLESS = `${counted(1e12)} select max(n) from c`;

function ready() {
  const world = new World();
  world.lead();
  world.run('create table t(id integer primary key, x)');
  world.run(`${counted(3000)} insert into t(x) select n from c`);
  world.settle();
  world.clock.tickMs = 1;
  const reader = new ReaderWorld(world.machine.directory, world.clock, 0, LIMITS);
  let drains = 0;
  const later: (() => void)[][] = [];
  reader.port.onDrain = () => {
    for (const act of later[++drains] ?? []) act();
  };
  const at = (after: number, act: () => void): void => {
    const drain = drains + after;
    later[drain] ??= [];
    later[drain].push(act);
  };
  let request = 1000;
  /** Lets a client send this statement at a given call of the progress hook, while another statement runs. */
  const during = (drain: number, sql: string, options: Partial<Submit> = {}): number => {
    const number = ++request;
    at(drain, () => reader.port.put({ ...submission(number, statementWork(sql)), ...options }));
    return number;
  };
  return { reader, during, at };
}

test('short queries run beside an endless one', () => {
  const { reader, during, at } = ready();
  const short = during(10, 'select sum(x) from t');
  const many = during(10, 'select x from t');
  const session = { session: 5 };
  during(20, 'begin', session);
  const inside = during(30, 'select count(*) from t', session);
  for (let drain = 40; drain < 200; drain += 5) {
    at(drain, () => reader.port.put({ kind: 'credit', request: many, batches: 1 }));
  }
  const endless = reader.statement(ENDLESS, { timeoutMs: 400 });
  expect([short, inside, many].map((each) => reader.code(each))).toEqual(['done', 'done', 'done']);
  expect(reader.code(endless)).toBe('TIMEOUT');
});

test('a query without a time limit keeps running as long as no other is suspended for it', () => {
  const { reader, at, during } = ready();
  const short = during(1500, 'select 1');
  at(2000, () => reader.port.put({ kind: 'interrupt', request: 1 }));
  expect(reader.code(reader.statement(ENDLESS))).toBe('SQLITE_INTERRUPT');
  expect(reader.code(short)).toBe('done');
});

test('idle transactions and unread queries give up their connections while an endless query runs', () => {
  for (const sql of ['begin', 'select x from t']) {
    const { reader, during } = ready();
    for (let i = 1; i < CONNECTIONS; i++) {
      const session = sql === 'begin' ? i : 0;
      reader.statement(sql, { session });
      if (session !== 0) reader.statement('select count(*) from t', { session });
    }
    const next = during(10, 'select 1');
    const later = during(250, 'select 2');
    expect(reader.code(reader.statement(ENDLESS, { timeoutMs: 400 }))).toBe('TIMEOUT');
    const beside = reader.port.sent.findIndex(
      (message) => message.kind === 'answer' && message.request === next,
    );
    expect([next, later].map((each) => reader.code(each))).toEqual(['done', 'done']);
    expect(beside).toBeLessThan(reader.port.sent.length - 1);
  }
});

test('queries without a time limit are stopped when they keep others waiting', () => {
  const { reader, during } = ready();
  const endless = Array.from({ length: 12 }, (_, i) => during(10 * (i + 1), ENDLESS));
  const long = reader.statement(`${counted(300_000)} select max(n) from c`, { timeoutMs: 60_000 });
  expect(reader.code(long)).toBe('done');
  expect(new Set(endless.map((each) => reader.code(each)))).toEqual(
    new Set(['STATEMENT_TOO_LONG']),
  );
  expect(reader.rows('select count(*) from t')).toEqual([[3000]]);
});

test('a query that is interrupted while suspended ends when it resumes', () => {
  const { reader, during, at } = ready();
  const inner = during(10, ENDLESS, { timeoutMs: 300 });
  at(100, () => reader.port.put({ kind: 'interrupt', request: 1 }));
  expect(reader.code(reader.statement(ENDLESS))).toBe('SQLITE_INTERRUPT');
  expect(reader.code(inner)).toBe('TIMEOUT');
});

test("a query that is stopped by its transaction's time limit names that limit", () => {
  const { reader } = ready();
  const session = { session: 5 };
  reader.statement('begin', session);
  expect(reader.end(reader.statement(ENDLESS, session))).toMatchObject({
    failure: { code: 'SQLITE_INTERRUPT', message: expect.stringContaining('transactionTotalMs') },
  });
});
