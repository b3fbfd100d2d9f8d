import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ConnectionOptions, connect as connectTls, createSecureContext } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { encodeRequest, type SentRequest } from '../../test/support/batches.ts';
import { shellsOf } from '../../test/support/cli/shell-world.ts';
import { everyRequest, run, schemaRequest } from '../../test/support/every-request.ts';
import { freePort } from '../../test/support/processes/processes.ts';
import { RawClient, type RawMessage } from '../../test/support/raw-client.ts';
import { HELLO_WORD } from '../../test/support/session-harness.ts';
import { directoryForFile } from '../../test/support/temporary-directory.ts';
import type { TokenOptions } from '../client/index.ts';
import { must, parseAddress } from '../common/base/index.ts';
import {
  decodeClientResponse,
  decodeExtensionResponse,
  ExtensionRowsReader,
  encodeClientRequest,
  HELLO,
} from '../common/wire/index.ts';
import { connect } from './connect.ts';
import type { QuorateNode } from './options.ts';
import { startNode } from './start-node.ts';

/* What a client without a certificate can do at the ports of a real cluster, whatever it sends. */

const file = (name: string): string =>
  readFileSync(new URL(`../../testdata/tls/${name}`, import.meta.url), 'utf8');
const tls = { cert: file('shared.crt'), key: file('shared.key') };
const trusting = (own: object = {}): ConnectionOptions => ({
  secureContext: createSecureContext({ ca: tls.cert, ...own }),
  checkServerIdentity: () => undefined,
});
const ANONYMOUS = trusting();
const CERTIFIED = trusting(tls);
const SOON = { timeout: 60_000 };
const OTHER_ID = 99;

const root = directoryForFile('rights');
const nodes: QuorateNode[] = [];
const log: string[] = [];
const secrets: string[] = [];
const clients: RawClient[] = [];
const leader = (): QuorateNode => nodes[0];

beforeAll(async () => {
  for (const name of ['1', '2', '3', '4']) {
    const node = await startNode({
      dir: join(root, name),
      address: `127.0.0.1:${await freePort()}`,
      join: nodes.length === 0 ? undefined : [leader().address],
      threads: false,
      roles: 'manual',
      electionTimeoutMs: 20_000,
      tls,
      acceptTokens: true,
      log: (entry) =>
        log.push(JSON.stringify(entry, (_, v) => (typeof v === 'bigint' ? `${v}` : v))),
    });
    nodes.push(node);
    await vi.waitUntil(
      () =>
        leader()
          .cluster.members()
          .then(({ length }) => length === nodes.length),
      SOON,
    );
  }
  // The fourth node stays a spare, which has no replica of the tokens.
  for (const { id } of nodes.slice(1, 3)) await leader().cluster.assign(id, 'voter');
  for (const name of ['shop', 'blog', 'secret'])
    await leader().database(name).batch(['create table item (a)', 'insert into item values (1)']);
}, 120_000);

afterEach(() => {
  for (const client of clients.splice(0)) client.close();
});

afterAll(async () => {
  for (const node of nodes.reverse()) await node.close({ handover: false });
  expect(log.filter((line) => secrets.some((token) => line.includes(token.slice(-64))))).toEqual(
    [],
  );
});

async function addToken(options: TokenOptions, name = `t${secrets.length}`): Promise<string> {
  secrets.push(await leader().cluster.tokens.add(name, options));
  return secrets[secrets.length - 1];
}

async function dial({ address }: QuorateNode, options = ANONYMOUS): Promise<RawClient> {
  const client = await RawClient.connect(address, options);
  clients.push(client);
  client.send(HELLO_WORD);
  return client;
}

const hello = (token?: string): Uint8Array => encodeRequest({ ...HELLO, token });

/** Returns the type of an answer, or the code of a failure. */
function outcomeOf(message: RawMessage | undefined): string {
  if (message === undefined) return 'closed';
  const { type, body } = message;
  const answer =
    type < 32 ? decodeClientResponse(type, body, {}) : decodeExtensionResponse(type, body);
  return answer.type === 'failure' ? String(answer.code) : answer.type;
}

