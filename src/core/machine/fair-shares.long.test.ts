import { describe, expect, test } from 'vitest';
import { packed } from '../../../test/support/batches.ts';
import {
  onSqlThread,
  ReaderWorld,
  rowsOf,
  statementWork,
  submission,
  World,
} from '../../../test/support/machine/world.ts';
import { LIMITS, type Tenant, THRESHOLDS } from '../../common/base/index.ts';
import type { Submit, Work } from './messages.ts';

/* The order in which a thread serves its tenants. `src/app/fair-shares.long.test.ts` has all that a node shares. */

const counted = (rows: number) =>
  `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${rows})`;
/** Takes about 20 ms, since each reading of the clock takes a millisecond here. */
const SLOW = `(${counted(1_000)} select max(n) from c)`;
const QUEUE = 60;
const OTHER = 10_000;

/** The tenant of the greedy one's n-th request, and a tenant that must get its turn beside it. */
const TENANTS: readonly (readonly [name: string, greedy: (n: number) => Tenant, other: Tenant])[] =
  [
    ['another database', () => ({ token: '', database: 'd0' }), { token: '', database: 'other' }],
    [
      'another database of its token',
      () => ({ token: 'a', database: 'd0' }),
      { token: 'a', database: 'other' },
    ],
    [
      'another token beside one with many databases',
      (n) => ({ token: 'a', database: `d${n % QUEUE}` }),
      { token: 'b', database: 'other' },
    ],
  ];

function ready(tenants: readonly Tenant[], limits = {}) {
  const world = new World({ limits });
  world.lead();
  for (const database of new Set(tenants.map((each) => each.database)))
    world.run('create table t(x)', [], { database });
  world.settle();
  world.settle();
  world.clock.tickMs = 1;
  return { world, reader: new ReaderWorld(world.machine.directory, world.clock) };
}

const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));
const submit = (request: number, work: Work | string, options: Partial<Submit>): Submit => ({
  ...submission(request, typeof work === 'string' ? statementWork(work) : work),
  ...options,
});

/** Returns how many of the greedy tenant's requests, which are numbered from 1,000, have ended before the other's. */
function endedBefore({ port }: World | ReaderWorld): number {
  const ended = port.sent.flatMap((each) =>
    each.kind === 'answer' && each.end !== undefined && each.request >= 1_000 ? [each.request] : [],
  );
  expect(ended).toContain(OTHER);
  return ended.indexOf(OTHER);
}

