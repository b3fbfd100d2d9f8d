import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Answer, TestPort, TestSocket } from '../../test/support/http/port.ts';
import type { TokenOptions } from '../client/index.ts';

let port: TestPort;
let open: TestPort;

beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:9746', { tokens: ['root'], dashboard: 'write' });
  open = await TestPort.open('127.0.0.1:9747');
  for (const name of ['customer-1', 'customer-2', 'app']) {
    await run(
      'root',
      name,
      'create table t (a)',
      'create index i on t (a)',
      'insert into t values (1)',
    );
  }
});

afterAll(async () => {
  await port.close();
  await open.close();
});

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

/** Sends requests of a stream that stays open unless the last one closes it. */
function ask(token: string, database: string, requests: object[], baton?: string): Promise<Answer> {
  return port.post(`/${database}/v3/pipeline`, { requests, baton }, bearer(token));
}

const execute = (sql: string) => ({ type: 'execute', stmt: { sql } });

/** Returns for each statement its first value, the number of changed rows, or the code of its error. */
async function run(token: string, database: string, ...texts: string[]): Promise<unknown[]> {
  const { json } = await ask(token, database, [...texts.map(execute), { type: 'close' }]);
  if (json.code !== undefined) return [json.code];
  // biome-ignore lint/suspicious/noExplicitAny: whatever came
  return json.results.slice(0, -1).map(({ response, error }: any) => {
    const result = response?.result;
    return error?.code ?? result.rows[0]?.[0]?.value ?? result.affected_row_count;
  });
}

let made = 0;
const add = (options: TokenOptions): Promise<string> =>
  port.cluster.tokens.add(`token ${++made}`, options);

test('a token opens its databases and nothing else', async () => {
  const one = await add({ databases: 'customer-1' });
  const some = await add({ databases: 'customer-*' });
  expect(await run(one, 'customer-1', 'insert into t values (2)')).toEqual([1]);
  expect(await run(one, 'customer-2', 'select a from t')).toEqual(['FORBIDDEN']);
  expect(await run(some, 'customer-2', 'select a from t')).toEqual(['1']);
  expect(await run(some, 'app', 'select a from t')).toEqual(['FORBIDDEN']);
  // The URL without a name means `app`.
  const { status } = await port.post('/v3/pipeline', { requests: [] }, bearer(some));
  expect(status).toBe(403);
  for (const path of ['/metrics', '/quorate/measurements', '/app/quorate/changes']) {
    expect((await fetch(port.url + path, { headers: bearer(some) })).status).toBe(403);
  }
  const json = { 'content-type': 'application/json', ...bearer(some) };
  for (const call of ['cluster', 'past', 'ticket', 'sql', 'local-sql', 'await-sql', 'stop-sql']) {
    expect((await port.post(`/dashboard/api/${call}`, {}, json)).status).toBe(403);
  }
});

test('the databases of Quorate itself are open only to the tokens of the node', async () => {
  const all = await add({ databases: '*' });
  expect(await run(all, 'app', 'select a from t')).toEqual(['1']);
  const sql = 'select count(*) > 0 from token';
  expect(await run(all, '_quorate-tokens', sql)).toEqual(['FORBIDDEN']);
  expect(await run('root', '_quorate-tokens', sql)).toEqual(['1']);
  const json = { 'content-type': 'application/json', ...bearer(all) };
  const question = { sql, database: '_quorate-tokens', mayWrite: true };
  for (const call of ['sql', 'local-sql']) {
    expect((await port.post(`/dashboard/api/${call}`, question, json)).status).toBe(403);
  }
  // Such a token would open nothing.
  for (const databases of ['_quorate-tokens', 'one,two', 'one two', 'customer-%']) {
    await expect(add({ databases })).rejects.toThrow('must be a valid database name');
  }
});

