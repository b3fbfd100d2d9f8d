import { fork } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  connect,
  type Database,
  defineMigrations,
  type QuorateNode,
  type ReplicaOptions,
  sqlMigration,
  startNode,
} from '../../../dist/index.js';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { BALANCED, LedgerLoad } from '../../support/ledger-load.ts';
import { Crowd } from '../../support/processes/crowd.ts';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { lead } from '../../support/processes/members.ts';
import { eventually, freeAddress } from '../../support/processes/processes.ts';
import { Program, startInProcess, startProgram, stopAll } from '../../support/processes/program.ts';
import {
  CERT,
  KEY,
  SOON,
  TLS,
  TLS_FLAGS,
  untilForwarding,
} from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* One replica of an encrypted cluster with TLS goes through all its states. A member passes the same tests. */

const root = directoryForFile('replica-features');
const ENCRYPTION_KEY = '5a'.repeat(32);
const TIMERS = { electionTimeoutMs: 5_000, heartbeatMs: 100 };
const TIMER_FLAGS = ['--election-timeout=5s', '--heartbeat=100ms'];
const COMMON = {
  ...TIMERS,
  tls: TLS,
  acceptTokens: true,
  rows: 'plain',
  log: () => undefined,
} as const;
const MEMBER = {
  ...COMMON,
  encryptionKey: ENCRYPTION_KEY,
  snapshot: { threshold: 512, trailing: 256 },
};
const MEMBER_FLAGS = [
  ...TLS_FLAGS,
  '--key-file',
  join(root, 'key'),
  '--accept-tokens',
  ...TIMER_FLAGS,
  '--snapshot-threshold=512',
  '--snapshot-trailing=256',
];
const peers = [await freeAddress(), await freeAddress(), await freeAddress()];
const [memberHttp, replicaHttp] = [await freeAddress(), await freeAddress()];
const crowd = new Crowd();
let leader: Program;
let member: QuorateNode;
let replica: QuorateNode;
let expectFeedsToFollow: () => Promise<void>;

/** Begins the three kinds of feed. The result writes a row through the member, and checks what each has yielded so far. */
async function beginFeeds(node: QuorateNode, name: string): Promise<() => Promise<void>> {
  const [db, writer] = [node.database(name), member.database(name)];
  await writer.execute('CREATE TABLE event (id INTEGER PRIMARY KEY)');
  const live = db.live('SELECT count(*) AS n FROM event');
  const rows = db.changes({ rows: ['event'], after: 0 });
  const tables = db.changes({ tables: ['event'] });
  expect((await live.next()).value).toEqual([{ n: 0 }]);
  const listen = () => ({ live: live.next(), rows: rows.next(), tables: tables.next() });
  let next = listen();
  let id = 0;
  let seen = 0;
  return async () => {
    const { index } = await writer.execute('INSERT INTO event VALUES (?)', [++id]);
    expect((await next.live).value).toEqual([{ n: id }]);
    // A row may be reported twice, and a table also without a change.
    while ((await next.rows).value.new.id === seen) next.rows = rows.next();
    seen = (await next.rows).value.new.id;
    expect(seen).toBe(id);
    while ((await next.tables).value.index < index) next.tables = tables.next();
    expect((await next.tables).value.tables).toEqual(['event']);
    next = listen();
  };
}

async function post(url: string, token: string, statements: string[]) {
  const headers = { authorization: `Bearer ${token}` };
  const options = { method: 'POST', headers, ca: TLS.cert, servername: 'shared', agent: false };
  const [response] = await once(
    request(url, options).end(JSON.stringify({ statements })),
    'response',
  );
  return { status: response.statusCode, body: await text(response) };
}

async function counterOf(db: Pick<Database, 'first'>, options = {}): Promise<unknown> {
  return (await db.first('SELECT n FROM counter', [], options))?.n;
}

beforeAll(async () => {
  writeFileSync(join(root, 'key'), ENCRYPTION_KEY, { mode: 0o600 });
  const start = (at: number) =>
    startProgram(join(root, `${at}`), [...MEMBER_FLAGS, '--peers', peers.join()], peers[at]);
  const tokens = ['a'.repeat(32)];
  [{ program: leader }, , member] = await Promise.all([
    start(0),
    start(1),
    startInProcess(join(root, '2'), {
      ...MEMBER,
      threads: true,
      address: peers[2],
      peers,
      http: { address: memberHttp, tokens },
    }),
  ]);
  await lead(member, peers[0]);
  await crowd.occupy(peers[0]);
  const options: ReplicaOptions = {
    ...COMMON,
    replica: true,
    join: [peers[0]],
    dir: root,
    http: { address: replicaHttp, tokens },
  };
  replica = await startNode(options);
  expectFeedsToFollow = await beginFeeds(replica, 'feeds');
});

