import { expect, test } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import {
  onSqlThread,
  statementWork,
  submission,
  World,
} from '../../../../test/support/machine/world.ts';
import type { Submit, Work } from '../messages.ts';

/** Small, since each reading of the clock takes a millisecond here. */
const LIMITS = { transactionTotalMs: 1200, transactionIdleMs: 100, writeQueueMs: 300 };
/** How long a statement runs before others are served beside it. */
const FIRST_SLICE_MS = 200;
const counted = (rows: number) =>
  `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${rows})`;
const ENDLESS = `${counted(1e12)} insert into t(x) select max(n) from c`;
const INSERT = 'insert into t(x) values(7)';
const OTHER = { database: 'other.db' };

/** A machine with two databases, whose clock advances while SQL runs. */
function ready(limits = LIMITS) {
  const world = new World({ limits });
  world.lead();
  for (const options of [{}, OTHER])
    world.run('create table t(id integer primary key, x)', [], options);
  world.settle();
  world.clock.tickMs = 1;
  let request = 1000;
  /** Statements that clients send while another one runs, by the call of the progress hook. */
  const later: { readonly after: number; readonly act: () => void }[] = [];
  let drains = 0;
  world.port.onDrain = () => {
    drains++;
    for (const { after, act } of later) if (after === drains) act();
  };
  const during = (after: number, sql: string, options: Partial<Submit> = {}): number => {
    const number = ++request;
    later.push({
      after: drains + after,
      act: () => world.port.put({ ...submission(number, statementWork(sql)), ...options }),
    });
    return number;
  };
  const at = (after: number, act: () => void): void => {
    later.push({ after: drains + after, act });
  };
  return { world, during, at };
}

test('an endless write without a deadline is stopped, and has no effect', () => {
  const { world } = ready();
  const start = world.clock.now();
  const request = world.statement(ENDLESS);
  expect(world.end(request)).toMatchObject({
    kind: 'failed',
    failure: { code: 'TRANSACTION_TOO_LONG', retryable: false },
  });
  expect(world.clock.now() - start).toBeGreaterThanOrEqual(LIMITS.transactionTotalMs);
  expect(world.rows(onSqlThread('select count(*), 0 from t'))).toEqual([[0, 0]]);
  expect(world.code(world.statement(INSERT))).toBe('done');
});

test('a write with a deadline of its own may take longer', () => {
  const { world } = ready();
  const start = world.clock.now();
  const request = world.statement(ENDLESS, [], { timeoutMs: 3 * LIMITS.transactionTotalMs });
  expect(world.code(request)).toBe('TIMEOUT');
  expect(world.clock.now() - start).toBeGreaterThan(2 * LIMITS.transactionTotalMs);
});

test.each([
  ['create index i on t(x)', 0],
  ['vacuum', 0],
])('%s is not subject to the default time limit', (sql) => {
  const { world } = ready();
  world.run(`${counted(20_000)} insert into t(x) select n from c`);
  world.settle();
  world.clock.tickMs = LIMITS.transactionTotalMs;
  expect(world.code(world.statement(sql))).toBe('done');
  expect(world.code(world.statement('update t set x = x + 1'))).toBe('TRANSACTION_TOO_LONG');
});

test('a short write does not have to wait for one without end that came while it ran', () => {
  const { world, during } = ready();
  const endless = during(5, ENDLESS, OTHER);
  const short = world.statement(`${counted(3000)} insert into t(x) select max(n) from c`);
  const answers = world.port.sent.flatMap((message) =>
    message.kind === 'answer' && message.end !== undefined ? [message.request] : [],
  );
  expect(world.code(short)).toBe('done');
  expect(world.code(endless)).toBe('TRANSACTION_TOO_LONG');
  expect(answers.slice(-2)).toEqual([short, endless]);
});

