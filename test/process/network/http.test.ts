import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { type QuorateNode, startNode } from '../../../dist/index.js';
import { votersAmong } from '../../support/processes/members.ts';
import { freePort } from '../../support/processes/processes.ts';
import { quorate } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* The HTTP port of a cluster, as clients of libSQL meet it when the leader goes. */

const root = directoryForFile('http');
const path = (name: string): string =>
  fileURLToPath(new URL(`../../../testdata/tls/${name}`, import.meta.url));
const nodes: { readonly node: QuorateNode; readonly url: string }[] = [];

beforeAll(async () => {
  for (const name of ['1', '2', '3']) {
    const http = `127.0.0.1:${await freePort()}`;
    const address = `127.0.0.1:${await freePort()}`;
    const others = nodes.map(({ node }) => node.address);
    const options = { dir: join(root, name), address, http: { address: http } };
    const node = await startNode(others.length === 0 ? options : { ...options, join: others });
    nodes.push({ node, url: `http://${http}` });
  }
  await Promise.all(nodes.map(({ node }) => node.ready()));
  await votersAmong(nodes[0].node.address, 3);
});

afterAll(async () => {
  await Promise.all(nodes.map(({ node }) => node.close({ handover: false })));
});

// biome-ignore lint/suspicious/noExplicitAny: tests look at whatever came
async function post(url: string, body: object): Promise<any> {
  const response = await fetch(`${url}/v3/pipeline`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  return response.json();
}

const execute = (sql: string): object => ({ type: 'execute', stmt: { sql } });
const close = { type: 'close' };

test('every node takes every call; when the leader dies, its transaction has no effect and no partial answer looks complete', async () => {
  // On a busy machine another one than the founder may lead by now.
  const leader = await nodes[0].node.cluster.leader();
  const place = nodes.findIndex(({ node }) => node.address === leader?.address);
  nodes.unshift(...nodes.splice(place, 1));
  const [{ url: first }, { url: second }, { url: third }] = nodes;
  await post(third, { requests: [execute('create table t (a)'), close] });
  // More than all sockets on its way can hold.
  const large = `with recursive c (i) as (values (1) union all select i + 1 from c where i < 5000)
    select zeroblob(20000) from c`;
  const body = JSON.stringify({ batch: { steps: [{ stmt: { sql: large } }] } });
  const { body: cut } = await fetch(`${third}/v3/cursor`, { method: 'POST', body });
  assert(cut !== null);
  const pieces = cut.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  const readMore = async () => {
    const { value = '', done } = await pieces.read();
    text += value;
    return !done;
  };
  // Before the first row another node can still give the whole answer.
  while (!text.includes('"row"') && (await readMore()));

  // An idle stream expires, so nothing slow may happen between its requests.
  const open = await post(second, {
    requests: [execute('begin'), execute('insert into t values (1)')],
  });
  expect(open.results[1].response.result.affected_row_count).toBe(1);
  const seen = await post(first, { requests: [execute('select count(*) from t'), close] });
  expect(seen.results[0].response.result.rows).toEqual([[{ type: 'integer', value: '0' }]]);

  await nodes[0].node.close({ handover: false });
  const { baton } = open;
  const late = await post(second, { baton, requests: [execute('insert into t values (3)')] });
  expect(late.results[0].error.code).toBe('CONNECTION_LOST');
  // Nothing that is still sent takes effect by itself.
  const later = await post(second, {
    baton: late.baton,
    requests: [execute('insert into t values (4)'), execute('commit'), close],
  });
  expect(later).toMatchObject({ code: 'CONNECTION_LOST' });

  while (await readMore());
  const entries = text.trimEnd().split('\n');
  expect(entries.length).toBeLessThan(5000);
  expect(JSON.parse(entries.at(-1) ?? '')).toMatchObject({
    type: 'step_error',
    error: { code: 'CONNECTION_LOST' },
  });
  // It waits for the next leader.
  const written = await post(third, { requests: [execute('insert into t values (2)'), close] });
  expect(written.results[0].response.result.affected_row_count).toBe(1);

  const { results } = await post(second, { requests: [execute('select a from t'), close] });
  expect(results[0].response.result.rows).toEqual([[{ type: 'integer', value: '2' }]]);
});

test('with a certificate the port speaks HTTPS, and with a token too clients need none', async () => {
  const port = await freePort();
  const ca = readFileSync(path('shared.crt'));
  const tls = { cert: ca, key: readFileSync(path('shared.key')) };
  const address = `127.0.0.1:${await freePort()}`;
  const http = { address: `127.0.0.1:${port}`, tokens: ['secret'] };
  const node = await startNode({ dir: join(root, 'tls'), address, tls, http });
  await node.ready();
  const status = (token: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const headers = { authorization: `Bearer ${token}` };
      const options = {
        port,
        host: '127.0.0.1',
        path: '/app/v2/pipeline',
        method: 'POST',
        headers,
      };
      const checkServerIdentity = (): undefined => undefined;
      const sent = request({ ...options, ca, checkServerIdentity }, (response) => {
        response.resume();
        resolve(response.statusCode);
      });
      sent.on('error', reject);
      sent.end('{"requests":[]}');
    });
  expect(await status('secret')).toBe(200);
  expect(await status('other')).toBe(401);
  await node.close();
});

