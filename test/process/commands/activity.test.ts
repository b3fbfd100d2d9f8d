import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import {
  type ActivityEntry,
  connect,
  type Database,
  type LogRecord,
  type QuorateNode,
  startNode,
} from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { quorateInProcess } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Finding and ending what is in the way, and the record of administrative acts. */

const root = directoryForFile('activity');
const records: LogRecord[] = [];
const ENDLESS =
  'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n';
const PATIENT = { idleMs: 60_000 };
const POLL = { timeout: 20_000 };
let leader: QuorateNode;
let follower: QuorateNode;
let remote: Database;
let http: string;

const command = (...args: string[]) => quorateInProcess([...args, '-s', leader.address]);
const failureOf = (call: Promise<unknown>): Promise<unknown> =>
  call.catch((error: unknown) => error);

function listed(state: ActivityEntry['state'], sql: string): Promise<ActivityEntry> {
  return vi.waitUntil(async () => {
    const { entries } = await follower.cluster.activity();
    return entries.find((entry) => entry.state === state && entry.sql.includes(sql));
  }, POLL);
}

beforeAll(async () => {
  const address = `127.0.0.1:${await freePort()}`;
  http = `127.0.0.1:${await freePort()}`;
  leader = await startNode({
    dir: join(root, '1'),
    address,
    log: (record) => records.push(record),
  });
  await leader.ready();
  follower = await startNode({
    dir: join(root, '2'),
    address: `127.0.0.1:${await freePort()}`,
    join: [address],
  });
  await follower.ready();
  remote = connect({ servers: [address], database: 'app' });
  await remote.executeMultiple('CREATE TABLE culprit (x); CREATE TABLE victim (x)');
});

afterAll(async () => {
  await remote.close();
  await follower.close({ handover: false });
  await leader.close({ handover: false });
});

test.each<[string, () => Database]>([
  ['a remote client', () => remote],
  ["the leader's application", () => leader.database('app')],
  ["a follower's application", () => follower.database('app')],
  ['a pipeline on the leader', () => leader.database('app', { pipelined: true })],
  ['a pipeline on a follower', () => follower.database('app', { pipelined: true })],
])('a forgotten transaction of %s is listed and rolled back', async (_, open) => {
  const db = open();
  // The forgotten one inherits the write lock from these, where that is possible.
  const write = () => db.transaction((tx) => tx.execute('INSERT INTO victim VALUES (0)'), PATIENT);
  await write();
  const [, forgotten] = await Promise.all([write(), db.transaction('write', PATIENT)]);
  await forgotten.execute("INSERT INTO culprit VALUES ('secret')");
  const victim = remote.execute('INSERT INTO victim VALUES (1)');
  await listed('waiting', 'victim');
  const { id, sql, client } = await listed('holding', 'culprit');
  expect(sql).toBe('INSERT INTO culprit VALUES (?)');
  expect(client).toContain(`process ${process.pid}`);
  expect(await follower.cluster.cancel(id)).toBe(true);
  await victim;
  const error = await failureOf(forgotten.commit());
  expect(error).toMatchObject({ code: 'TX_ABORTED', outcome: 'rolled-back', retryable: false });
  expect(String(error)).toContain('cancelled by an operator');
  expect(await remote.query('SELECT * FROM culprit')).toEqual([]);
});

test.each(['commit', 'rollback'] as const)(
  'an id does not reach the transaction after a %s',
  async (end) => {
    const db = leader.database('app');
    const first = await db.transaction('write');
    await first.execute('INSERT INTO victim VALUES (1)');
    const { id } = await listed('holding', 'victim');
    await first[end]();
    await db.transaction(async (tx) => {
      await tx.execute('INSERT INTO victim VALUES (2)');
      expect(await leader.cluster.cancel(id)).toBe(false);
    });
    expect(await leader.cluster.activity()).toEqual({ entries: [], unknown: [] });
  },
);