describe('a token that only reads', () => {
  let reader: string;
  beforeAll(async () => {
    reader = await add({ databases: '*', readOnly: true });
  });

  test.each([
    'insert into t values (7)',
    'with x as (select 7 as a) insert into t select a from x',
    'update t set a = 7 returning a',
    'create table u (a)',
    'create temp table u (a)',
    'drop table t',
    'pragma user_version = 7',
    'pragma query_only = 0',
    'pragma delete_database',
    "attach '' as other",
    'vacuum',
    'analyze',
    'reindex',
  ])('is refused %s, alone and in a transaction', async (sql) => {
    expect(await run(reader, 'app', sql)).toEqual(['SQLITE_READONLY']);
    const within = await run(reader, 'app', 'begin immediate', sql, 'select count(*) from t');
    expect(within.slice(1)).toEqual(['SQLITE_READONLY', '1']);
    const script = [{ type: 'sequence', sql: `select 1; ${sql}; select 2` }, { type: 'close' }];
    expect((await ask(reader, 'app', script)).json.results[0].error.code).toBe('SQLITE_READONLY');
    const batch = {
      steps: [{ stmt: { sql: 'begin' } }, { stmt: { sql } }, { stmt: { sql: 'commit' } }],
    };
    const { json } = await ask(reader, 'app', [{ type: 'batch', batch }, { type: 'close' }]);
    expect(json.results[0].response.result.step_errors[1].code).toBe('SQLITE_READONLY');
    const cursor = await fetch(`${port.url}/app/v3/cursor`, {
      method: 'POST',
      headers: bearer(reader),
      body: JSON.stringify({ batch: { steps: [{ stmt: { sql } }] } }),
    });
    expect(await cursor.text()).toContain('SQLITE_READONLY');
    const { json: single } = await port.post('/app/v1/execute', { stmt: { sql } }, bearer(reader));
    expect(single.code).toBe('SQLITE_READONLY');
    expect(await run('root', 'app', 'select count(*) from t')).toEqual(['1']);
  });

  test('cannot switch off the read-only mode of a transaction', async () => {
    const tricks = ['pragma query_only = 0', 'explain pragma query_only = 0'];
    for (const sql of tricks) {
      const requests = [
        execute('begin'),
        { type: 'describe', sql },
        { type: 'sequence', sql },
        execute(sql),
        execute('with x as (select 1 as a) insert into t select a from x'),
        execute('commit'),
        { type: 'close' },
      ];
      const { json } = await ask(reader, 'app', requests);
      expect(json.results[4].error.code).toBe('SQLITE_READONLY');
    }
    expect(await run('root', 'app', 'select count(*) from t')).toEqual(['1']);
  });

  test('reads, also what tools ask for, and does not keep others from writing', async () => {
    const looks = ['pragma table_info(t)', 'explain query plan select * from t', 'select a from t'];
    expect(await run(reader, 'app', ...looks)).toEqual(['0', expect.anything(), '1']);
    const begun = await ask(reader, 'app', [execute('BEGIN IMMEDIATE'), execute(looks[2])]);
    expect(await run('root', 'app', 'insert into t values (2)')).toEqual([1]);
    const rest = [execute('select count(*) from t'), execute('COMMIT'), { type: 'close' }];
    const { json } = await ask(reader, 'app', rest, begun.json.baton);
    expect(json.results[0].response.result.rows[0][0].value).toBe('1');
    expect(json.results[1].type).toBe('ok');
    await run('root', 'app', 'delete from t where a = 2');
  });

  test('is told which tables change, but has no rows logged', async () => {
    const ask = (query: string) =>
      fetch(`${port.url}/app/quorate/changes?${query}`, { headers: bearer(reader) });
    const heard = await ask('table=t');
    expect(heard.status).toBe(200);
    await heard.body?.cancel();
    expect((await ask('rows=t')).status).toBe(403);
  });

  test('cannot continue the stream of another token', async () => {
    const { json } = await ask('root', 'app', [execute('begin')]);
    const taken = await ask(reader, 'app', [execute('commit')], json.baton);
    expect(taken.json.code).toBe('BATON');
    await ask('root', 'app', [{ type: 'close' }], json.baton);
  });

  test('sees the dashboard, and changes nothing there', async () => {
    const headers = { 'content-type': 'application/json', ...bearer(reader) };
    const sql = 'insert into t values (9)';
    const question = { sql, database: 'app', mayWrite: true };
    const { status, json } = await port.post('/dashboard/api/sql', question, headers);
    expect(status).toBe(200);
    expect(json.error).toContain('your token is read-only');
    const transfer = await port.post('/dashboard/api/transfer', { id: '1' }, headers);
    expect(transfer).toMatchObject({ status: 403, json: { code: 'FORBIDDEN' } });
  });
});

test('a revoked token reads no local data on the dashboard', async () => {
  const token = await add({ databases: '*' });
  const headers = { 'content-type': 'application/json', ...bearer(token) };
  const question = { database: 'app', sql: 'select a from t' };
  expect((await port.post('/dashboard/api/local-sql', question, headers)).status).toBe(200);
  await port.cluster.tokens.remove(token);
  expect((await port.post('/dashboard/api/local-sql', question, headers)).status).toBe(401);
});