afterAll(async () => {
  await replica?.close();
  await crowd.leave();
  await stopAll();
});

/** Declares the tests that every node passes. `name` is that of their database. */
function behavesLikeMember(name: string): void {
  const isMember = name === 'member';
  const node = (): QuorateNode => (isMember ? member : replica);
  const RAISE = 'UPDATE counter SET n = n + 1';

  test('reads keep the promise of their consistency level', async () => {
    const [db, writer] = [node().database(name), member.database(name).session()];
    await db.execute('CREATE TABLE counter AS SELECT 0 AS n');
    const reads = [
      () => counterOf(db),
      () => counterOf(db, { consistency: 'lease' }),
      () => counterOf(db, { readFrom: 'any' }),
      () => counterOf(db.session(writer.token)),
      () => db.transaction((tx) => counterOf(tx), { mode: 'read' }),
      () => db.transaction((tx) => counterOf(tx), { mode: 'read', consistency: 'lease' }),
    ];
    for (let n = 1; n <= 18; n++) {
      await writer.execute(RAISE);
      expect(await reads[n % reads.length]()).toBe(n);
    }
    for (const maxStaleness of [undefined, { ms: 500 }, { entries: 0 }])
      await expect.poll(() => counterOf(db, { consistency: 'local', maxStaleness }), SOON).toBe(18);
  });

  test.for(['write', 'deferred', 'concurrent'] as const)(
    '%s transactions lose no update, and roll back',
    async (mode) => {
      const db = node().database(name);
      await db.execute('UPDATE counter SET n = 0');
      const raise = (on: Database, failure?: Error) =>
        on.transaction(
          async (tx) => {
            await tx.execute('UPDATE counter SET n = ? + 1', [Number(await counterOf(tx))]);
            if (failure) throw failure;
          },
          { mode, retries: 20 },
        );
      await Promise.all([db, db, member.database(name), db].map((each) => raise(each)));
      await expect(raise(db, new Error('declined'))).rejects.toThrow('declined');
      expect(await counterOf(db)).toBe(4);
    },
  );

  test('a lock excludes other instances', async () => {
    const take = (timeoutMs: number) =>
      member.database(name).lock('report', { timeoutMs }, async ({ token }) => token);
    const first = await node()
      .database(name)
      .lock('report', {}, async (lock) => {
        await lock.execute('UPDATE counter SET n = 7');
        await expect(take(100)).rejects.toMatchObject({ code: 'TIMEOUT' });
        return lock.token;
      });
    expect(await take(60_000)).toBeGreaterThan(first);
    expect(await counterOf(member.database(name))).toBe(7);
  });

  test.runIf(IS_FULL_RUN || name === 'current')(
    'its tenants keep their names through a rename, and a breaking migration waits for it',
    async () => {
      const entries = [
        sqlMigration('1_note', 'CREATE TABLE note (text, fax)', { kind: 'auto' }),
        sqlMigration('2_body', 'ALTER TABLE note RENAME COLUMN text TO body', { kind: 'auto' }),
        sqlMigration('3_fax', 'ALTER TABLE note DROP COLUMN fax', { kind: 'breaking' }),
      ];
      const schemaOf = (count: number) => ({
        migrations: defineMigrations({ entries: entries.slice(0, count) }),
        databases: `${name}-*`,
      });
      const database = `${name}-template`;
      const release = (count: number) =>
        connect({ servers: peers, tls: TLS, database, schema: schemaOf(count) });
      const template = node().database(database, { schema: schemaOf(1) });
      await template.schema?.ready();
      const created = node().database(`${name}-1`, {
        schema: { migrations: schemaOf(1).migrations },
      });
      await created.schema?.ready();
      await created.close();
      await using stored = connect({
        servers: peers,
        tls: TLS,
        database: `${name}-1`,
        rows: 'plain',
      });
      const second = release(2);
      await second.schema?.ready();
      await expect.poll(() => stored.query('SELECT body FROM note'), SOON).toEqual([]);
      const tenant = node().database(`${name}-1`);
      await tenant.execute("INSERT INTO note (text) VALUES ('old')");
      expect(await tenant.query('SELECT * FROM note')).toEqual([{ text: 'old', fax: null }]);
      await second.close();
      await using third = release(3);
      await expect.poll(() => third.schema?.readiness.state, SOON).toBe('waiting');
      expect(await tenant.query('SELECT fax FROM note')).toEqual([{ fax: null }]);
      await template.close();
      await third.schema?.ready();
      await expect.poll(() => stored.query('SELECT * FROM note'), SOON).toEqual([{ body: 'old' }]);
      expect(await node().cluster.databases(`${name}-*`)).toEqual([`${name}-1`, database]);
    },
  );

  test('both ports accept a token for its database, until it is revoked', async () => {
    const token = await node().cluster.tokens.add(name, { databases: name });
    const url = `https://${isMember ? memberHttp : replicaHttp}`;
    expect(await post(`${url}/${name}/`, token, ['UPDATE counter SET n = 41'])).toMatchObject({
      status: 200,
    });
    const read = (database: string) =>
      post(`${url}/${database}/`, token, ['SELECT n FROM counter']);
    expect((await read(name)).body).toContain('[[41]]');
    expect((await read('feeds')).status).toBe(403);
    const servers = [node().address];
    await using client = connect({ servers, database: name, token, tls: { ca: TLS.cert } });
    expect(await counterOf(client)).toBe(41);
    await member.cluster.tokens.remove(name);
    await expect.poll(async () => (await read(name)).status, SOON).toBe(401);
  });

  test('feeds follow, also those that the replica began at its start', async () => {
    const expectNewFeedsToFollow = await beginFeeds(node(), `${name}.feeds`);
    await expectNewFeedsToFollow();
    await expectNewFeedsToFollow();
    await expectFeedsToFollow();
  });
}