test('the command and the metrics show a conflict, and why the write lock was taken', async () => {
  const db = leader.database('app');
  const counted = async () => (await leader.measurements()).requests.concurrent;
  let runs = 0;
  const shown = await db.transaction(
    async (tx) => {
      await tx.query("SELECT count(*) FROM victim WHERE x = 'secret'");
      await tx.execute('INSERT INTO victim VALUES (3)');
      if (++runs > 1) return (await command('activity')).stdout;
      expect((await counted()).open).toBe(1);
      await remote.execute("INSERT INTO victim VALUES ('secret')");
      return '';
    },
    { ...PATIENT, mode: 'concurrent', retries: 1 },
  );
  expect(shown).toContain('holding (last-retry)');
  expect(shown).toMatch(/\napp +1 .* ago .* SELECT count\(\*\) FROM victim WHERE x = \?/);
  expect(shown).not.toContain('secret');
  expect(await counted()).toMatchObject({ open: 0, conflicts: 1, locks: { 'last-retry': 1 } });
});

test.each<[string, ActivityEntry['state'], () => Promise<unknown>]>([
  ['a query on a follower', 'running', () => follower.database('app').query(ENDLESS)],
  ['a write', 'holding', () => remote.execute(`INSERT INTO culprit ${ENDLESS}`)],
  [
    'a query in a transaction',
    'holding',
    () =>
      remote.transaction(async (tx) => {
        await tx.execute('INSERT INTO culprit VALUES (1)');
        const failure = await failureOf(tx.query(ENDLESS));
        await expect(tx.commit()).rejects.toMatchObject({ outcome: 'rolled-back' });
        throw failure;
      }),
  ],
])('%s that never ends is interrupted', async (_, state, run) => {
  const failure = failureOf(run());
  expect(await leader.cluster.cancel((await listed(state, 'RECURSIVE')).id)).toBe(true);
  expect(String(await failure)).toContain('cancelled by an operator');
  expect(await remote.query('SELECT * FROM culprit')).toEqual([]);
});

test('the timeout, the status, the log and the traces show a blocker, and the commands end it', async () => {
  const events: unknown[] = [];
  const note = (event: unknown): number => events.push(event);
  const forgotten = await follower.database('app').transaction('write', PATIENT);
  await forgotten.execute("INSERT INTO culprit VALUES ('secret')");
  const { id } = await listed('holding', 'culprit');
  const remedy = `quorate cancel ${id} -s ${leader.address}`;
  const hasty = { timeoutMs: 1_000 };
  const failures = await Promise.all(
    [remote.execute('DELETE FROM victim', [], hasty), remote.transaction('write', hasty)].map(
      failureOf,
    ),
  );
  for (const failure of failures) expect(String(failure)).toContain(remedy);
  subscribe('quorate:statement', note);
  const victims = Promise.all([
    remote.execute('UPDATE victim SET x = 1'),
    remote.transaction(async () => undefined),
  ]);
  const logged = () => records.filter(({ message }) => message.includes(remedy));
  await expect.poll(logged, POLL).toHaveLength(1);
  expect((await command('status')).stdout).toMatch(/^NOT OK: WRITES TO app ARE BLOCKED.*culprit/);
  expect((await command('activity')).stdout).toMatch(/holding.*culprit.*\n.*waiting.*victim/);
  expect(await command('cancel', id)).toMatchObject({ code: 0 });
  expect(await command('cancel', id)).toMatchObject({ code: 1 });
  await victims;
  unsubscribe('quorate:statement', note);
  await forgotten.rollback();
  expect((await command('status')).stdout).not.toContain('BLOCKED');
  expect(logged()).toHaveLength(1);
  const waited = (sql: string) =>
    expect.objectContaining({ sql, waitedMs: expect.toSatisfy((ms: number) => ms > 0) });
  expect(events).toContainEqual(waited('UPDATE victim SET x = 1'));
  expect(events).toContainEqual(waited('begin immediate'));
  const { slowStatements } = await leader.measurements();
  expect(slowStatements).toContainEqual(waited('UPDATE victim SET x = ?'));
  expect(JSON.stringify([records, slowStatements, events])).not.toMatch(/secret|__quorate/);
});

test('a transaction that times out behind others in its pipeline names the holder', async () => {
  const forgotten = await remote.transaction('write', PATIENT);
  await forgotten.execute('INSERT INTO culprit VALUES (1)');
  const { id } = await listed('holding', 'culprit');
  const db = follower.database('app', { pipelined: true });
  const first = db.transaction((tx) => tx.execute('INSERT INTO victim VALUES (3)'));
  await listed('waiting', 'begin');
  await expect
    .poll(() => failureOf(db.transaction('write', { timeoutMs: 50 })), POLL)
    .toMatchObject({ code: 'TIMEOUT', message: expect.stringContaining(`quorate cancel ${id}`) });
  await forgotten.rollback();
  await first;
});