test('while a write runs, other databases are written and read, in order (M8)', () => {
  const { world, during } = ready();
  const requests = [
    during(10, INSERT, OTHER),
    during(10, 'update t set x = x + 1', OTHER),
    during(20, onSqlThread('select x, 0 from t'), OTHER),
    during(30, 'begin immediate', { ...OTHER, session: 1 }),
    during(40, INSERT, { ...OTHER, session: 1 }),
    during(50, 'commit', { ...OTHER, session: 1 }),
  ];
  let ended: number[] = [];
  const endless = world.statement(ENDLESS, [], { timeoutMs: 250 });
  ended = world.port.sent.flatMap((message) =>
    message.kind === 'answer' && message.end !== undefined ? [message.request] : [],
  );
  expect(ended.slice(-7)).toEqual([...requests, endless]);
  expect(requests.map((request) => world.code(request))).toEqual(Array(6).fill('done'));
  world.settle();
  expect(world.rows(onSqlThread('select x, 0 from t'), [], OTHER)).toEqual(
    [[8], [7]].map(([x]) => [x, 0]),
  );
});

test('a request that waits for the same database times out on schedule, and has no effect', () => {
  const { world, during } = ready();
  const first = during(10, INSERT);
  const deadline = during(10, INSERT, { timeoutMs: 200 });
  const told = new Map<number, number>();
  const post = world.port.post.bind(world.port);
  world.port.post = (message) => {
    if (message.kind === 'answer') told.set(message.request, world.clock.now());
    post(message);
  };
  const start = world.clock.now();
  const endless = world.statement(ENDLESS);
  expect(world.code(first)).toBe('WRITE_QUEUE_TIMEOUT');
  expect(world.code(deadline)).toBe('TIMEOUT');
  const waited = (request: number) => (told.get(request) ?? 0) - start;
  // Requests that arrive are noticed, and their deadlines start, when others get their first time slice.
  expect(waited(deadline)).toBeLessThan(FIRST_SLICE_MS + LIMITS.writeQueueMs);
  expect(waited(first)).toBeLessThan(FIRST_SLICE_MS + 1.5 * LIMITS.writeQueueMs);
  expect(waited(endless)).toBeGreaterThan(LIMITS.transactionTotalMs);
  expect(world.rows(onSqlThread('select count(*), 0 from t'))).toEqual([[0, 0]]);
});

test.each([
  ['idle for too long', {}],
  ['open for too long', { transactionIdleMs: 60_000, transactionTotalMs: 150 }],
])(
  'a forgotten transaction, %s, is ended beside it, and its database is written again',
  (_, limits) => {
    const { world, during } = ready();
    const forgotten = { ...OTHER, ...limits, session: 3 };
    world.run('begin immediate', [], forgotten);
    world.run(INSERT, [], forgotten);
    const next = during(10, INSERT, OTHER);
    expect(world.code(world.statement(ENDLESS, [], { timeoutMs: 600 }))).toBe('TIMEOUT');
    expect(world.code(next)).toBe('done');
    world.settle();
    expect(world.rows(onSqlThread('select count(*), 0 from t'), [], OTHER)).toEqual([[1, 0]]);
    expect(world.code(world.statement('commit', [], forgotten))).toBe('TX_ABORTED');
  },
);

test('requests that have not timed out run after the long write', () => {
  const { world, during } = ready();
  const waiting = [during(10, INSERT), during(20, INSERT, { session: 4 })];
  expect(world.code(world.statement(ENDLESS, [], { timeoutMs: 250 }))).toBe('TIMEOUT');
  expect(waiting.map((request) => world.code(request))).toEqual(['done', 'done']);
});

test('a request that waits can be interrupted', () => {
  const { world, during, at } = ready();
  const waiting = during(10, INSERT);
  at(150, () => world.port.put({ kind: 'interrupt', request: waiting }));
  world.statement(ENDLESS, [], { timeoutMs: 250 });
  expect(world.code(waiting)).toBe('SQLITE_INTERRUPT');
  expect(world.rows(onSqlThread('select count(*), 0 from t'))).toEqual([[0, 0]]);
});

