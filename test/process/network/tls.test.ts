import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, type LogRecord, type QuorateNode, startNode } from '../../../dist/index.js';
import { freeAddress } from '../../support/launch/free-port.js';
import { startNodeProcess } from '../../support/launch/program.js';
import { freePort } from '../../support/processes/processes.ts';
import { PROGRAM, quorate, startProgram } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('tls');
const path = (name: string): string =>
  fileURLToPath(new URL(`../../../testdata/tls/${name}`, import.meta.url));
// As bytes, which have to cross to the thread that listens.
const tls = { cert: readFileSync(path('shared.crt')), key: readFileSync(path('shared.key')) };
const logged: LogRecord[] = [];
const nodes: QuorateNode[] = [];
let servers: readonly string[];

beforeAll(async () => {
  for (const name of ['1', '2', '3']) {
    const port = await freePort();
    const address = `127.0.0.1:${port}`;
    const join_ = nodes.map((node) => node.address);
    const place = { dir: join(root, name), address, bind: `0.0.0.0:${port}`, tls };
    const log = (record: LogRecord): void => void logged.push(record);
    nodes.push(await startNode({ ...place, log, ...(join_.length === 0 ? {} : { join: join_ }) }));
  }
  await Promise.all(nodes.map((node) => node.ready()));
  servers = nodes.map((node) => node.address);
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.close({ handover: false })));
});

test('every node and every client with the certificate writes and reads, off loopback without `insecure`', async () => {
  const db = nodes[2]?.database('app');
  await db?.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, v BLOB)');
  // More than one record of TLS, and than one turn of a socket.
  await db?.execute('INSERT INTO t (v) VALUES (zeroblob(3000000))');
  const client = connect({ servers, database: 'app', tls });
  expect(await client.query('SELECT length(v) AS bytes FROM t')).toEqual([{ bytes: 3_000_000 }]);
  const [row] = await client.query<{ v: Uint8Array }>('SELECT v FROM t');
  expect(row?.v.every((byte) => byte === 0) && row.v.length).toBe(3_000_000);
  await client.close();
  const options = ['-s', servers.join(','), '-c', path('shared.crt'), '-k', path('shared.key')];
  const file = join(root, 'app.sqlite');
  expect(await quorate(['backup', ...options, 'app', file])).toMatchObject({ code: 0 });
  expect(await quorate(['shell', ...options, 'app', 'SELECT count(*) AS n FROM t'])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('1'),
  });
});

test('a command in an error or in the log works once it has the paths of the files', async () => {
  const client = connect({ servers, database: 'held', tls });
  const pipelined = nodes[0].database('held', { pipelined: true });
  await client.execute('CREATE TABLE t (x)');
  const holder = await client.transaction('write');
  await holder.execute('INSERT INTO t VALUES (1)');
  const busy = setInterval(() => holder.execute('SELECT 1').catch(() => undefined), 500);
  const write = (timeoutMs: number): Promise<unknown> =>
    pipelined.transaction((tx) => tx.execute('INSERT INTO t VALUES (2)'), { timeoutMs });
  // The first pipelined transaction waits at the leader, and the second behind it in this process.
  const calls = [
    client.execute('DELETE FROM t', [], { timeoutMs: 6_000 }),
    write(6_000),
    write(2_000),
  ];
  const errors = await Promise.all(calls.map((call) => call.then(String, String)));
  const line = logged.find(({ message }) => message.startsWith('writes are blocked'))?.message;
  const commands = [...errors, line].map((text) => /"quorate (cancel .*)"/.exec(text ?? '')?.[1]);
  expect(commands).toEqual(
    Array(4).fill(expect.stringMatching(/\d --cert CERT-FILE --key TLS-KEY-FILE$/)),
  );
  const paths = new Map([
    ['CERT-FILE', path('shared.crt')],
    ['TLS-KEY-FILE', path('shared.key')],
  ]);
  const words = String(commands[0]).split(' ');
  expect(await quorate(words.map((word) => paths.get(word) ?? word))).toMatchObject({ code: 0 });
  clearInterval(busy);
  await client.close();
});

