import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Answer, TestPort, TestSocket } from '../../test/support/http/port.ts';

const WAIT = { timeout: 20_000 };
let port: TestPort;

beforeAll(async () => {
  const limits = { streamsPerConnection: 128, connectionsPerAddress: 120 };
  // Neither an idle transaction nor a waiting write ends by itself while a test runs.
  const nodeLimits = {
    requestsInFlightPerConnection: 16,
    transactionIdleMs: 600_000,
    writeQueueMs: 600_000,
  };
  port = await TestPort.open('127.0.0.1:0', { tokens: ['root'] }, limits, nodeLimits);
});

afterAll(() => port.close());

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const execute = (sql: string) => ({ type: 'execute', stmt: { sql } });

let made = 0;

/** A database with a table, and a token for it. */
async function newTenant() {
  const name = `customer-${++made}`;
  const token = await port.cluster.tokens.add(name, { databases: name });
  const post = (path: string, body: object, as = token): Promise<Answer> =>
    port.post(`/${name}/${path}`, body, bearer(as));
  const tenant = {
    post,
    run: (sql: string, as = token) => post('v1/execute', { stmt: { sql } }, as),
    listen: () => fetch(`${port.url}/${name}/quorate/changes`, { headers: bearer(token) }),
    revoke: () => port.cluster.tokens.remove(name),
    async socket() {
      const socket = await TestSocket.open(`${port.url}/${name}`);
      socket.send({ type: 'hello', jwt: token });
      return { socket, hello: await socket.hear(({ type }) => type.startsWith('hello')) };
    },
    name,
    token,
  };
  expect((await tenant.run('create table t (a)')).status).toBe(200);
  return tenant;
}

test('a 401 says how to authenticate', async () => {
  const challenge = async (headers: Record<string, string>) =>
    (await fetch(`${port.url}/metrics`, { headers })).headers.get('www-authenticate');
  expect(await challenge({})).toBe('Bearer realm="quorate"');
  expect(await challenge(bearer('wrong'))).toBe('Bearer realm="quorate", error="invalid_token"');
});

test('greedy tokens leave streams for others, and lose theirs when they are revoked', async () => {
  const [first, second, modest] = [await newTenant(), await newTenant(), await newTenant()];
  const listenUntilRefused = async (tenant: typeof first): Promise<Response[]> => {
    const open = [];
    for (;;) {
      const response = await tenant.listen();
      if (response.status === 200) open.push(response);
      else {
        expect([response.status, JSON.parse(await response.text()).code]).toEqual([
          429,
          'TOO_MANY_STREAMS',
        ]);
        return open;
      }
    }
  };
  const streams = [await listenUntilRefused(first), await listenUntilRefused(second)];
  expect(streams.map(({ length }) => length)).toEqual([32, 16]);
  expect((await modest.run('insert into t values (1)')).status).toBe(200);
  await first.revoke();
  await second.revoke();
  for (const stream of streams.flat()) {
    expect(await stream.text()).toContain('event: failure\ndata: {"code":"UNAUTHORIZED"');
  }
  const again = await listenUntilRefused(modest);
  expect(again).toHaveLength(32);
  await modest.revoke();
  for (const stream of again) await stream.text();
});

test("a tenant's listener hears nothing of other databases", async () => {
  const [own, other] = [await newTenant(), await newTenant()];
  const url = `${port.url}/${other.name}/quorate/changes`;
  expect((await fetch(url, { headers: bearer(own.token) })).status).toBe(403);
  const { body } = await own.listen();
  await other.run('create table secret (a)');
  await own.run('insert into t values (1)');
  let text = '';
  for await (const part of body ?? []) {
    text += Buffer.from(part).toString();
    if (text.includes('"t"')) break;
  }
  expect(text.match(/^data: .*/gm)).toEqual([expect.stringContaining('"t"')]);
  expect(text).not.toContain('secret');
});

test('a token has a share of the connections', async () => {
  const [greedy, other] = [await newTenant(), await newTenant()];
  const open = [];
  for (let count = 0; count < 60; count++) open.push(await greedy.socket());
  expect(open.filter(({ hello }) => hello.type === 'hello_ok')).toHaveLength(60);
  expect((await greedy.socket()).hello.error.code).toBe('TOO_MANY_REQUESTS');
  expect(await greedy.run('select 1')).toMatchObject({
    status: 429,
    json: { code: 'TOO_MANY_REQUESTS' },
  });
  expect((await other.run('select 1')).status).toBe(200);
  const closed = open.map(({ socket }) => socket.closed());
  await greedy.revoke();
  expect(new Set(await Promise.all(closed))).toEqual(new Set([1008]));
});