test('several writes without end, each in a database of its own, end in time, and others go on', () => {
  const { world, during } = ready();
  const endless = Array.from({ length: 4 }, (_, i) => {
    const database = `own-${i}.db`;
    world.run('create table t(id integer primary key, x)', [], { database });
    return during(50 * (i + 1), ENDLESS, { database });
  });
  world.settle();
  const other = during(600, INSERT, OTHER);
  endless.push(world.statement(ENDLESS));
  expect(world.code(other)).toBe('done');
  expect(endless.map((request) => world.code(request))).toEqual(
    Array(5).fill('TRANSACTION_TOO_LONG'),
  );
});

test('when the epoch ends, everything under way ends, and nothing of it is in effect', () => {
  const { world, during, at } = ready();
  const nested = during(10, ENDLESS, OTHER);
  at(900, () => world.port.put({ kind: 'unlead', epoch: world.epoch }));
  const endless = world.statement(ENDLESS);
  expect([endless, nested].map((request) => world.code(request))).toEqual([
    'NOT_LEADER',
    'NOT_LEADER',
  ]);
  world.seals.length = 0;
  world.lead();
  for (const options of [{}, OTHER]) {
    expect(world.rows(onSqlThread('select count(*), 0 from t'), [], options)).toEqual([[0, 0]]);
  }
});

test('a session whose statement runs can be closed', () => {
  const { world, at, during } = ready();
  at(100, () => world.port.put({ kind: 'close-session', session: 9 }));
  const other = during(20, INSERT, OTHER);
  world.run('begin immediate', [], { session: 9 });
  const endless = world.statement(ENDLESS, [], { session: 9 });
  expect(world.isDone(endless)).toBe(false);
  expect(world.code(other)).toBe('done');
  expect(world.code(world.statement(INSERT))).toBe('done');
});

/** Requests in the order of their last answers. */
function inOrder(world: World, ...requests: readonly number[]): readonly number[] {
  return world.port.sent.flatMap((message) =>
    message.kind === 'answer' && message.end !== undefined && requests.includes(message.request)
      ? [message.request]
      : [],
  );
}

/** A write of one row that takes several time slices. */
const longWrite = (x: string): string =>
  `${counted(20_000)} insert into t(x) select ${x} from (select max(n) from c)`;
const LONG = longWrite('7');
function workOf(action: string, sql: string): Work {
  if (action === 'script') return { action, sql, parameters: NONE, rows: 'refuse' };
  if (action !== 'batch') return statementWork(sql);
  return { action, statements: packed([{ sql, parameters: NONE }]), mode: 'write' };
}
const NONE = { kind: 'positional', values: [] } as const;
const SLOW = { ...LIMITS, transactionTotalMs: 60_000 };

test.each(['statement', 'batch', 'script'])(
  'a long %s ends before one without end that came while it stood still',
  (action) => {
    const { world, during } = ready(SLOW);
    const work = workOf(action, ENDLESS);
    const endless = during(250, '', { ...OTHER, work, timeoutMs: 4000 });
    const long = world.submit(workOf(action, LONG));
    expect([world.code(long), world.code(endless)]).toEqual(['done', 'TIMEOUT']);
    expect(inOrder(world, long, endless)).toEqual([long, endless]);
  },
);

test('a long write that was stopped for an earlier one leaves nothing, and begins again as it was', () => {
  for (const action of ['statement', 'batch', 'script']) {
    const { world, during } = ready(SLOW);
    const session = { ...OTHER, session: 5 };
    world.run('insert into t(x) values (1), (2), (3)', [], session);
    const long = during(10, '', { ...session, work: workOf(action, longWrite('changes()')) });
    const endless = world.statement(ENDLESS, [], { timeoutMs: 8000 });
    expect(inOrder(world, long, endless)).toEqual([long, endless]);
    expect(world.code(long)).toBe('done');
    expect(
      world.rows('select x, last_insert_rowid(), changes() from t where id > 3', [], session),
    ).toEqual([[3, 4, 1]]);
  }
});