describe.each(TENANTS)('%s gets its turn (S21)', (_, greedy, other) => {
  const all = [...times(QUEUE, greedy), other];

  test('behind writes that have just arrived', () => {
    const { world } = ready(all);
    for (let n = 0; n < QUEUE; n++)
      world.port.put(submit(1_000 + n, `insert into t select ${SLOW}`, greedy(n)));
    world.send(submit(OTHER, 'insert into t values (1)', other));
    expect(endedBefore(world)).toBeLessThan(3);
    expect(new Set(times(QUEUE, (n) => world.code(1_000 + n)))).toEqual(new Set(['done']));
  });

  test('behind writes that have waited for a write lock', () => {
    const { world } = ready(all);
    const holder = { ...greedy(0), session: 1 };
    world.run('begin immediate', [], holder);
    for (let n = 0; n < QUEUE; n++)
      world.send(submit(1_000 + n, `insert into t select ${SLOW}`, greedy(0)));
    let drains = 0;
    world.port.onDrain = () => {
      if (++drains === 10) world.port.put(submit(OTHER, 'insert into t values (1)', other));
    };
    world.run('commit', [], holder);
    expect(endedBefore(world)).toBeLessThan(3);
    const ended = [...world.answers.keys()].filter((each) => each >= 1_000 && each !== OTHER);
    expect(ended).toEqual(times(QUEUE, (n) => 1_000 + n));
  });

  test('behind queries', () => {
    const { reader } = ready(all);
    for (let n = 0; n < QUEUE; n++) reader.port.put(submit(1_000 + n, `select ${SLOW}`, greedy(n)));
    reader.send(submit(OTHER, 'select 1', other));
    expect(endedBefore(reader)).toBeLessThan(3);
  });

  test.each(['script', 'batch'])('beside a %s of many short statements', (action) => {
    const { world, reader } = ready(all);
    const parameters = { kind: 'positional', values: [] } as const;
    const workOf = (mode: 'read' | 'write', sql: readonly string[]): Work =>
      action === 'script'
        ? { action, sql: sql.join(';'), parameters, rows: 'drop' }
        : {
            action: 'batch',
            mode,
            statements: packed(sql.map((each) => ({ sql: each, parameters }))),
          };
    const inserts = times(20_000, (n) => `insert into t values (${n})`);
    world.port.put(
      submit(
        1_000,
        workOf('write', action === 'script' ? inserts.slice(0, 50) : inserts),
        greedy(0),
      ),
    );
    world.send(submit(OTHER, 'insert into t values (1)', other));
    reader.port.put(
      submit(
        1_000,
        workOf(
          'read',
          times(50, (n) => `select ${n} where 0`),
        ),
        greedy(0),
      ),
    );
    for (let n = 0; n < 50; n++) reader.port.put({ kind: 'credit', request: 1_000, batches: 1 });
    reader.send(submit(OTHER, 'select 1', other));
    expect([world, reader].map(endedBefore)).toEqual([0, 0]);
    expect([world, reader].map((each) => each.code(1_000))).toEqual(['done', 'done']);
  });

  test('beside long queries in transactions, which cannot be started again', () => {
    const { world, reader } = ready(all);
    world.clock.tickMs = 0;
    for (let n = 0; n < 30; n++) reader.statement('begin', { ...greedy(n), session: 1 + n });
    world.clock.tickMs = 1;
    const endless = `${counted(1e12)} select max(n) from c`;
    for (let n = 0; n < 30; n++)
      reader.port.put(submit(1_000 + n, endless, { ...greedy(n), session: 1 + n }));
    let drains = 0;
    reader.port.onDrain = () => {
      if (++drains === 6_000) reader.port.put(submit(OTHER, 'select 1', other));
      if (drains !== 7_000) return;
      for (let n = 0; n < 30; n++) reader.port.put({ kind: 'interrupt', request: 1_000 + n });
    };
    reader.port.deliver();
    expect(endedBefore(reader)).toBe(0);
  });

  test("while all of a reader's connections are held", () => {
    const { world, reader } = ready(all);
    world.clock.tickMs = 0;
    const begun = times(600, (n) => reader.statement('begin', { ...greedy(n), session: 1 + n }));
    const held = begun.filter((request) => reader.answers.has(request)).length;
    expect(held).toBeGreaterThanOrEqual(THRESHOLDS.readerConnections.value);
    expect(held).toBeLessThanOrEqual(2 * THRESHOLDS.readerConnections.value);
    expect(reader.rows('select count(*) from t', other)).toEqual([[0]]);
  });
});

describe('beside a long write in another database', () => {
  const [busy, own] = ['busy', 'own'].map((database) => ({ token: '', database }));
  const insert = (value: number, rows: number) =>
    `insert into t select ${value} from (${counted(rows)} select max(n) from c)`;

  function valuesAfter(first: Work, isQueued = false): unknown {
    // The first write alone takes less time than this, but its attempts together take more.
    const { world } = ready([busy, own], { writeQueueMs: 1_000 });
    if (isQueued) world.run('begin immediate', [], { ...own, session: 1 });
    world.port.put(submit(1_000, insert(0, 300_000), busy));
    world.port.put(submit(1_001, first, own));
    for (const value of [2, 3]) world.port.put(submit(1_000 + value, insert(value, 1), own));
    if (isQueued) world.port.put(submit(1_004, 'commit', { ...own, session: 1 }));
    world.port.deliver();
    world.collect();
    return world.rows(onSqlThread('select x from t'), [], own).flat();
  }

  test('later writes do not overtake one that is stopped and started again (S18)', () => {
    for (const isQueued of [false, true])
      expect(valuesAfter(statementWork(insert(1, 30_000)), isQueued)).toEqual([1, 2, 3]);
  });

  test('later writes do not overtake the rest of a script', () => {
    const sql = times(3, () => insert(1, 1_000)).join(';');
    expect(valuesAfter({ ...statementWork(sql), action: 'script' } as Work)).toEqual([
      1, 1, 1, 2, 3,
    ]);
  });
});

test('a message does not overtake its request, when that has to let others go first', () => {
  const busy = { token: '', database: 'busy' };
  const { world } = ready([busy]);
  world.port.put(submit(1_000, `insert into t select ${SLOW}`, busy));
  world.port.put(submit(1_001, 'begin immediate', { ...busy, session: 1 }));
  world.port.put({ kind: 'close-session', session: 1 });
  world.port.put(submit(1_002, `${counted(1e12)} insert into t select max(n) from c`, busy));
  world.send({ kind: 'interrupt', request: 1_002 });
  expect(world.code(1_002)).toBe('SQLITE_INTERRUPT');
  expect([world.machine.sessions.size, world.machine.jobs.size]).toEqual([0, 0]);
});