test.each([
  ['leader', () => leader],
  ['follower', () => follower],
])('the transactions that wait in a pipeline on the %s are counted', async (_, node) => {
  const db = node().database('app', { pipelined: true });
  const forgotten = await db.transaction('write', PATIENT);
  const victims = Array.from({ length: 5 }, () =>
    db.transaction((tx) => tx.execute('INSERT INTO victim VALUES (4)'), PATIENT),
  );
  await expect.poll(async () => (await command('activity')).stdout, POLL).toContain('waiting (+4)');
  await forgotten.rollback();
  await Promise.all(victims);
});

test('a tenant learns nothing of the holder, and can neither list nor cancel', async () => {
  const node = await startNode({
    dir: join(root, 'tenants'),
    address: `127.0.0.1:${await freePort()}`,
    limits: { writeQueueMs: 500 },
    http: { address: http, tokens: ['a'.repeat(32)], dashboard: 'write', database: 'app' },
  });
  try {
    await node.ready();
    const db = node.database('app');
    await db.execute('CREATE TABLE culprit (x)');
    const token = await node.cluster.tokens.add('tenant', { databases: 'app' });
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const post = (path: string, body: object) =>
      fetch(`http://${http}/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
    const forgotten = await db.transaction('write', PATIENT);
    await forgotten.execute('INSERT INTO culprit VALUES (1)');
    const requests = [{ type: 'execute', stmt: { sql: 'CREATE TABLE t (x)' } }, { type: 'close' }];
    const answer = await (await post('app/v2/pipeline', { requests })).text();
    expect(answer).toContain('holds the write lock');
    expect(answer).not.toMatch(/culprit|process|quorate cancel/);
    const [{ id }] = (await node.cluster.activity()).entries;
    for (const name of ['in-progress', 'activity', 'cancel'])
      expect((await post(`dashboard/api/${name}`, { id })).status).toBe(403);
    await forgotten.commit();
  } finally {
    await node.close();
  }
});

test('administrative acts are logged with their caller', async () => {
  const { stdout: token } = await command('token', 'add', 'laptop', '*');
  await command('token', 'remove', 'laptop');
  await command('token', 'remove', 'missing');
  await command('copy', 'app', 'twin');
  await command('delete', 'twin', '--yes');
  const acts = records.filter(({ fields }) => String(fields.caller).includes('127.0.0.1'));
  const lines = acts.map(
    ({ message, fields }) => `${message}: ${fields.token ?? fields.database ?? fields.address}`,
  );
  expect(lines).toContain(`added a member: ${follower.address}`);
  expect(lines.slice(-4)).toEqual([
    'created a token: laptop',
    'revoked a token: laptop',
    'restored or copied into a database: twin',
    'deleted a database: twin',
  ]);
  expect(JSON.stringify(records)).not.toContain(token.trim());
});

test('acts over HTTP are logged with the name of their token', async () => {
  const lines: string[] = [];
  const address = `127.0.0.1:${await freePort()}`;
  const node = await startNode({
    dir: join(root, 'audit'),
    address: `127.0.0.1:${await freePort()}`,
    http: { address, dashboard: 'write', database: 'app' },
    log: ({ message, fields }) => lines.push(`${message}: ${fields.caller}`),
  });
  const postAs = async (name: string, path: string, body: object) => {
    const token = await node.cluster.tokens.add(name, { databases: '*' });
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    await fetch(`http://${address}/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
  };
  try {
    await node.ready();
    const sql = 'CREATE TABLE t (x); BEGIN IMMEDIATE; PRAGMA delete_database; COMMIT';
    await postAs('ann', 'app/v2/pipeline', { requests: [{ type: 'sequence', sql }] });
    await postAs('bob', 'dashboard/api/sql', { database: 'other', sql, mayWrite: true });
    await postAs('eve', 'dashboard/api/cancel', { id: 'a-1' });
    await expect
      .poll(() => lines.filter((line) => line.includes(': token ')).sort(), POLL)
      .toEqual([
        expect.stringContaining('deleted a database: token ann at the HTTP port'),
        expect.stringContaining('deleted a database: token bob at the HTTP port'),
        'the dashboard was asked to cancel a transaction or statement: token eve (127.0.0.1)',
      ]);
  } finally {
    await node.close();
  }
});
