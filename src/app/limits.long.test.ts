import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { Release, SchemaCluster } from '../../test/support/machine/schema-cluster.ts';
import { members, ReaderWorld, World } from '../../test/support/machine/world.ts';
import { HELLO_WORD, SessionHarness } from '../../test/support/session-harness.ts';
import { WireClient } from '../../test/support/wire-client.ts';
import {
  type AdjustableLimit,
  FIXED_LIMITS,
  LIMITS,
  type Limits,
  logIndex,
} from '../common/base/index.ts';
import { ABILITIES, LARGE_TRANSACTIONS } from '../common/wire/index.ts';
import { MachineCalls } from '../core/node/machine-calls.ts';
import { LogTail } from '../core/raft/log-tail.ts';
import { startNode } from './start-node.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

/** Does something that stays within the defaults, and returns whether a limit was reached. */
type Exercise = (limits: Partial<Limits>) => boolean | Promise<boolean>;

const LARGE = 'insert into t values (randomblob(200000))';
const HOLDER = { session: 1 };
const FIRST = { name: '0001', kind: 'expand', sql: 'create table t (x)' } as const;

async function nodeWith(limits: Partial<Limits>, snapshot = {}) {
  const node = await startNode({ temporary: true, limits, snapshot, log: () => undefined });
  onTestFinished(() => node.close({ handover: false }));
  const db = node.database('app');
  await db.execute('create table t (x)');
  return { node, db };
}

/** A leader's SQL thread, on a clock that the test advances. */
function leaderWith(limits: Partial<Limits>): World {
  const world = new World({ limits });
  world.lead();
  world.run('create table t (x)');
  world.settle();
  return world;
}

function refuses(code: string, sql: string, database = 'app'): Exercise {
  return async (limits) => {
    const { node } = await nodeWith(limits);
    const error = await node
      .database(database)
      .execute(sql)
      .then(undefined, (each) => each);
    if (error instanceof Error) expect(error).toMatchObject({ code });
    return error instanceof Error;
  };
}

const refusesThirdClient: Exercise = async (limits) => {
  const { node } = await nodeWith(limits);
  const opened = [];
  for (let i = 0; i < 3; i++)
    opened.push(await WireClient.connect(node.address).catch(() => undefined));
  return opened[0] !== undefined && opened[2] === undefined;
};

/** Lets a write wait for an idle transaction, for one second. */
function afterWaiting(limits: Partial<Limits>) {
  const world = leaderWith(limits);
  world.run('begin immediate', [], HOLDER);
  const waiting = [1, 2].map(() => world.statement('insert into t values (1)'));
  world.clock.advance(1000);
  world.collect();
  const codes = waiting.map((each) => (world.isDone(each) ? world.code(each) : 'waiting'));
  return { codes, isAborted: world.aborted.length > 0 };
}

function endsSilentConnection(...received: Uint8Array[]): Exercise {
  return async (limits) => {
    const at = new SessionHarness(undefined, limits);
    for (const bytes of received) at.receive(bytes);
    await at.clock.advance(1000);
    return at.ended !== undefined;
  };
}

/** Returns the number of log entries that are made of two writes while none is committed. */
function entriesInFlight(limits: Partial<Limits>, sql: string): number {
  const world = leaderWith(limits);
  // The pace of entries follows the time that the last one took to commit.
  world.run(sql);
  world.clock.advance(1000);
  world.commit();
  world.run(sql);
  world.run(sql);
  return world.seals.length;
}

const takesSnapshot: Exercise = async (limits) => {
  const { node, db } = await nodeWith(limits);
  for (let i = 0; i < 5; i++) await db.execute(LARGE);
  const taken = async () => (await node.status()).counters.snapshotsTaken;
  if (Object.keys(limits).length > 0) await expect.poll(taken).toBeGreaterThan(0);
  return (await taken()) > 0;
};