test('a client without the certificate is refused, and the log says who tried', async () => {
  const other = {
    cert: readFileSync(path('stranger.crt')),
    key: readFileSync(path('stranger.key')),
  };
  for (const [wrong, message] of [
    [
      undefined,
      /requires TLS with a certificate that its cluster trusts: pass the option tls, or --cert and --key/,
    ],
    [other, /^cannot establish a TLS connection to .*: self-signed certificate/],
    [
      { ...other, ca: tls.cert },
      /does not accept the certificate of this client or node \(tls.cert, --cert\)/,
    ],
  ] as const) {
    const client = connect({ servers, database: 'app', tls: wrong, timeoutMs: 600_000 });
    const thrown = { code: 'TLS_REFUSED', message: expect.stringMatching(message) };
    await expect(client.query('SELECT 1')).rejects.toMatchObject(thrown);
    await expect(client.execute('DELETE FROM t')).rejects.toMatchObject({
      ...thrown,
      outcome: 'rolled-back',
    });
    await expect(client.cluster.status(servers[0] ?? '')).rejects.toMatchObject(thrown);
    await client.close();
  }
  expect(logged.map(({ message }) => message)).toContainEqual(
    expect.stringMatching(/^refused a connection from 127\.0\.0\.1:\d+: /),
  );
});

test('a client with a certificate gets a clear error from a node without one', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const node = await startNode({ dir: join(root, 'plain'), address });
  const client = connect({ servers: [address], database: 'app', tls, timeoutMs: 600_000 });
  await expect(client.query('SELECT 1')).rejects.toMatchObject({
    code: 'TLS_REFUSED',
    message: `${address} does not use TLS: that node was started without a certificate`,
  });
  await client.close();
  await node.close({ handover: false });
});

test.runIf(process.getuid?.() === 0)(
  "a node gives no advice that would lock it out of another user's key file",
  async () => {
    const key = join(root, 'others.key');
    writeFileSync(key, 'ab'.repeat(32));
    chmodSync(key, 0o644);
    // It keeps the right to enter root's directories, in which the checkout may be.
    const asNobody = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'];
    const entering = ['--inh-caps=+dac_override', '--ambient-caps=+dac_override'];
    const command = [...asNobody, ...entering, process.execPath, PROGRAM];
    const flags = [
      '--dir',
      join(root, 'others'),
      '--address',
      await freeAddress(),
      '--key-file',
      key,
    ];
    const node = await startNodeProcess(flags, { command });
    expect((await node.stop()).stderr).not.toContain('chmod');
  },
);

test('nodes warn of a key file that every user can read, and other commands do not', async () => {
  const key = join(root, 'own.key');
  writeFileSync(key, tls.key, { mode: 0o600 });
  const files = ['-c', path('shared.crt'), '-k', key];
  const warning = 'quorate: every user on this host can read';
  const first = await startProgram(join(root, 'key'), files);
  expect(first.program.stderr).not.toContain(warning);
  await first.program.stop();
  chmodSync(key, 0o644);
  const second = await startProgram(join(root, 'key'), files, first.address);
  expect(second.program.stderr).toContain(warning);
  const list = await quorate(['cluster', 'list', '-s', first.address, ...files]);
  expect(list).toMatchObject({ code: 0, stderr: '' });
  await second.program.stop();
});

test('certificates that cannot be used are refused before anything is opened', async () => {
  const dir = join(root, 'none');
  const address = `127.0.0.1:${await freePort()}`;
  const bad = { cert: tls.cert, key: 'no key' };
  const thrown = { code: 'BAD_CERTIFICATE' };
  await expect(startNode({ dir, address, tls: bad })).rejects.toMatchObject(thrown);
  expect(() => connect({ servers, database: 'app', tls: bad })).toThrow(
    expect.objectContaining(thrown),
  );
});
