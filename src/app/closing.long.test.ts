import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { TestSocket } from '../../test/support/http/port.ts';
import { freePort } from '../../test/support/processes/processes.ts';
import type { Database } from '../client/public.ts';
import type { QuorateError } from '../common/base/index.ts';
import { connect } from './connect.ts';
import type { QuorateNode } from './options.ts';
import { startNode } from './start-node.ts';

/** A grace period that no test uses up. */
const LONG = { graceMs: 100_000 };
const TOKEN = 'token-for-the-tests-of-closing';
const INSERT = 'INSERT INTO item VALUES (1)';

let node: QuorateNode;
let dir = '';
let url = '';
let remote: Database;

beforeEach(async () => {
  const address = `127.0.0.1:${await freePort()}`;
  url = `http://${address}`;
  const limits = { transactionIdleMs: 100_000 };
  dir = mkdtempSync(join(tmpdir(), 'quorate-close-'));
  const own = `127.0.0.1:${await freePort()}`;
  const log = (): void => undefined;
  node = await startNode({
    dir,
    address: own,
    http: { address, tokens: [TOKEN] },
    limits,
    threads: false,
    log,
  });
  await node.database('app').execute('CREATE TABLE item (a)');
  remote = connect({ servers: [node.address], database: 'app', timeoutMs: 100_000 });
});

afterEach(async () => {
  await remote.close({ graceMs: 0 });
  await node.close({ graceMs: 0 });
  rmSync(dir, { recursive: true });
});

const told = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'committed',
    ({ code, outcome }: QuorateError) => `${code} ${outcome}`,
  );

/** Starts three kinds of write. The read behind them returns once the node has received them. */
async function queueWrites(db: Database): Promise<{ readonly outcomes: Promise<string[]> }> {
  await db.query('SELECT 1');
  const writes = [
    db.execute(INSERT),
    db.batch([INSERT]),
    db.transaction((tx) => tx.execute(INSERT)),
  ];
  const outcomes = Promise.all(writes.map(told));
  await db.query('SELECT 1');
  return { outcomes };
}

const count = async (db: Database): Promise<unknown> =>
  (await db.first('SELECT count(*) AS n FROM item'))?.n;

describe.each([
  ['an embedded client', () => node.database('app', { timeoutMs: 100_000 }), () => remote],
  ['a client from connect()', () => remote, () => node.database('app')],
])('closing %s', (_, closing, other) => {
  test('lets open transactions and queued writes finish, and refuses new ones', async () => {
    const db = closing();
    const held = await db.connection();
    await held.execute('BEGIN IMMEDIATE');
    const { outcomes } = await queueWrites(db);
    const closed = db.close(LONG);
    await expect.poll(() => told(db.query('SELECT 1'))).toBe('CLOSED rolled-back');
    expect(await told(db.execute(INSERT))).toBe('CLOSED rolled-back');
    await held.execute(INSERT);
    await held.execute('COMMIT');
    expect(await outcomes).toEqual(Array(3).fill('committed'));
    await closed;
    expect(await count(other())).toBe(4);
  });

  test('withdraws the writes that are still queued after the grace period', async () => {
    const db = closing();
    const blocking = await other().transaction('write');
    const { outcomes } = await queueWrites(db);
    await db.close({ graceMs: 20 });
    expect(await outcomes).toEqual(Array(3).fill('CLOSED rolled-back'));
    await blocking.commit();
    expect(await count(other())).toBe(0);
  });

  test('rolls back a transaction that outlasts the grace period', async () => {
    const db = closing();
    const tx = await db.transaction('write');
    await tx.execute(INSERT);
    await db.close({ graceMs: 0 });
    expect(await told(tx.commit())).toBe('CLOSED rolled-back');
    expect(await count(other())).toBe(0);
  });
});