describe('a member', () => behavesLikeMember('member'));

describe('a replica without data', () => {
  behavesLikeMember('empty');

  test('is ready, refuses db.local, and says why it forwards', async () => {
    await replica.ready();
    expect(() => replica.database('empty').local?.all('SELECT 1')).toThrow(
      'ready({ local: true })',
    );
    await untilForwarding(replica, 'which is the limit');
    await expect(replica.ready({ local: true, timeoutMs: 1 })).rejects.toMatchObject({
      code: 'TIMEOUT',
    });
  });
});

describe('a replica that has caught up', () => {
  beforeAll(async () => {
    await crowd.leave();
    await replica.ready({ local: true });
  });

  test('answers reads itself', async () => {
    const db = replica.database('member');
    expect(db.local?.all('SELECT n FROM counter')).toEqual([{ n: 41 }]);
    for (const consistency of ['linearizable', 'lease', 'session', 'local'] as const) {
      const executor = async () =>
        (await db.execute('SELECT n FROM counter', [], { consistency })).executedBy.address;
      await expect.poll(executor, SOON).toBe(replica.address);
    }
  });

  behavesLikeMember('current');
});

describe('a replica that no longer gets the log', () => {
  test('returns no stale row meanwhile', async () => {
    const db = replica.database('member');
    await counterOf(db, { consistency: 'lease' });
    await crowd.occupy(peers[0], replica.id);
    await member.database('member').execute('UPDATE counter SET n = 42');
    const levels = ['lease', 'linearizable'];
    expect(await Promise.all(levels.map((consistency) => counterOf(db, { consistency })))).toEqual([
      42, 42,
    ]);
    await untilForwarding(replica, 'which is the limit');
    expect(() => db.local?.all('SELECT n FROM counter', [], { maxStaleness: { ms: 500 } })).toThrow(
      expect.objectContaining({ code: 'TOO_STALE' }),
    );
  });

  if (IS_FULL_RUN) behavesLikeMember('outdated');

  afterAll(() => crowd.leave());
});

test('a frozen replica loses the write lock', async () => {
  const db = member.database('app');
  await db.execute('CREATE TABLE t (x)');
  const tls = { cert: String(TLS.cert), key: String(TLS.key) };
  const options = JSON.stringify({ ...TIMERS, replica: true, join: peers, dir: root, tls });
  const holder = fork(new URL('../cluster/lock-holder.mjs', import.meta.url), [options, 'frozen'], {
    execArgv: [],
  });
  onTestFinished(() => void holder.kill('SIGKILL'));
  await once(holder, 'message');
  const ended = once(holder, 'message');
  await db.execute("INSERT INTO t VALUES ('other')");
  holder.kill('SIGCONT');
  expect((await ended)[0]).toBe('CONNECTION_LOST rolled-back');
  expect(await db.query('SELECT x FROM t')).toEqual([{ x: 'other' }]);
});