test('writes that wait for their own lock, and cursors that are not read, delay no other token', async () => {
  const [blocked, other] = [await newTenant(), await newTenant()];
  const { socket } = await blocked.socket();
  const ask = (stream: number, request: object) => socket.ask({ ...request, stream_id: stream });
  for (let stream = 0; stream < 30; stream++) await ask(stream, { type: 'open_stream' });
  const sql =
    'with recursive n (i) as (select 1 union all select i + 1 from n) select i, zeroblob(9000) from n';
  await ask(29, { type: 'open_cursor', cursor_id: 1, batch: { steps: [{ stmt: { sql } }] } });
  await socket.ask({ type: 'fetch_cursor', cursor_id: 1, max_count: 2 });
  await ask(0, execute('begin immediate'));
  const writes = Array.from({ length: 20 }, (_, at) =>
    ask(1 + at, execute('insert into t values (1)')),
  );
  expect((await other.run('insert into t values (1)')).status).toBe(200);
  expect(await ask(0, execute('commit'))).toMatchObject({ type: 'execute' });
  for (const answer of await Promise.all(writes)) expect(answer).toMatchObject({ type: 'execute' });
  socket.socket.close();
});

test('writes that use up the streams while they wait leave some for the other databases of their token', async () => {
  const [busy, quiet] = [await newTenant(), await newTenant()];
  const begun = await busy.post('v3/pipeline', { requests: [execute('begin immediate')] }, 'root');
  const writes = Array.from({ length: 70 }, () => busy.run('insert into t values (1)', 'root'));
  expect(await Promise.race(writes)).toMatchObject({ json: { code: 'TOO_MANY_STREAMS' } });
  expect((await quiet.run('insert into t values (1)', 'root')).status).toBe(200);
  const requests = [execute('commit'), { type: 'close' }];
  await busy.post('v3/pipeline', { baton: begun.json.baton, requests }, 'root');
  expect((await Promise.all(writes)).some(({ status }) => status === 200)).toBe(true);
});

test('revoking rolls back a transaction that is idle between two requests', async () => {
  const tenant = await newTenant();
  const requests = [execute('begin immediate'), execute('insert into t values (1)')];
  expect((await tenant.post('v3/pipeline', { requests })).json.baton).toBeTypeOf('string');
  await tenant.revoke();
  // The stream would also expire, but not before this timer has run.
  const expiry = port.clock.after(9_000, () => undefined);
  expect((await tenant.run('insert into t values (2)', 'root')).status).toBe(200);
  expect(port.clock.has(9_000)).toBe(true);
  expiry.cancel();
  const { json } = await tenant.run('select group_concat(a) from t', 'root');
  expect(json.result.rows[0][0].value).toBe('2');
});

test('revoking rolls back the transaction of a silent WebSocket', async () => {
  const tenant = await newTenant();
  const { socket } = await tenant.socket();
  await socket.ask({ type: 'open_stream', stream_id: 1 });
  await socket.ask({ ...execute('begin immediate'), stream_id: 1 });
  socket.socket.pause();
  await tenant.revoke();
  expect((await tenant.run('insert into t values (2)', 'root')).status).toBe(200);
  socket.socket.terminate();
});

test('revoking ends an endless cursor and a request that waits for a lock', async () => {
  const tenant = await newTenant();
  await tenant.post('quorate/locks', { name: 'report' }, 'root');
  const waiting = tenant.post('quorate/locks', { name: 'report', timeoutMs: 600_000 });
  const waiters = async (): Promise<number> => {
    const answer = await fetch(`${port.url}/${tenant.name}/quorate/locks`, {
      headers: bearer('root'),
    });
    return JSON.parse(await answer.text()).locks[0].waiting;
  };
  await vi.waitFor(async () => expect(await waiters()).toBe(1), WAIT);
  const sql = 'with recursive n (i) as (select 1 union all select i + 1 from n) select i from n';
  const cursor = await fetch(`${port.url}/${tenant.name}/v3/cursor`, {
    method: 'POST',
    headers: bearer(tenant.token),
    body: JSON.stringify({ batch: { steps: [{ stmt: { sql } }] } }),
  });
  await tenant.revoke();
  expect(await waiting).toMatchObject({ status: 401, json: { code: 'UNAUTHORIZED' } });
  await expect(cursor.text()).rejects.toThrow('terminated');
  await vi.waitFor(async () => expect(await waiters()).toBe(0), WAIT);
  expect(port.logged).toEqual([]);
});