describe('closing a node', () => {
  test('lets running writes and transactions finish', async () => {
    const db = node.database('shop');
    await db.execute('create table sale (item)');
    const byHand = await db.transaction('write');
    const work = [
      ...Array.from({ length: 20 }, (_, item) => db.execute('insert into sale values (?)', [item])),
      db.session().execute("insert into sale values ('of a session')"),
      db.transaction(async (tx) => {
        await tx.execute("insert into sale values ('first')");
        await sleep(20);
        await tx.execute("insert into sale values ('second')");
      }),
    ];
    const closing = node.close();
    await sleep(20);
    await expect(db.execute('insert into sale values (0)')).rejects.toMatchObject({
      code: 'CLOSED',
    });
    await byHand.execute("insert into sale values ('by hand')");
    await byHand.commit();
    expect((await Promise.allSettled(work)).map(({ status }) => status)).toEqual(
      work.map(() => 'fulfilled'),
    );
    await closing;
  });

  test('is not held up for ever by a transaction that is never ended', async () => {
    const transaction = await node.database('app').transaction('write');
    await node.close();
    expect(transaction.closed).toBe(true);
  });

  test('refuses a bad grace period, and keeps running', async () => {
    await expect(node.close({ graceMs: -1 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    await expect(remote.close({ graceMs: Number.NaN })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expect(await count(remote)).toBe(0);
  });

  test('lets the transaction of another process commit', async () => {
    const tx = await remote.transaction('write');
    const closed = node.close(LONG);
    const read = () => remote.query('SELECT 1', [], { timeoutMs: 100 }).then(() => '', String);
    await expect.poll(read).toContain('the node is stopping');
    await tx.execute(INSERT);
    expect(await told(tx.commit())).toBe('committed');
    await closed;
  });

  test('withdraws the queued writes of another process, which may then repeat them', async () => {
    const tx = await remote.transaction('write');
    const { outcomes } = await queueWrites(remote);
    await node.close({ graceMs: 20 });
    expect(await told(tx.commit())).toBe('CONNECTION_LOST rolled-back');
    // The client is still looking for a node that takes the writes.
    await remote.close({ graceMs: 0 });
    expect(await outcomes).toEqual(Array(3).fill('CLOSED rolled-back'));
  });

  const postWith =
    (token: string) =>
    (sql: string, baton: string | null = null): Promise<Response> => {
      const body = JSON.stringify({ baton, requests: [{ type: 'execute', stmt: { sql } }] });
      return fetch(`${url}/v3/pipeline`, {
        method: 'POST',
        body,
        headers: { authorization: `Bearer ${token}` },
      });
    };

  test('lets a transaction over HTTP commit, and sends other requests away', async () => {
    // A token that is stored in the cluster has to be looked up for each request.
    const post = postWith(await node.cluster.tokens.add('shop', { databases: 'app' }));
    const { baton } = (await (await post('BEGIN IMMEDIATE')).json()) as { baton: string };
    const closed = node.close(LONG);
    await sleep(0);
    expect((await fetch(`${url}/readyz`)).status).toBe(503);
    const refused = await post(INSERT);
    expect([refused.status, await refused.json()]).toMatchObject([503, { code: 'NODE_STOPPED' }]);
    expect(await (await post('COMMIT', baton)).json()).toMatchObject({ results: [{ type: 'ok' }] });
    await closed;
  });

  test('answers the queued write of a WebSocket before it closes the socket', async () => {
    await remote.transaction('write');
    const socket = await TestSocket.open(url);
    socket.send({ type: 'hello', jwt: TOKEN });
    await socket.ask({ type: 'open_stream', stream_id: 1 });
    const answer = socket.ask({ type: 'execute', stream_id: 1, stmt: { sql: INSERT } });
    await socket.ask({ type: 'open_stream', stream_id: 2 });
    await socket.ask({ type: 'execute', stream_id: 2, stmt: { sql: 'SELECT 1' } });
    const code = socket.closed();
    await node.close({ graceMs: 20 });
    expect(await answer).toEqual({
      code: 'NODE_STOPPED',
      message: 'the node is stopping: use another node (no changes were committed)',
    });
    expect(await code).toBe(1001);
  });
});
