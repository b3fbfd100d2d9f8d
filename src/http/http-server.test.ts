import { request } from 'node:http';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestPort, TestSocket } from '../../test/support/http/port.ts';

const TOKENS = ['first-token', 'second-token'];
const SELECT = { requests: [{ type: 'execute', stmt: { sql: 'select 1' } }, { type: 'close' }] };
let open: TestPort;
let guarded: TestPort;

beforeAll(async () => {
  open = await TestPort.open('127.0.0.1:9742', {}, { clientMessageBytes: 100_000 });
  guarded = await TestPort.open('127.0.0.1:9743', { tokens: TOKENS, url: 'http://n1.test:8080/' });
});

afterAll(async () => {
  await open.close();
  await guarded.close();
});

/** Sends bytes and gives all that comes back. */
function exchange(port: TestPort, bytes: string): Promise<string> {
  const { hostname, port: number } = new URL(port.url);
  return new Promise((resolve) => {
    const socket = connect(Number(number), hostname);
    let answer = '';
    socket.on('data', (chunk) => {
      answer += chunk;
    });
    socket.on('close', () => resolve(answer));
    socket.on('error', () => undefined);
    socket.write(bytes);
  });
}

describe('a token', () => {
  test.each(TOKENS)('%s gives access to the port', async (token) => {
    const headers = { authorization: `Bearer ${token}` };
    expect(await guarded.post('/v2/pipeline', SELECT, headers)).toMatchObject({ status: 200 });
    const socket = await TestSocket.open(guarded.url);
    socket.send({ type: 'hello', jwt: token });
    await socket.hear(({ type }) => type === 'hello_ok');
    socket.socket.close();
  });

  test.each(['', 'Bearer ', 'Bearer first-toke', 'Bearer first-token-', 'Basic first-token'])(
    '%j does not',
    async (authorization) => {
      const headers = { authorization };
      const refused = await guarded.post('/v2/pipeline', SELECT, headers);
      expect(refused).toMatchObject({ status: 401, json: { code: 'UNAUTHORIZED' } });
    },
  );

  test('that is wrong ends a WebSocket, with an answer', async () => {
    const socket = await TestSocket.open(guarded.url);
    socket.send({ type: 'hello', jwt: 'third-token' });
    // Clients do not wait for the answer.
    socket.send({ type: 'request', request_id: 1, request: { type: 'open_stream', stream_id: 1 } });
    const { error } = await socket.hear(({ type }) => type === 'hello_error');
    expect(error.code).toBe('UNAUTHORIZED');
    expect(await socket.closed()).toBe(1008);
  });

  test('is not needed for the first questions of a client or a load balancer', async () => {
    for (const path of ['/v2', '/v3', '/app/v3', '/healthz', '/readyz', '/serving', '/health']) {
      expect((await fetch(guarded.url + path)).status).toBe(200);
    }
    expect((await fetch(`${guarded.url}/v3-protobuf`)).status).toBe(404);
  });

  test('is needed for HEAD if GET needs it', async () => {
    const head = async (path: string): Promise<number> =>
      (await fetch(guarded.url + path, { method: 'HEAD' })).status;
    expect(await head('/healthz')).toBe(200);
    expect(await head('/readyz')).toBe(200);
    expect(await head('/metrics')).toBe(401);
    expect(await head('/nowhere')).toBe(404);
  });
});

test('an answer names the URL of the node, if that is configured, with the database', async () => {
  const headers = { authorization: `Bearer ${TOKENS[0]}` };
  const { json } = await guarded.post('/a%20b/v3/pipeline', { requests: [] }, headers);
  expect(json.base_url).toBe('http://n1.test:8080/a%20b/');
  expect((await open.post('/v3/pipeline', SELECT)).json.base_url).toBe(null);
});

describe('databases', () => {
  test('are named in the path, with app as the default', async () => {
    const sql = (text: string) => ({
      requests: [{ type: 'execute', stmt: { sql: text } }, { type: 'close' }],
    });
    await open.post('/v2/pipeline', sql('create table here (x)'));
    await open.post('/shop/v2/pipeline', sql('create table there (x)'));
    const tables = async (path: string) => {
      const { json } = await open.post(path, sql('select name from sqlite_schema'));
      return json.results[0].response.result.rows
        .flat()
        .map(({ value }: { value: string }) => value);
    };
    expect(await tables('/app/v3/pipeline')).toEqual(['here']);
    expect(await tables('//shop//v3/pipeline')).toEqual(['there']);
    const socket = await TestSocket.open(`${open.url}/shop`);
    socket.send({ type: 'hello' });
    await socket.ask({ type: 'open_stream', stream_id: 1 });
    const stmt = { sql: 'select * from there' };
    expect(await socket.ask({ type: 'execute', stream_id: 1, stmt })).toMatchObject({
      type: 'execute',
    });
    socket.socket.close();
  });

  test('with an impossible name are refused', async () => {
    const { json } = await open.post('/a%2Fb/v2/pipeline', {
      requests: [{ type: 'execute', stmt: { sql: 'create table t (x)' } }, { type: 'close' }],
    });
    expect(json.results[0].error.code).toBe('DATABASE_NAME');
    expect(await open.post('/%E0%A4%A/v2/pipeline', SELECT)).toMatchObject({ status: 400 });
  });
});