test('a revoked token opens nothing any more, also on a WebSocket', async () => {
  const token = await add({ databases: 'app' });
  const [{ name } = { name: '' }] = (await port.cluster.tokens.list()).slice(-1);
  expect(await run(token, 'app', 'select a from t')).toEqual(['1']);
  const socket = await TestSocket.open(`${port.url}/app`);
  socket.send({ type: 'hello', jwt: token });
  // Clients do not wait for the answer.
  await socket.ask({ type: 'open_stream', stream_id: 1 });
  const other = await TestSocket.open(`${port.url}/customer-1`);
  other.send({ type: 'hello', jwt: token });
  expect((await other.hear(({ type }) => type === 'hello_error')).error.code).toBe('FORBIDDEN');

  const all = await port.cluster.tokens.list();
  expect(JSON.stringify(all)).not.toContain(token.slice(-64));
  const closed = socket.closed();
  await port.cluster.tokens.remove(`token ${made}`);
  expect(name).not.toBe('');
  expect(await run(token, 'app', 'select a from t')).toEqual(['UNAUTHORIZED']);
  expect(await closed).toBe(1008);
  await expect(port.cluster.tokens.remove(`token ${made}`)).rejects.toThrow('there is no token');
});

test('a refused WebSocket is closed even if the reason is long and not ASCII', async () => {
  const socket = await TestSocket.open(`${port.url}/${encodeURIComponent('数'.repeat(60))}`);
  const closed = socket.closed();
  socket.send({ type: 'hello', jwt: await add({ databases: 'app' }) });
  expect((await socket.hear(({ type }) => type === 'hello_error')).error.code).toBe('FORBIDDEN');
  expect(await closed).toBe(1008);
});

test('an open WebSocket writes nothing after its token was revoked', async () => {
  const socket = await TestSocket.open(`${port.url}/app`);
  socket.send({ type: 'hello', jwt: await add({ databases: 'app' }) });
  await socket.ask({ type: 'open_stream', stream_id: 1 });
  await socket.ask({ ...execute('select 1'), stream_id: 1 });
  // This client ignores that the server closes the connection, and goes on sending.
  await socket.ask({ ...execute('begin immediate'), stream_id: 1 });
  socket.socket.pause();
  await port.cluster.tokens.remove(`token ${made}`);
  // The write lock is free once the port has noticed the revocation.
  await run('root', 'app', 'delete from t where a = 99');
  const closed = socket.closed();
  for (const sql of ['insert into t values (99)', 'commit']) {
    socket.send({ type: 'request', request_id: 9, request: { ...execute(sql), stream_id: 1 } });
  }
  socket.socket.resume();
  await closed;
  expect(await run('root', 'app', 'select count(*) from t where a = 99')).toEqual(['0']);
});

test('streams of an open WebSocket do not outlive the right to write', async () => {
  const socket = await TestSocket.open(`${port.url}/app`);
  socket.send({ type: 'hello', jwt: await add({ databases: 'app' }) });
  await socket.ask({ type: 'open_stream', stream_id: 1 });
  const closed = socket.closed();
  socket.send({ type: 'hello', jwt: await add({ databases: 'app', readOnly: true }) });
  expect((await socket.hear(({ type }) => type === 'hello_error')).error.code).toBe('FORBIDDEN');
  expect(await closed).toBe(1008);
});

test('a changed text is refused, and so is a name that is taken', async () => {
  const token = await add({ databases: 'app' });
  const changed = token.slice(0, -1) + (token.endsWith('0') ? '1' : '0');
  expect(await run(changed, 'app', 'select 1')).toEqual(['UNAUTHORIZED']);
  made--;
  await expect(add({ databases: 'app' })).rejects.toMatchObject({ code: 'TOKEN_EXISTS' });
});

test('on a port that requires no token, a token that is sent still limits the rights', async () => {
  const token = await open.cluster.tokens.add('try', { databases: 'other' });
  const body = { requests: [] };
  const post = async (path: string, headers?: Record<string, string>) =>
    (await open.post(path, body, headers)).status;
  expect(await post('/app/v3/pipeline')).toBe(200);
  expect(await post('/other/v3/pipeline', bearer(token))).toBe(200);
  expect(await post('/app/v3/pipeline', bearer(token))).toBe(403);
  expect(await post('/app/v3/pipeline', bearer('any other text'))).toBe(200);
});
