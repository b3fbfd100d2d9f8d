import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../../test/support/processes/processes.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import type { Database } from '../../client/index.ts';
import { LIMITS, QuorateError } from '../../common/base/index.ts';
import { batchMigration, defineMigrations, sqlMigration } from '../../migrations/index.ts';
import { connect } from '../connect.ts';
import { forEachDatabase } from '../each-database.ts';
import type { NodeOptions, QuorateNode } from '../options.ts';
import { startNode } from '../start-node.ts';

/* Each numeric option gets 0, a fraction, 2^32 and Infinity, and either means what it says or is refused. */

const HUGE = [2 ** 32, 2 ** 32 + 1, Number.POSITIVE_INFINITY];
const REFUSED = { code: expect.stringMatching(/^(INVALID_ARGUMENT|OPTIONS)$/) };
const root = directoryForFile('numbers');
/** Node warns of a timer beyond 2^31 ms, and fires it at once. */
const overflows: string[] = [];
const onWarning = ({ name, stack = '' }: Error): unknown =>
  name === 'TimeoutOverflowWarning' && overflows.push(stack);
let nodes: QuorateNode[];
/** Handles of a follower in this process, and over a socket to it. */
let handles: Database[];

beforeAll(async () => {
  process.on('warning', onWarning);
  const log = (): void => undefined;
  const leader = await startNode({ temporary: true, log });
  const follower = await startNode({
    temporary: true,
    log,
    join: [leader.address],
    roles: { voters: 3 },
  });
  const third = await startNode({ temporary: true, log, join: [leader.address] });
  nodes = [leader, follower, third];
  await Promise.all(nodes.map((node) => node.ready()));
  await leader.database('app').execute('create table t (a)');
  const remote = connect({
    servers: [follower.address],
    database: 'app',
    readFrom: follower.address,
  });
  handles = [leader.database('app'), follower.database('app'), remote];
});

afterEach(() => expect(overflows.splice(0)).toEqual([]));

afterAll(async () => {
  process.off('warning', onWarning);
  await handles[2].close();
  for (const node of nodes) await node.close({ handover: false });
});

type Given = (value: number) => Partial<NodeOptions>;
const named = (names: readonly string[], wrap = (options: object): object => options) =>
  names.map((name): [string, Given] => [name, (value) => wrap({ [name]: value })]);
const backup = (options: object) => ({
  backup: { everyMs: 3_600_000, to: mkdtempSync(join(root, 'backups-')), ...options },
});

test.each([
  ...named([
    'failureDomain',
    'weight',
    'electionTimeoutMs',
    'heartbeatMs',
    'readers',
    'memoryBytes',
  ]),
  ...named(['voters', 'standbys'], (roles) => ({ roles })),
  ...named(['threshold', 'trailing'], (snapshot) => ({ snapshot })),
  ...named(['everyMs', 'keep'], backup),
  ...named(Object.keys(LIMITS), (limits) => ({ limits })),
])('a node with an extreme %s works, or does not start', async (_, given) => {
  for (const value of [0, 0.5, 2 ** 32, Number.POSITIVE_INFINITY]) {
    const [address, http] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
    const dir = mkdtempSync(join(root, 'node-'));
    const common = { dir, address, http: { address: http }, threads: false, log: () => undefined };
    const node = await startNode({ ...common, ...given(value) }).catch((error: unknown) => {
      expect(error, `${value}`).toMatchObject(REFUSED);
    });
    if (node === undefined) continue;
    expect(Number.isInteger(value)).toBe(true);
    const db = connect({ servers: [address], database: 'app' });
    await db.execute('create table t (a)');
    await db.transaction((tx) => tx.execute('insert into t values (randomblob(20000))'));
    await node.database('app').transaction((tx) => tx.execute('insert into t select * from t'));
    expect(await db.query('select length(a) as n from t')).toEqual([{ n: 20000 }, { n: 20000 }]);
    expect((await fetch(`http://${http}/health`)).status).toBeLessThan(500);
    await db.close();
    await node.close({ handover: false });
    rmSync(dir, { recursive: true });
  }
});

test.each(HUGE)('the limits of calls may be %d', async (value) => {
  for (const db of handles) {
    const options = { timeoutMs: value, idleMs: value, retries: value };
    await db.transaction(async (tx) => {
      await tx.execute('insert into t values (1)');
      await sleep(20);
      await tx.execute('delete from t');
    }, options);
    await db.lock('l', { timeoutMs: value }, async () => undefined);
    await db.query('select * from t');
    const maxStaleness = { ms: value, entries: value };
    await sleep(5);
    expect(await db.query('select * from t', [], { consistency: 'local', maxStaleness })).toEqual(
      [],
    );
  }
  const node = await startNode({ temporary: true });
  await node.ready({ timeoutMs: value });
  await node.close({ graceMs: value });
});

test('an idle limit below a millisecond does not become the default', async () => {
  const first = await handles[2].transaction('write', { idleMs: 0.5 });
  await handles[0].execute('delete from t');
  await expect(first.commit()).rejects.toThrow('idle for 1 ms');
});

test.each([Number.NaN, 'three'])('%j is no number of retries', async (value) => {
  const options = { retries: value as number };
  await expect(handles[0].transaction(async () => 0, options)).rejects.toMatchObject(REFUSED);
});

test.each([
  [-1, 1],
  [null, 1],
  [0.5, 2],
  ['3', 4],
])('with retries: %j, a transaction runs at most %i times', async (value, times) => {
  let runs = 0;
  const busy = new QuorateError('SQLITE_BUSY', 'busy', { retryable: true });
  const run = async (): Promise<void> => {
    runs++;
    throw busy;
  };
  await expect(handles[0].transaction(run, { retries: value as number })).rejects.toBe(busy);
  expect(runs).toBe(times);
});

test.each([-1, Number.NaN, '500'])('%j is no limit of staleness', async (ms) => {
  const options = { consistency: 'local', maxStaleness: { ms: ms as number } } as const;
  await expect(handles[2].query('select 1', [], options)).rejects.toMatchObject(REFUSED);
});

test('forEachDatabase reaches all databases, or refuses', async () => {
  const run = (parallel: unknown) =>
    forEachDatabase({ servers: [nodes[0].address], parallel: parallel as number }, async () => 1);
  for (const parallel of [0, 0.5]) await expect(run(parallel)).rejects.toMatchObject(REFUSED);
  for (const parallel of [...HUGE, 2.5, '4'])
    expect([...(await run(parallel)).done.keys()]).toEqual(['app']);
});

test.each([0.5, Number.POSITIVE_INFINITY])('a migration refuses %d when it is defined', (value) => {
  const backfill = {
    table: 't',
    key: 'a',
    run: 'update t set a = 1 where a > :after and a <= :upto',
  };
  for (const define of [
    () => sqlMigration('0001_a', 'select 1', { stallMs: value }),
    () =>
      sqlMigration('0001_a', 'select 1', { kind: 'contract', soakMs: Number.POSITIVE_INFINITY }),
    () => batchMigration('0001_a', { ...backfill, rows: value }),
    () => batchMigration('0001_a', { ...backfill, rows: 0 }),
  ]) {
    expect(() => defineMigrations({ entries: [define()] })).toThrow('must be a whole number');
  }
});