test('a script goes on with the statement that was stopped, also into a transaction of its own', () => {
  const { world, during } = ready(SLOW);
  const sql = `insert into t(x) values(1); ${longWrite('2')}; ${longWrite('3')};
    begin; ${longWrite('4')}; insert into t(x) values(5); commit; ${longWrite('6')}`;
  const script = during(10, '', { ...OTHER, work: workOf('script', sql) });
  const endless = world.statement(ENDLESS, [], { timeoutMs: 20_000 });
  expect([world.code(script), world.code(endless)]).toEqual(['done', 'TIMEOUT']);
  expect(inOrder(world, script, endless)).toEqual([script, endless]);
  const rows = world.rows(onSqlThread('select id, x, 0 from t'), [], OTHER);
  expect(rows).toEqual([1, 2, 3, 4, 5, 6].map((x) => [x, x, 0]));
});

test('all long writes end beside several without end, whichever came first', () => {
  const { world, during } = ready(SLOW);
  const databases = Array.from({ length: 6 }, (_, i) => ({ database: `own-${i}.db` }));
  for (const options of databases)
    world.run('create table t(id integer primary key, x)', [], options);
  world.settle();
  const [a, b, c, d, e, f] = databases;
  const limit = { timeoutMs: 20_000 };
  const endless = [a, c, e].map((each, i) => during(100 + 300 * i, ENDLESS, { ...each, ...limit }));
  const long = [b, d, f].map((each, i) => during(200 + 300 * i, LONG, each));
  endless.push(world.statement(ENDLESS, [], limit));
  expect(long.map((each) => world.code(each))).toEqual(['done', 'done', 'done']);
  expect(endless.map((each) => world.code(each))).toEqual(Array(4).fill('TIMEOUT'));
  expect(new Set(inOrder(world, ...long, ...endless).slice(0, 3))).toEqual(new Set(long));
});

test('a preempted request can be interrupted, and its deadline counts from its arrival', () => {
  const { world, during, at } = ready(SLOW);
  const interrupted = during(10, ENDLESS, OTHER);
  const late = during(10, ENDLESS, { database: 'third.db', timeoutMs: 900 });
  world.run('create table t(id integer primary key, x)', [], { database: 'third.db' });
  at(800, () => world.port.put({ kind: 'interrupt', request: interrupted }));
  const start = world.clock.now();
  const ends = new Map<number, number>();
  const post = world.port.post.bind(world.port);
  world.port.post = (message) => {
    if (message.kind === 'answer') ends.set(message.request, world.clock.now() - start);
    post(message);
  };
  world.statement(ENDLESS, [], { timeoutMs: 8000 });
  expect(world.code(interrupted)).toBe('SQLITE_INTERRUPT');
  expect(world.code(late)).toBe('TIMEOUT');
  // Measured by the machine's clock, which its SQL advances.
  expect(ends.get(late)).toBeLessThan(2 * 900);
});

test('a long script lets the suspended statement resume between its own statements', () => {
  const { world, during } = ready(SLOW);
  const text = `${counted(1000)} insert into t(x) select max(n) from c;`.repeat(300);
  const script = during(250, '', {
    ...OTHER,
    work: {
      action: 'script',
      sql: text,
      parameters: { kind: 'positional', values: [] },
      rows: 'drop',
    },
  });
  const long = world.statement(LONG);
  expect([world.code(long), world.code(script)]).toEqual(['done', 'done']);
  expect(inOrder(world, long, script)).toEqual([long, script]);
  expect(world.rows(onSqlThread('select count(*), 0 from t'), [], OTHER)).toEqual([[300, 0]]);
});