test.runIf(IS_FULL_RUN)(
  'quorate/register reads under a lease, on the thread of the application',
  async () => {
    const project = new DropInProject().link();
    onTestFinished(() => rmSync(project.root, { recursive: true }));
    const code = `
    import { equal } from 'node:assert/strict';
    import { setTimeout as delay } from 'node:timers/promises';
    import { MessagePort } from 'node:worker_threads';
    import Database from 'better-sqlite3';
    const db = new Database('drop-in.db');
    db.exec('CREATE TABLE counter AS SELECT 0 AS n');
    const select = db.prepare('SELECT n FROM counter').pluck();
    const { postMessage } = MessagePort.prototype;
    let isLocal;
    MessagePort.prototype.postMessage = function (...args) { isLocal = false; return postMessage.apply(this, args); };
    for (let n = 0; n < 3; await delay(20)) {
      isLocal = true;
      equal(select.get(), n);
      if (!isLocal) continue;
      db.exec('UPDATE counter SET n = n + 1');
      equal(select.get(), ++n);
    }`;
    const env = {
      QUORATE_REPLICA: '1',
      QUORATE_PEERS: peers.join(),
      QUORATE_DIR: root,
      QUORATE_CERT: CERT,
      QUORATE_KEY: KEY,
      QUORATE_CONSISTENCY: 'lease',
      QUORATE_ELECTION_TIMEOUT: '5s',
    };
    const finished = await project.start(code, env).finish(200_000);
    expect(finished.code, finished.stderr).toBe(0);
  },
);

// On two CPUs, ten starting processes would starve the other tests.
test.runIf(IS_FULL_RUN)(
  'ten replicas that start together cause no election and no failed write',
  async () => {
    const db = member.database('ledger');
    await db.execute('CREATE TABLE filler (x)');
    // So many entries that each replica needs a snapshot.
    for (let i = 0; i < 600; i++) await db.execute('INSERT INTO filler VALUES (randomblob(20000))');
    const { term } = await member.status();
    const load = await LedgerLoad.start(db, 1);
    onTestFinished(() => load.stop());
    const replicas = Array.from({ length: 10 }, () =>
      Program.quorate([
        'start',
        '--replica',
        '--join',
        peers.join(),
        '--dir',
        root,
        ...TLS_FLAGS,
        ...TIMER_FLAGS,
      ]),
    );
    for (const each of replicas) onTestFinished(() => each.signal('SIGKILL'));
    await Promise.all(replicas.map((each) => each.says('has caught up', 200_000)));
    for (const { code } of await Promise.all(replicas.map((each) => each.stop())))
      expect(code).toBe(0);
    await load.stop();
    expect(load.failed).toBe(0);
    expect(await load.audit()).toEqual(BALANCED);
    expect(await member.status()).toMatchObject({ term, members: { length: 3 } });
  },
);

test('feeds and reads go on after the loss of the leader, the only member that the replica was given', async () => {
  await replica.ready({ local: true });
  await expectFeedsToFollow();
  await lead(member, peers[0]);
  await leader.stop('SIGKILL');
  expect(await counterOf(replica.database('member'), { timeoutMs: 90_000 })).toBe(42);
  await expectFeedsToFollow();
  await replica.database('member').execute('UPDATE counter SET n = 43');
  await expect
    .poll(() => replica.database('member').local?.all('SELECT n FROM counter'), SOON)
    .toEqual([{ n: 43 }]);
});

test('a replica that gets no log forwards to a leader that has joined since', async () => {
  const current = await eventually('a leader', () => member.cluster.leader());
  await crowd.occupy(current.address, replica.id);
  await untilForwarding(replica, 'which is the limit');
  const added = await startInProcess(join(root, '3'), { ...MEMBER, join: [member.address] });
  await lead(member, added.address);
  await crowd.occupy(added.address, replica.id);
  await untilForwarding(replica, 'which is the limit');
  await replica.database('member').execute('UPDATE counter SET n = 44');
  expect(await counterOf(replica.database('member'))).toBe(44);
  await expectFeedsToFollow();
});