test("the log names a client's certificate, over HTTPS and over a WebSocket", async () => {
  const port = await freePort();
  const cert = readFileSync(path('shared.crt'));
  const tls = { cert, key: readFileSync(path('shared.key')) };
  const lines: string[] = [];
  const node = await startNode({
    dir: join(root, 'named'),
    address: `127.0.0.1:${await freePort()}`,
    tls,
    http: { address: `127.0.0.1:${port}`, dashboard: 'write' },
    log: ({ message, fields }) => lines.push(`${message}: ${fields.caller}`),
  });
  onTestFinished(() => node.close());
  await node.ready();
  const secure = { ...tls, ca: cert, checkServerIdentity: (): undefined => undefined };
  const send = async (path: string, body: object): Promise<void> => {
    const headers = { 'content-type': 'application/json' };
    const sent = request({ ...secure, port, host: '127.0.0.1', path, method: 'POST', headers });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    await once(response.resume(), 'end');
  };
  const sql = 'CREATE TABLE t (x); BEGIN IMMEDIATE; PRAGMA delete_database; COMMIT';
  await send('/one/v2/pipeline', { requests: [{ type: 'sequence', sql }, close] });
  await send('/dashboard/api/sql', { database: 'two', sql, mayWrite: true });
  await send('/dashboard/api/cancel', { id: 'a-1' });
  const socket = new WebSocket(`wss://127.0.0.1:${port}/three`, 'hrana3', secure as object);
  await once(socket, 'open');
  socket.send('{"type":"hello"}');
  for (const [id, asked] of [{ type: 'open_stream' }, { type: 'sequence', sql }].entries()) {
    const message = { type: 'request', request_id: id, request: { ...asked, stream_id: 1 } };
    socket.send(JSON.stringify(message));
  }
  const name = `SHA-256 ${new X509Certificate(cert).fingerprint256}`;
  const deleted = expect.stringMatching(
    `deleted a database: certificate .*${name} at the HTTP port`,
  );
  const cancelled = expect.stringMatching(`asked to cancel .*: certificate .*${name} `);
  await expect
    .poll(() => lines.filter((line) => /deleted a|asked to/.test(line)).sort(), { timeout: 20_000 })
    .toEqual([deleted, deleted, deleted, cancelled]);
  socket.terminate();
});

test('a node whose HTTP port is taken does not start', async () => {
  const dir = join(root, 'none');
  const address = `127.0.0.1:${await freePort()}`;
  const taken = nodes[1].url.replace('http://', '');
  await expect(startNode({ dir, address, http: { address: taken } })).rejects.toMatchObject({
    code: 'ADDRESS_IN_USE',
  });
  const node = await startNode({ dir, address });
  await node.close();
});

test('an HTTP port beyond loopback needs a token, a certificate or the option insecure', async () => {
  const place = { dir: join(root, 'open'), address: '127.0.0.1:1' };
  await expect(startNode({ ...place, http: { address: '0.0.0.0:0' } })).rejects.toMatchObject({
    code: 'INSECURE',
    message: expect.stringContaining('--http-token-file'),
  });
  const empty = join(root, 'empty');
  writeFileSync(empty, '\n\n');
  const start = ['start', '--dir', place.dir, '--address', place.address];
  for (const [options, reason] of [
    [['--http-database', 'x'], '--http-database can only be used with --http'],
    [['--http', '127.0.0.1:0', '--http-token-file', empty], 'contains no token'],
    [['--http', '127.0.0.1:0', '--http-token-file', `${empty}-none`], 'cannot read'],
    [['--http', 'nowhere'], '--http'],
  ] as const) {
    expect(await quorate([...start, ...options])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(reason),
    });
  }
});