/** Returns the next message that ends a request, and the first value of the rows before it. */
async function finalOf(
  client: RawClient,
): Promise<{ outcome: string; text: string; value: unknown }> {
  let value: unknown;
  for (;;) {
    const message = await client.next();
    const outcome = outcomeOf(message);
    const text = Buffer.from(message?.body ?? []).toString();
    if (outcome === 'rows')
      value ??= new ExtensionRowsReader().batch(must(message).body.subarray(16))[0]?.[0];
    else if (outcome !== 'leader' && outcome !== 'waited') return { outcome, text, value };
  }
}

function ask(client: RawClient, request: SentRequest): ReturnType<typeof finalOf> {
  client.send(encodeRequest(request));
  return finalOf(client);
}

async function signIn(node: QuorateNode, token: string, options = ANONYMOUS): Promise<RawClient> {
  const client = await dial(node, options);
  client.send(hello(token));
  expect((await finalOf(client)).outcome).toBe('hello');
  return client;
}

async function openStream(
  client: RawClient,
  database: string,
): Promise<(sql: string) => Promise<string>> {
  const limits = { idleMs: 60_000, totalMs: 0 };
  const open = {
    type: 'open-stream',
    request: 1,
    stream: 1,
    readOnly: false,
    database,
    ...limits,
  } as const;
  expect((await ask(client, open)).outcome).toBe('end');
  return async (sql) => (await ask(client, run(database, sql, { stream: 1 }))).outcome;
}

async function clusterState(): Promise<unknown> {
  const { cluster, address } = leader();
  const { term, members, databases, longQueues, failingJobs } = await cluster.status(address);
  const digests = await Promise.all(databases.map((name) => cluster.digest(address, name)));
  const weights = [];
  for (const node of nodes.slice(0, 2)) {
    const client = await dial(node, CERTIFIED);
    client.send(encodeClientRequest({ type: 'describe', format: 0n }));
    weights.push((await client.next())?.hex);
  }
  const admin = await dial(leader(), CERTIFIED);
  await ask(admin, HELLO);
  const { heard } = JSON.parse(String((await ask(admin, schemaRequest('shop', 'presence'))).value));
  const data = digests.map(({ sha256 }) => sha256);
  return { term, members, databases, data, weights, longQueues, failingJobs, heard };
}