const EXERCISES: Record<AdjustableLimit, readonly [value: number, exercise: Exercise]> = {
  databasePages: [20, refuses('SQLITE_FULL', LARGE)],
  databaseNameBytes: [5, refuses('DATABASE_NAME', 'create table t (x)', 'longer')],
  transactionBytes: [100_000, refuses('TX_TOO_LARGE', LARGE)],
  bufferedResultBytes: [100_000, refuses('RESULT_TOO_LARGE', `${LARGE} returning x`)],
  statementMemoryBytes: [
    1_000_000,
    (limits) => {
      const world = new World({ limits, cacheBytes: 1_000_000 });
      world.lead();
      const request = world.statement('create table t as select length(hex(zeroblob(8000000)))');
      return world.code(request) === 'SQLITE_NOMEM';
    },
  ],
  temporaryBytes: [
    1_000_000,
    refuses(
      'SQLITE_FULL',
      `with recursive n(x) as (select 1 union all select x + 1 from n where x < 200)
      select count(distinct x || hex(zeroblob(60000))) from n`,
    ),
  ],
  clientMessageBytes: [
    2000,
    refuses('MESSAGE_TOO_LARGE', `insert into t values ('${'x'.repeat(3000)}')`),
  ],
  connections: [2, refusesThirdClient],
  connectionsPerAddress: [2, refusesThirdClient],
  handshakeMs: [500, endsSilentConnection()],
  messageMs: [500, endsSilentConnection(HELLO_WORD, Uint8Array.of(1))],
  writeQueue: [1, (limits) => afterWaiting(limits).codes[1] === 'WRITE_QUEUE_FULL'],
  writeQueueMs: [500, (limits) => afterWaiting(limits).codes[0] === 'WRITE_QUEUE_TIMEOUT'],
  transactionIdleMs: [500, (limits) => afterWaiting(limits).isAborted],
  transactionTotalMs: [500, (limits) => afterWaiting(limits).isAborted],
  sealBytes: [4096, (limits) => entriesInFlight(limits, 'insert into t values (1)') > 1],
  sealWindow: [
    1,
    (limits) => entriesInFlight(limits, 'insert into t values (zeroblob(300000))') === 1,
  ],
  snapshotLogBytes: [300_000, takesSnapshot],
  snapshotLogEntries: [4, takesSnapshot],
  statementsPerConnection: [
    1,
    async (limits) => {
      const client = await WireClient.connect((await nodeWith(limits)).node.address, 'app');
      const prepare = () => client.ask({ type: 'prepare', schema: 0, db: 0n, sql: 'select 1' });
      return (await prepare()).type === 'stmt' && (await prepare()).type === 'failure';
    },
  ],
  streamsPerConnection: [
    1,
    (limits) => {
      const at = SessionHarness.extension(limits);
      const options = { readOnly: false, idleMs: 0, totalMs: 0, database: 'app' };
      for (const id of [1, 2]) at.ask({ type: 'open-stream', request: id, stream: id, ...options });
      return at.answers().some((answer) => 'code' in answer && answer.code === 'TOO_MANY_STREAMS');
    },
  ],
  requestsInFlightPerConnection: [
    2,
    (limits) => {
      const at = SessionHarness.extension(limits);
      for (const request of [1, 2, 3]) {
        at.ask({
          type: 'run',
          request,
          stream: 0,
          deadlineMs: 0,
          consistency: 'linearizable',
          kind: 'statement',
          mode: 'write',
          minimumIndex: logIndex(0),
          maxStalenessMs: undefined,
          maxStalenessEntries: undefined,
          declaration: '',
          inTransaction: false,
          database: 'app',
          statements: [{ sql: 'select 1', parameters: { kind: 'positional', values: [] } }],
        });
      }
      return at.node.calls.length === 2;
    },
  ],
  singleEntryBytes: [
    100_000,
    (limits) => {
      const world = leaderWith(limits);
      world.send({
        kind: 'members',
        members: [{ ...members('2')[0], abilities: ABILITIES & ~LARGE_TRANSACTIONS }],
      });
      return world.code(world.statement(LARGE)) === 'TX_TOO_LARGE';
    },
  ],
  entryPages: [
    20,
    (limits) => {
      const world = leaderWith(limits);
      world.run(LARGE);
      return !world.seals[0].isLast;
    },
  ],
  unsealedPages: [
    20,
    (limits) => {
      const world = leaderWith({ ...limits, sealWindow: 1 });
      world.run(LARGE);
      world.run(LARGE);
      return !world.isDone(world.statement(LARGE));
    },
  ],
  engineBytes: [
    16 * 2 ** 20,
    (limits) => {
      const world = leaderWith(limits);
      world.run('insert into t values (length(randomblob(20000000)))');
      return world.machine.statistics().wasmBytes < 20_000_000;
    },
  ],
  gateBytes: [
    1000,
    async (limits) => {
      const { db } = await nodeWith(limits);
      const post = vi.spyOn(MachineCalls.prototype, 'post');
      await db.execute(`${LARGE} returning x`);
      return post.mock.calls.some(([message]) => message.kind === 'gate' && !message.open);
    },
  ],
  logMemoryBytes: [
    300_000,
    async (limits) => {
      const append = vi.spyOn(LogTail.prototype, 'append');
      const { db } = await nodeWith(limits);
      // Of the entries that every member has, a node keeps only a small share of the limit.
      for (let i = 0; i < 4; i++) await db.execute('insert into t values (randomblob(4200))');
      return (append.mock.contexts.at(-1) as LogTail).bytes < 4 * 4096;
    },
  ],
  logTailBytes: [
    1,
    async (limits) => {
      const dropTo = vi.spyOn(LogTail.prototype, 'dropTo');
      const { node, db } = await nodeWith(limits, { threshold: 6 });
      for (let i = 0; i < 6; i++) await db.execute(LARGE);
      await expect
        .poll(async () => (await node.status()).counters.snapshotsTaken)
        .toBeGreaterThan(0);
      return dropTo.mock.calls.some(([index]) => index >= 5);
    },
  ],
  schemaClients: [
    1,
    (limits) => {
      const cluster = new SchemaCluster({ limits });
      // Of the clients of one release that are gone, only one is kept anyway.
      for (const id of ['a', 'b', 'c']) {
        const release = new Release({ ...FIRST, name: `0001_${id}` });
        cluster.enter({ id, kind: 'client', boot: 'b', release: '' }, release);
        cluster.world.clock.advance(2 * LIMITS.schemaLeaseMs);
      }
      return Number(cluster.look('select count(*) from __quorate_schema_member')) < 3;
    },
  ],
  rehearsalBytes: [
    100_000,
    (limits) => {
      const { world } = new SchemaCluster();
      const reader = new ReaderWorld(world.machine.directory, world.clock, 0, limits);
      const step = { ...FIRST, sql: `${FIRST.sql}; ${LARGE}` };
      const { manifest } = new Release(step).program;
      const json = JSON.stringify({ manifest, steps: [{ name: step.name, sql: step.sql }] });
      const request = reader.submit({ action: 'dry-run', json });
      while (!reader.answers.has(request)) {
        world.clock.advance(1);
        reader.collect();
      }
      return reader.code(request) === 'REHEARSAL_TOO_LARGE';
    },
  ],
};

