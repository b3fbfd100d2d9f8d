import { once } from 'node:events';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Answer, TestPort, TestSocket } from '../../test/support/http/port.ts';
import { VERSION } from '../common/base/index.ts';

type Headers = Record<string, string | string[]>;

const WHICH = 'select name from own';
const STMT = { sql: WHICH };
const EXECUTE = { type: 'execute', stmt: STMT };
const BATCH = { steps: [{ stmt: STMT }] };
const SHOP = { 'x-namespace': 'shop' };
let port: TestPort;

beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:9768', { database: undefined });
  for (const name of ['app', 'shop', 'crm']) {
    await using database = port.client.database(name);
    await database.execute(`create table own as select 'in ${name}' as name`);
  }
});

afterAll(() => port.close());

/** Unlike `fetch`, this can set `Host` and repeat a header. */
async function post(path: string, body: object, headers: Headers = {}): Promise<Answer> {
  const sent = request(port.url + path, { method: 'POST', headers }).end(JSON.stringify(body));
  const [response] = await once(sent, 'response');
  return { status: response.statusCode, json: await json(response) };
}

/** Returns the database that has answered, or the code of the refusal. */
function placeOf(answer: unknown): string | undefined {
  const [, database, code] = /"in (\w+)"|"code":"(\w+)"/.exec(JSON.stringify(answer)) ?? [];
  return database ?? code;
}

async function overHttp(path: string, headers: Headers = {}): Promise<string | undefined> {
  return placeOf(await post(path, { statements: [WHICH] }, headers));
}

async function overSocket(path: string, headers: Headers = {}): Promise<string | undefined> {
  const socket = await TestSocket.open(port.url + path, 'hrana3', { headers });
  try {
    socket.send({ type: 'hello' });
    const hello = await socket.hear(() => true);
    if (hello.type !== 'hello_ok') return placeOf(hello);
    await socket.ask({ type: 'open_stream', stream_id: 1 });
    return placeOf(await socket.ask({ ...EXECUTE, stream_id: 1 }));
  } finally {
    socket.socket.close();
  }
}

test.for([
  ['', { statements: [WHICH] }],
  ['v1/execute', { stmt: STMT }],
  ['v1/batch', { batch: BATCH }],
  ['v2/pipeline', { requests: [EXECUTE, { type: 'close' }] }],
  ['v3/pipeline', { requests: [EXECUTE, { type: 'close' }] }],
  ['v3/cursor', { batch: BATCH }],
] as const)('a header chooses the database of /%s, unless the URL names another', async (each) => {
  const [call, body] = each;
  const place = async (path: string) => {
    const options = { method: 'POST', body: JSON.stringify(body), headers: SHOP };
    const lines = await (await fetch(port.url + path + call, options)).text();
    return placeOf(
      lines
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line)),
    );
  };
  const places = [await place('/'), await place('/shop/'), await place('/app/')];
  expect(places).toEqual(['shop', 'shop', 'DATABASE_NAME']);
});

test.for<Headers>([
  SHOP,
  { 'x-namespace-bin': 'c2hvcA' },
  { 'x-namespace-bin': 'c2hvcA==' },
  { ...SHOP, 'x-namespace-bin': 'c2hvcA' },
  { ...SHOP, host: 'crm.db.test' },
])('%j chooses shop', async (headers) => {
  expect([await overHttp('/', headers), await overSocket('/', headers)]).toEqual(['shop', 'shop']);
});

test.for<Headers>([
  { 'x-namespace': '' },
  { 'x-namespace': ['shop', 'crm'] },
  { 'x-namespace-bin': 'shop' },
  { 'x-namespace-bin': 'my-shop' },
  { 'x-namespace': 'crm', 'x-namespace-bin': 'c2hvcA' },
])('%j is refused', async (headers) => {
  expect(await overHttp('/', headers)).toBe('DATABASE_NAME');
  await expect(overSocket('/', headers)).rejects.toThrow('400');
});

test("a WebSocket's path names one database", async () => {
  expect([await overSocket('/shop'), await overSocket('//shop/', SHOP)]).toEqual(['shop', 'shop']);
  await expect(overSocket('/app', SHOP)).rejects.toThrow('400');
  await expect(overSocket('/dev/shop')).rejects.toThrow('400');
});

test('a header chooses the database of locks and changes', async () => {
  await post('/quorate/locks', { name: 'nightly' }, SHOP);
  const get = (path: string, headers = {}) => fetch(port.url + path, { headers });
  expect(await (await get('/shop/quorate/locks')).text()).toContain('nightly');
  expect(await (await get('/quorate/locks')).text()).not.toContain('nightly');
  expect((await get('/app/quorate/changes', SHOP)).status).toBe(400);

  const events = await get('/quorate/changes', SHOP);
  await post('/shop/', { statements: ['create table added (a)', 'insert into added values (1)'] });
  let text = '';
  for await (const part of events.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += part;
    if (text.includes('data:')) break;
  }
  expect(text).toContain('added');
});

test('a baton works only at the database that its header has chosen', async () => {
  const { baton } = (await post('/v3/pipeline', { requests: [EXECUTE] }, SHOP)).json;
  const next = async (path: string, headers: Headers) =>
    placeOf(await post(path, { baton, requests: [EXECUTE, { type: 'close' }] }, headers));
  expect(await next('/v3/pipeline', {})).toBe('BATON');
  expect(await next('/v3/pipeline', { 'x-namespace': 'crm' })).toBe('BATON');
  expect(await next('/shop/v3/pipeline', SHOP)).toBe('shop');
});

test('a token needs the right to the database that a header chooses', async () => {
  const token = await port.cluster.tokens.add('shop', { databases: 'shop' });
  const authorization = `Bearer ${token}`;
  for (const place of [overHttp, overSocket]) {
    expect(await place('/', { authorization, ...SHOP })).toBe('shop');
    expect(await place('/', { authorization, 'x-namespace': 'crm' })).toBe('FORBIDDEN');
  }
});

test('a host name that begins like a database chooses none', async () => {
  const host = 'shop.example.com';
  for (const place of [overHttp, overSocket])
    expect([await place('/', { host }), await place('/crm/', { host })]).toEqual(['app', 'crm']);
});

test("DBeaver's driver may omit the last slash, and asks for the version", async () => {
  expect([await overHttp('/shop'), await overHttp('/crm')]).toEqual(['shop', 'crm']);
  for (const path of ['/version', '/shop/version']) {
    const text = await (await fetch(port.url + path)).text();
    expect(/^\w+ ([\d.]+) .+\n$/.exec(text)?.[1]).toBe(VERSION);
  }
});