describe.each([
  ['the leader', 0],
  ['a follower', 1],
])('every type of request, sent to %s', (_, at) => {
  const isLeader = at === 0;
  const requests = () => everyRequest('shop', nodes[2].id);

  test.each(['no', 'a wrong', 'a revoked'])('with %s token, ends the connection', async (kind) => {
    const valid = await addToken({ databases: '*' }, `${kind} ${at}`);
    if (kind === 'a revoked') await leader().cluster.tokens.remove(`${kind} ${at}`);
    const wrong = valid.slice(0, -1) + (valid.endsWith('0') ? '1' : '0');
    const token = { 'a wrong': wrong, 'a revoked': valid }[kind];
    const before = await clusterState();
    const refused = await dial(nodes[at]);
    refused.send(hello(token));
    expect((await finalOf(refused)).outcome).toBe('UNAUTHORIZED');
    for (const [name, request] of requests()) {
      const client = await dial(nodes[at]);
      client.send(token === undefined ? request : Buffer.concat([hello(token), request]));
      const first = name.startsWith('dqlite') ? '23' : 'UNAUTHORIZED';
      // Behind a token, the request has come before the answer to Hello, which is an error of the protocol.
      const expected = token === undefined ? [first] : ['1005', 'UNAUTHORIZED'];
      expect(expected, name).toContain(outcomeOf(await client.next()));
      expect(await client.next(), name).toBeUndefined();
    }
    expect(await clusterState()).toEqual(before);
  });

  /** The answers that are no refusal. They are written down here, and not derived from the table that they test. */
  const ANY_TOKEN = {
    'extension hello': 'hello',
    'extension close-stream': 'end',
    'extension read-index': isLeader ? 'read-index' : 'NOT_LEADER',
    'extension status': 'status',
    'extension activity': 'activity',
    'extension watch': 'watch',
    // The request is admitted, but no member has its address.
    'extension relay': 'CONNECTION_LOST',
  };
  /** Only the leader reads the operation of a schema request. */
  const schema = (outcome: string): string => (isLeader ? outcome : 'NOT_LEADER');
  const READ_ONLY = {
    ...ANY_TOKEN,
    'extension open-stream': 'end',
    'extension describe': 'description',
    'run statement': 'SQLITE_READONLY',
    'run script': 'SQLITE_READONLY',
    'run batch': 'SQLITE_READONLY',
    // The request is admitted, but its JSON is empty.
    'run dry-run': 'SCHEMA_BAD_REQUEST',
    'schema presence': schema('end'),
    'schema statements': schema('end'),
  };
  const UNANSWERED = /^extension (client|credit|cancel|delayed|job|member|progress)$/;
  const APPLICATION =
    /^(schema|extension (delayed|job|open-stream|describe)|run (?!borrow|changes|restore))/;

  test.each([
    ["another database's token", { databases: 'blog' }, ANY_TOKEN],
    ['a read-only token', { databases: 'shop', readOnly: true }, READ_ONLY],
    ['a token that may write everywhere', { databases: '*' }, ANY_TOKEN],
  ])(
    'with %s, is refused unless an application needs it',
    async (_, options: TokenOptions, answers: Record<string, string>) => {
      const token = await addToken(options);
      const before = await clusterState();
      const shared = await signIn(nodes[at], token);
      for (const [name, request] of requests()) {
        if (options.databases === '*' && APPLICATION.test(name)) continue;
        const client = name === 'extension relay' ? await signIn(nodes[at], token) : shared;
        client.send(request);
        let expected = name.startsWith('dqlite') ? '23' : 'FORBIDDEN';
        if (options.readOnly && name.startsWith('schema')) expected = schema(expected);
        if (UNANSWERED.test(name)) {
          client.send(encodeRequest({ type: 'status', request: OTHER_ID }));
          expected = 'status';
        }
        const { outcome, text } = await finalOf(client);
        expect(outcome, `${name}: ${text}`).toBe(answers[name] ?? expected);
        if (options.databases !== '*') expect(text, name).not.toMatch(/secret|_quorate/);
      }
      expect(await clusterState()).toEqual(before);
    },
  );
});

test('a read-only token reads, but no statement of it changes anything or takes the write lock', async () => {
  const client = await signIn(leader(), await addToken({ databases: 'shop', readOnly: true }));
  const before = await clusterState();
  const onStream = await openStream(client, 'shop');
  const statements = [
    'insert into item values (2)',
    'with x as (select 1) delete from item',
    'create table more (a)',
    'create temp table more (a)',
    'begin immediate',
    'begin exclusive',
    'begin concurrent',
    'pragma user_version = 7',
    'pragma query_only = 0',
    'explain pragma query_only = 0',
    'pragma delete_database',
    'pragma incremental_vacuum',
    'analyze',
    'reindex',
    'vacuum',
    "attach '' as other",
  ];
  for (const sql of statements) {
    for (const kind of ['statement', 'script', 'batch'] as const)
      await ask(client, run('shop', sql, { kind, mode: 'deferred' }));
    await onStream(sql);
    await onStream('begin');
    expect(await onStream('select * from item')).toBe('end');
    await onStream(sql);
    expect((await leader().cluster.activity()).entries, sql).toEqual([]);
    await onStream('commit');
  }
  expect(await onStream('begin immediate')).toBe('SQLITE_READONLY');
  expect((await ask(client, run('shop', 'select a from item'))).value).toBe(1);
  expect(await clusterState()).toEqual(before);
});