test.each(Object.entries(EXERCISES))('%s takes effect', async (name, [value, exercise]) => {
  expect(await exercise({}), 'reached by default').toBe(false);
  vi.restoreAllMocks();
  expect(await exercise({ [name]: value }), 'reached when lowered').toBe(true);
});

test('a limit that cannot be changed is ignored, with a warning unless it has the usual value', async () => {
  const warningsFor = async (limits: Partial<Limits>) => {
    const warnings: string[] = [];
    const node = await startNode({
      temporary: true,
      limits,
      log: ({ level, message }) => level === 'warn' && warnings.push(message),
    });
    expect(await node.database('app').first("select 'abc' like 'a%' as yes")).toEqual({ yes: 1 });
    await node.close();
    return warnings.filter((each) => each.startsWith('limits.'));
  };
  expect(await warningsFor(LIMITS)).toEqual([]);
  const names = Object.keys(FIXED_LIMITS);
  const warnings = await warningsFor(Object.fromEntries(names.map((name) => [name, 1])));
  expect(warnings.map((each) => /^limits\.(\w+) is ignored/.exec(each)?.[1]).sort()).toEqual(
    names.sort(),
  );
  expect(await warningsFor({ databasePages: 2 ** 27 })).toEqual([
    'limits.databasePages is ignored and stays 67108864: it can only be lowered',
  ]);
});
