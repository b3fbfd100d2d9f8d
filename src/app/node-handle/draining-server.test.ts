import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import { type AddressInfo, connect, type Server, type Socket } from 'node:net';
import { connect as connectTls, Server as TlsServer } from 'node:tls';
import { expect, test } from 'vitest';
import { drainable } from './draining-server.ts';

const UPGRADE = { connection: 'Upgrade', upgrade: 'websocket' };
const pem = (name: string): Buffer =>
  readFileSync(new URL(`../../../testdata/tls/${name}`, import.meta.url));
const TLS = { cert: pem('shared.crt'), key: pem('shared.key') };
const TRUST = { ca: TLS.cert, checkServerIdentity: () => undefined };

const secured = (url: string): string => url.replace('http:', 'https:');

async function urlOf(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A server whose requests the test answers, and a client with one keep-alive connection. */
async function served() {
  const server = createServer(() => undefined);
  // Only the draining may end a connection.
  server.keepAliveTimeout = 0;
  const drain = drainable(server);
  const url = await urlOf(server);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const ask = async () => {
    const answered = once(get(url, { agent }), 'response');
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
    const answer = answered.then(async ([message]: IncomingMessage[]) => ({
      body: (await message.toArray()).join(''),
      connection: message.headers.connection,
    }));
    return { response, answer };
  };
  return { drain, ask };
}

test('a running request is answered, and its connection is closed', async () => {
  const { drain, ask } = await served();
  const { response, answer } = await ask();
  const drained = drain();
  response.end('a');
  expect(await answer).toEqual({ body: 'a', connection: 'close' });
  await drained;
});

test('a request that is on its way on an idle connection is answered too', async () => {
  const { drain, ask } = await served();
  const first = await ask();
  first.response.end('a');
  expect(await first.answer).toEqual({ body: 'a', connection: 'keep-alive' });
  const [second, drained] = [ask(), drain()];
  (await second).response.end('b');
  expect(await (await second).answer).toEqual({ body: 'b', connection: 'close' });
  await drained;
});

test.concurrent.for([
  ['HTTP', () => createServer(), (url: string) => get(url)],
  ['HTTPS', () => https.createServer(TLS), (url: string) => https.get(secured(url), TRUST)],
  ['HTTP/2', () => http2.createServer(), (url: string) => http2.connect(url).request()],
  [
    'HTTP/2 with TLS',
    () => http2.createSecureServer(TLS),
    (url: string) => http2.connect(secured(url), TRUST).request(),
  ],
] as const)('of %s, only the connections without a request are closed', async ([, create, ask]) => {
  const server: Server = create().on('request', () => undefined);
  const drain = drainable(server);
  const url = await urlOf(server);
  const answered = once(ask(url), 'response');
  const [, response] = await once(server, 'request');
  const place = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const unused = [connect(place)];
  await once(server, 'connection');
  if (server instanceof TlsServer) {
    unused.push(connectTls({ ...place, ...TRUST, ALPNProtocols: ['h2', 'http/1.1'] }));
    await once(server, 'secureConnection');
  }
  const drained = drain();
  await Promise.all(unused.map((socket) => socket.toArray().catch(() => undefined)));
  response.end();
  await Promise.all([answered, drained]);
});

test('the first request of a new connection is answered, although it comes late', async () => {
  const server = createServer((_, response) => response.end());
  const drain = drainable(server);
  const socket = connect(Number(new URL(await urlOf(server)).port), '127.0.0.1');
  await once(server, 'connection');
  const drained = drain();
  socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  expect((await socket.toArray()).join('')).toMatch(/^HTTP\/1.1 200 /);
  await drained;
});

test.concurrent('an event stream is ended, and a late write to it does no harm', async () => {
  const { drain, ask } = await served();
  const { response, answer } = await ask();
  response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write('data: 1\n\n');
  const drained = drain();
  response.write('data: 2\n\n');
  expect((await answer).body).toBe('data: 1\n\n');
  await drained;
});

test.concurrent('a download that has begun is finished', async () => {
  const { drain, ask } = await served();
  const { response, answer } = await ask();
  response.writeHead(200, { 'Content-Type': 'text/csv' }).write('a');
  const drained = drain();
  response.end('b');
  expect((await answer).body).toBe('ab');
  await drained;
});

test.concurrent('a response that has ended is sent whole to a slow client, and the server closes once', async () => {
  const server = createServer(() => undefined);
  const drain = drainable(server);
  let closes = 0;
  server.on('close', () => closes++);
  const answered = once(get(await urlOf(server)), 'response');
  const [, response] = await once(server, 'request');
  response.end(Buffer.alloc(30e6));
  const [[message], drained] = [await answered, drain()];
  await new Promise((resolve) => setTimeout(resolve, 1_300));
  expect(Buffer.concat(await message.toArray()).length).toBe(30e6);
  await drained;
  expect(closes).toBe(1);
});

test.concurrent.each(['before', 'after'])(
  'a WebSocket is ended, if its server was attached %s',
  async (when) => {
    const server = createServer(() => undefined);
    const accept = (_: unknown, socket: Socket): void => {
      socket.write('HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
      socket.once('data', (bytes) => socket.write(bytes));
    };
    if (when === 'before') server.on('upgrade', accept);
    const drain = drainable(server);
    if (when === 'after') server.on('upgrade', accept);
    const [, socket] = await once(get(await urlOf(server), { headers: UPGRADE }), 'upgrade');
    const drained = drain();
    socket.write('last');
    expect((await socket.toArray()).join('')).toBe('last');
    await drained;
  },
);

test.concurrent('a server without WebSockets still answers a request for one', async () => {
  const server = createServer((_, response) => response.end());
  const drain = drainable(server);
  const [message] = await once(get(await urlOf(server), { headers: UPGRADE }), 'response');
  expect(message.resume().statusCode).toBe(200);
  await drain();
});

test('a session of HTTP/2 ends after its running request', async () => {
  const server = http2.createServer(() => undefined);
  const drain = drainable(server);
  const request = http2.connect(await urlOf(server)).request();
  const [, response] = await once(server, 'request');
  const drained = drain();
  response.end('a');
  expect((await request.toArray()).join('')).toBe('a');
  await drained;
});