test('a token cannot write to shadow tables, so its shell fills the index of a dump from the table', async () => {
  const token = await addToken({ databases: 'dump-*' });
  const shell = shellsOf((database) =>
    connect({ servers: [leader().address], database, token, tls: { ca: tls.cert } }),
  );
  const source = (columns: string): string => `CREATE TABLE post(id INTEGER PRIMARY KEY, body);
    CREATE VIRTUAL TABLE search USING fts5(${columns}, content = post);
    INSERT INTO post VALUES(1, 'price list'), (2, 'price draft');
    INSERT INTO search(rowid, body) VALUES(1, 'price list');\n.dump`;
  const plain = await shell('dump-plain', source('body'));
  const copy = await shell('dump-copy', `${plain.text}SELECT rowid FROM search('price');`);
  expect(copy).toEqual({ text: '1\n', error: '' });
  const computed = await shell('dump-computed', source('body, tag'));
  expect((await shell('dump-refused', computed.text)).error).toMatch(
    /^NOT_SUPPORTED: .*a token does not allow this request/,
  );
});

test("a request on a stream cannot name another database, nor can a pattern reach Quorate's own", async () => {
  const client = await signIn(leader(), await addToken({ databases: 'shop' }));
  await leader().database('secret').execute('create table hidden (a)');
  await openStream(client, 'shop');
  expect((await ask(client, run('secret', 'select * from hidden', { stream: 1 }))).text).toContain(
    'no such table',
  );
  const all = await signIn(leader(), await addToken({ databases: '*' }));
  expect((await ask(all, run('_quorate-tokens', 'select * from token'))).outcome).toBe('FORBIDDEN');
});

test('activity names tokens and certificates, and shows a token only its own databases', async () => {
  const client = await signIn(leader(), await addToken({ databases: 'shop' }, 'checkout'));
  expect(await (await openStream(client, 'shop'))('begin immediate')).toBe('end');
  const admin = connect({ servers: [leader().address], database: 'secret', tls });
  const certificate = `SHA-256 ${new X509Certificate(tls.cert).fingerprint256}`;
  await admin.transaction(async (transaction) => {
    await transaction.execute('update item set a = a');
    const { entries } = await admin.cluster.activity();
    const clientOf = (name: string) => entries.find(({ database }) => database === name)?.client;
    expect(clientOf('shop')).toMatch(/^127\.0\.0\.1:\d+, token checkout$/);
    expect(clientOf('secret')).toContain('certificate CN=');
    expect(clientOf('secret')).toContain(certificate);
    const { text } = await ask(client, { type: 'activity', request: OTHER_ID });
    expect(text).toContain('token checkout');
    expect(text).not.toMatch(/secret|update item/);
  });
  await admin.cluster.tokens.remove('checkout');
  await admin.close();
  expect(log.findLast((line) => line.includes('revoked a token'))).toContain(certificate);
});

test('the migrations of a token neither see nor hold up those of other databases', async () => {
  const [own, other] = [
    await signIn(leader(), await addToken({ databases: 'tenant-1' })),
    await signIn(leader(), await addToken({ databases: 'tenant-*' })),
  ];
  const register = (database: string, id: string, sql: string, more: object = {}) =>
    schemaRequest(database, 'register', {
      participant: { id, kind: 'client', boot: id },
      statements: { all: true, texts: [{ sql, ageMs: 0 }] },
      ...more,
    });
  const template = register('tenant-0', 'theirs', 'select hidden', { databases: 'tenant-*' });
  expect((await ask(other, template)).outcome).toBe('end');
  expect((await ask(own, register('tenant-1', 'mine', 'select visible'))).outcome).toBe('end');
  const presence = (await ask(own, schemaRequest('tenant-1', 'presence'))).value;
  expect(JSON.parse(String(presence))).toMatchObject({ heard: [{ id: 'mine' }], templates: [] });
  const statements = (await ask(own, schemaRequest('tenant-1', 'statements'))).value;
  expect(JSON.parse(String(statements)).statements).toMatchObject([{ sql: 'select visible' }]);
  for (const request of [
    register('tenant-1', 'mine', 'select 1', { databases: 'tenant-*' }),
    register('tenant-1', 'mine', 'select 1', { participant: { id: 'n', kind: 'node', boot: 'n' } }),
    schemaRequest('tenant-1', 'heartbeat', { id: String(nodes[1].id) }),
  ])
    expect((await ask(own, request)).outcome).toBe('FORBIDDEN');
});