test('a database that takes tickets without end gives up its own (S21)', () => {
  const [busy, quiet] = ['busy', 'quiet'].map((database) => ({ token: '', database }));
  const { world } = ready([]);
  world.clock.tickMs = 0;
  const take = (tenant: Tenant): unknown => {
    const json = JSON.stringify({ wanted: [{ table: 'a', ids: 1 }], returned: 0 });
    const [[[answer]]] = rowsOf(
      world.answers.get(world.submit({ action: 'ticket', json }, tenant)) ?? [],
    );
    return JSON.parse(String(answer)).sequences;
  };
  for (const tenant of [busy, quiet])
    world.run('create table a(id integer primary key autoincrement)', [], tenant);
  expect(take(quiet)).toEqual([{ table: 'a', seq: 0 }]);
  for (let n = 0; n < 4_200; n++) take(busy);
  expect(world.machine.tickets.size).toBe(4_096 + 1);
  expect(take(quiet)).toEqual([{ table: 'a', seq: 1 }]);
});

test("a token's instances cannot make the leader forget those of others (S21)", () => {
  const { world } = ready([], { schemaClients: 10 });
  world.clock.tickMs = 0;
  const ask = (tenant: string, request: object) => {
    const rights = { holder: 'token', databases: tenant, readOnly: false, tenant } as const;
    const work = { action: 'schema', json: JSON.stringify(request) } as const;
    return world.submit(work, { token: tenant, database: tenant, rights });
  };
  const beat = (tenant: string, id: string) => world.code(ask(tenant, { op: 'heartbeat', id }));
  expect(beat('quiet', 'q')).toBe('done');
  const codes = times(20, (n) => beat('busy', `b${n}`));
  expect(codes).toEqual([...times(5, () => 'done'), ...times(15, () => 'TOO_MANY_CONNECTIONS')]);
  expect([beat('busy', 'b0'), beat('quiet', 'q2')]).toEqual(['done', 'done']);
  const [[[presence]]] = rowsOf(world.answers.get(ask('quiet', { op: 'presence' })) ?? []);
  expect(JSON.parse(String(presence)).connected).toEqual(['q', 'q2']);
  world.clock.advance(2 * LIMITS.schemaLeaseMs);
  expect(beat('busy', 'b19')).toBe('done');
});

test('an idle read transaction ends only when its connection is needed, or at its total limit (S2)', () => {
  const [busy, quiet] = ['busy', 'quiet'].map((database) => ({ token: '', database }));
  const { world, reader } = ready([busy, quiet]);
  world.clock.tickMs = 0;
  const pass = (ms: number): void => {
    world.clock.advance(ms);
    reader.collect();
  };
  const count = THRESHOLDS.readerConnections.value;
  const sessions = [
    { ...quiet, session: 1 },
    ...times(count, (n) => ({ ...busy, session: 2 + n })),
  ];
  const codes = (sql: string) => sessions.map((each) => reader.code(reader.statement(sql, each)));
  codes('begin');
  pass(2 * LIMITS.transactionIdleMs);
  expect(new Set(codes('select * from t'))).toEqual(new Set(['done']));
  const waiting = reader.statement('select 1', busy);
  pass(LIMITS.transactionIdleMs - 1);
  expect(reader.answers.has(waiting)).toBe(false);
  pass(1);
  expect(reader.code(waiting)).toBe('done');
  // The connection of the other database is within its reserve, so it would have been of no use.
  expect(codes('select * from t')).toEqual([
    'done',
    'TRANSACTION_IDLE',
    ...times(count - 1, () => 'done'),
  ]);
  pass(LIMITS.transactionTotalMs);
  expect(codes('select * from t')[0]).toBe('TRANSACTION_TOO_LONG');
});

test("a read transaction is not idle while its statement waits in the reader's queue (S2)", () => {
  const busy = { token: '', database: 'busy' };
  const { world, reader } = ready([busy]);
  const sessions = times(THRESHOLDS.readerConnections.value, (n) => ({ ...busy, session: 1 + n }));
  world.clock.tickMs = 0;
  for (const each of sessions) reader.statement('begin', { ...each, transactionIdleMs: 1_000 });
  reader.statement('select 1', busy);
  world.clock.tickMs = 1;
  for (const each of sessions)
    reader.port.put(submit(1_000 + each.session, `select ${SLOW}`, each));
  reader.port.deliver();
  reader.collect();
  const codes = sessions.map(({ session }) => reader.code(1_000 + session));
  expect(new Set(codes)).toEqual(new Set(['done']));
});