describe('a page', () => {
  /** `fetch` sets the header Host itself. */
  const statusFor = (port: TestPort, headers: Record<string, string>): Promise<number> =>
    new Promise((resolve, reject) => {
      const sent = request(`${port.url}/v2/pipeline`, { method: 'POST', headers }, (response) => {
        response.resume();
        resolve(response.statusCode ?? 0);
      });
      sent.on('error', reject);
      sent.end(JSON.stringify(SELECT));
    });

  test('of another site may not use the port, whatever name leads there', async () => {
    const { host } = new URL(open.url);
    expect(await statusFor(open, { origin: 'http://site.test' })).toBe(403);
    expect(await statusFor(open, { origin: 'null' })).toBe(403);
    expect(await statusFor(open, { origin: 'http://site.test', host: 'site.test' })).toBe(403);
    expect(await statusFor(open, { origin: `http://${host}` })).toBe(200);
    const options = { origin: 'http://site.test' };
    await expect(TestSocket.open(open.url, 'hrana3', options)).rejects.toThrow('403');
  });
});

describe('bad input', () => {
  test.each([
    ['no JSON', '{'],
    ['an array', '[]'],
    ['requests that are none', '{"requests":1}'],
    ['a baton that is none', '{"baton":5,"requests":[]}'],
  ])('%s is refused with a reason', async (_, body) => {
    const refused = await open.post('/v3/pipeline', body);
    expect(refused).toMatchObject({ status: 400, json: { code: 'PROTOCOL' } });
  });

  test('bodies that are too large, compressed, or not text are refused', async () => {
    const large = await open.post('/v3/pipeline', ' '.repeat(100_001));
    expect(large).toMatchObject({ status: 413, json: { code: 'MESSAGE_TOO_LARGE' } });
    const packed = await open.post('/v3/pipeline', '{}', { 'content-encoding': 'gzip' });
    expect(packed.status).toBe(415);
    const head = 'POST /v3/pipeline HTTP/1.1\r\nHost: a\r\n';
    const chunked = `${head}Transfer-Encoding: chunked\r\n\r\n30d40\r\n${'x'.repeat(200_000)}\r\n`;
    expect(await exchange(open, chunked)).toContain('413');
  });

  test('bytes that are not HTTP get one line, without any sign of this program', async () => {
    const answer = await exchange(open, 'hello\r\n\r\n');
    expect(answer).toBe('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n');
  });

  test('a body that does not arrive is given up', async () => {
    const head = 'POST /v3/pipeline HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n{';
    const answer = exchange(open, head);
    while (!open.clock.has(30_000)) await new Promise((resolve) => setTimeout(resolve, 5));
    open.clock.ring(30_000);
    expect(await answer).toContain('HTTP/1.1 408 ');
  });

  test('a connection without a request ends with the status that load balancers know', async () => {
    // Node's own timer enforces this limit, so the test's clock cannot shorten the wait.
    const impatient = await TestPort.open('127.0.0.1:9744', {}, { handshakeMs: 100 });
    onTestFinished(() => impatient.close());
    expect(await exchange(impatient, '')).toContain('HTTP/1.1 408 ');
    expect(impatient.logged).toEqual([]);
  });

  test('none of this was reported as a defect', () => {
    expect(open.logged).toEqual([]);
  });
});

test('a client that may have dropped the name from its URL does not get the default database', async () => {
  const port = await TestPort.open('127.0.0.1:0', { database: undefined });
  onTestFinished(() => port.close());
  for (const path of ['/v1/execute', '/v1/batch', '/v2/pipeline']) {
    expect(await port.post(path, SELECT)).toMatchObject({
      status: 400,
      json: { code: 'DATABASE_NAME', message: expect.stringContaining('http://HOST:PORT/app/') },
    });
  }
  expect((await port.post('/app/v2/pipeline', SELECT)).status).toBe(200);
  expect((await port.post('/v3/pipeline', SELECT)).status).toBe(200);
  expect((await port.post('/', { statements: ['select 1'] })).status).toBe(200);
});