test('revoking a token ends its connections on every node, and rolls back its transaction', async () => {
  const token = await addToken({ databases: 'blog' }, 'leaked');
  const kept = await signIn(leader(), await addToken({ databases: 'blog' }));
  const open = await Promise.all(nodes.map((node) => signIn(node, token)));
  const onStream = await openStream(open[0], 'blog');
  expect([await onStream('begin immediate'), await onStream('delete from item')]).toEqual([
    'end',
    'end',
  ]);
  await leader().cluster.tokens.remove('leaked');
  for (const client of open) {
    expect((await finalOf(client)).outcome).toBe('UNAUTHORIZED');
    expect(await client.next()).toBeUndefined();
  }
  expect((await ask(kept, run('blog', 'update item set a = 2 returning a'))).value).toBe(2);
});

test('a token is revoked by its own text, which no error quotes and no name may contain', async () => {
  const { tokens } = leader().cluster;
  const [token, kept] = [
    await addToken({ databases: 'blog' }, 'found'),
    await addToken({ databases: 'blog' }),
  ];
  await tokens.remove(`${token}\n`);
  const left = await tokens.list();
  expect(left.map(({ name }) => name)).not.toContain('found');
  expect(log.findLast((line) => line.includes('revoked a token'))).toContain('"token":"found"');
  for (const [code, call] of [
    ['TOKEN_NOT_FOUND', () => tokens.remove(token)],
    ['TOKEN_NOT_FOUND', () => tokens.remove(kept.slice(0, -1))],
    ['INVALID_ARGUMENT', () => tokens.add(kept, { databases: 'blog' })],
    ['INVALID_ARGUMENT', () => tokens.add('swapped', { databases: kept })],
  ] as const) {
    const message = expect.not.stringMatching(/[0-9a-f]{17}/);
    await expect(call()).rejects.toMatchObject({ code, message });
  }
  expect(await tokens.list()).toEqual(left);
});

describe('TLS', () => {
  test('a token restricts a connection that has a certificate too', async () => {
    const client = await signIn(leader(), await addToken({ databases: 'blog' }), CERTIFIED);
    expect((await ask(client, run('shop', 'select 1'))).outcome).toBe('FORBIDDEN');
  });

  test('a certificate that is not trusted gives no access', async () => {
    const client = await dial(
      leader(),
      trusting({ cert: file('node.crt'), key: file('node.key') }),
    );
    client.send(hello());
    expect(await client.next()).toBeUndefined();
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'a resumed session of %s is still anonymous',
    async (maxVersion) => {
      const { host, port } = parseAddress(leader().address);
      const first = connectTls(port, host, trusting({ maxVersion }));
      const [session] = await once(first.resume(), 'session');
      const resumed = connectTls(port, host, { ...trusting({ maxVersion }), session });
      await once(resumed, 'secureConnect');
      expect(resumed.isSessionReused() && resumed.getProtocol()).toBe(maxVersion);
      resumed.write(Buffer.concat([HELLO_WORD, hello()]));
      const [answer] = await once(resumed, 'data');
      for (const socket of [first, resumed]) socket.destroy();
      expect(String(answer)).toContain('UNAUTHORIZED');
    },
  );

  test('is needed for the setting', async () => {
    const started = startNode({
      dir: join(root, 'plain'),
      address: '127.0.0.1:1',
      acceptTokens: true,
    });
    await expect(started).rejects.toMatchObject({ code: 'OPTIONS' });
  });
});
