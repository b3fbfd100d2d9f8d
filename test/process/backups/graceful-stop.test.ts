import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { NodeOptions, QuorateNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { votersAmong } from '../../support/processes/members.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import { Program, startInProcess, stopAll } from '../../support/processes/program.ts';
import { S3Server } from '../../support/s3-server.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* FINAL: a graceful stop completes the archive, or says that it could not. */

const root = directoryForFile('graceful-stop');
const TO = 's3://bucket/backups';
const UNAVAILABLE = { kind: 'status', status: 503 } as const;
let s3: S3Server;
let warnings: string[];

beforeEach(async () => {
  s3 = await S3Server.start();
  warnings = [];
});

afterEach(async () => {
  await stopAll();
  await s3.close();
});

async function newHost() {
  const [dir, address] = [mkdtempSync(join(root, 'node-')), `127.0.0.1:${await freePort()}`];
  const start = (more: Partial<NodeOptions> = {}): Promise<QuorateNode> =>
    startInProcess(dir, {
      address,
      // The package `config` returns proxies, which cannot be sent to a thread.
      backup: { everyMs: ONE_BACKUP.everyMs, to: TO, s3: new Proxy(s3.options, {}) },
      log: ({ message }) => message.includes('in the backups') && warnings.push(message),
      ...more,
    });
  return { dir, address, start };
}

/** Creates the table, and waits until everything is archived. */
async function backedUp(node: QuorateNode): Promise<QuorateNode> {
  await node.database('app').execute('create table if not exists t (v)');
  const { applied } = await node.status();
  await eventually(
    'the archive',
    async () => ((await node.status()).backup?.archivedIndex ?? 0) >= applied || undefined,
  );
  return node;
}

async function write(node: QuorateNode, bytes = 10): Promise<void> {
  await node.database('app').execute('insert into t values (randomblob(?))', [bytes]);
}

async function restoredRows(): Promise<unknown> {
  const node = await startInProcess(mkdtempSync(join(root, 'restored-')), {
    electionTimeoutMs: 20_000,
  });
  await node.database('app').restore(TO, { s3: s3.options });
  return (await node.database('app').first('select count(*) as n from t'))?.n;
}

test('a backlog is uploaded although the destination fails at first', async () => {
  const node = await backedUp(await (await newHost()).start({ threads: true }));
  s3.fault = () => UNAVAILABLE;
  for (let i = 0; i < 20; i++) await write(node, IS_FULL_RUN ? 600_000 : 150_000);
  // The final upload begins by listing the folders.
  let attempts = 0;
  s3.fault = ({ query }) => {
    if (query.has('delimiter')) attempts++;
    return attempts < 3 ? UNAVAILABLE : undefined;
  };
  await node.close();
  expect([await restoredRows(), warnings]).toEqual([20, []]);
});

test('an outage brings a warning only if writes remain, and its remedy works', async () => {
  const { start } = await newHost();
  let node = await backedUp(await start());
  s3.fault = () => UNAVAILABLE;
  await node.close();
  await (await start()).close();
  expect(warnings).toEqual([]);
  node = await start();
  await write(node);
  await node.close();
  expect(warnings).toEqual([expect.stringMatching(/InternalError.*start the cluster again/)]);
  s3.fault = () => undefined;
  await backedUp(await start());
  expect(await restoredRows()).toBe(1);
});

test('a member leaves the archive to the others, unless they stop too', async () => {
  const hosts = [await newHost(), await newHost(), await newHost()];
  const peers = hosts.map(({ address }) => address);
  const nodes = await Promise.all(hosts.map(({ start }) => start({ peers })));
  await votersAmong(peers.join(), 3);
  await backedUp(nodes[0]);
  s3.fault = () => UNAVAILABLE;
  await write(nodes[0]);
  await nodes[0].close();
  await write(nodes[1]);
  s3.fault = () => undefined;
  await Promise.all(nodes.map((node) => node.close()));
  expect([await restoredRows(), warnings]).toEqual([2, []]);
});

const INSERT =
  "new (require('node:sqlite').DatabaseSync)(process.env.FILE).exec('insert into t values (1)');";
const STAY = "setInterval(() => {}, 1000); console.log('written');";

/** Starts a program under quorate/register, on a node whose backups are complete. */
async function registered(script: string, variables: NodeJS.ProcessEnv = {}): Promise<Program> {
  const { dir, address, start } = await newHost();
  await (await backedUp(await start())).close();
  const env = {
    ...s3.env,
    FILE: join(root, 'app'),
    QUORATE_DIR: dir,
    QUORATE_ADDRESS: address,
    QUORATE_PEERS: address,
    QUORATE_STANDBY: '0',
    QUORATE_BACKUP_EVERY: ONE_BACKUP.flag,
    QUORATE_BACKUP_TO: TO,
    ...variables,
  };
  return new Program([process.execPath, '--import', 'quorate/register', '-e', script], { env });
}

test('a process that exits under quorate/register archives its writes', async () => {
  const { code, stderr } = await (await registered(`${INSERT} process.exit(3)`)).finish();
  expect(code, stderr).toBe(3);
  expect(await restoredRows()).toBe(1);
});

test.each([
  ['has no handler', '', 1],
  [
    'raises it again if its handler is the only one, as signal-exit does',
    `process.on('SIGTERM', function handler() {
      if (process.listenerCount('SIGTERM') > 1) return;
      process.off('SIGTERM', handler);
      ${INSERT}
      process.kill(process.pid, 'SIGTERM');
    });`,
    2,
  ],
])('SIGTERM archives the writes of a program that %s', async (_, handler, rows) => {
  const program = await registered(`${INSERT} ${handler} ${STAY}`, { QUORATE_STANDBY: '1' });
  await program.says('written');
  expect(await program.stop()).toMatchObject({ signal: 'SIGTERM' });
  expect(await restoredRows()).toBe(rows);
});

test.each([
  ['SIGINT', {}],
  ['SIGTERM', { QUORATE_BACKUP_EVERY: undefined, QUORATE_BACKUP_TO: undefined }],
] as const)('%s ends synchronous code with the variables %o', async (signal, variables) => {
  const endless = `${INSERT} require('node:fs').writeSync(1, 'written'); for (;;);`;
  const program = await registered(endless, variables);
  await program.says('written');
  expect(await program.stop(signal)).toMatchObject({ signal });
});

test('SIGTERM ends a standby whose node makes backups', async () => {
  const hosts = [await newHost(), await newHost()];
  const both = hosts.map(({ dir, address }) => {
    const env = {
      ...s3.env,
      QUORATE_DIR: dir,
      QUORATE_ADDRESS: address,
      QUORATE_PEERS: hosts.map((host) => host.address).join(),
      QUORATE_STANDBY: '1',
      QUORATE_BACKUP_EVERY: ONE_BACKUP.flag,
      QUORATE_BACKUP_TO: TO,
    };
    return new Program([process.execPath, '--import', 'quorate/register', '-e', STAY], { env });
  });
  const waiting = await eventually('the active instance', async () =>
    both.some(({ stdout }) => stdout !== '') ? both.find(({ stdout }) => stdout === '') : undefined,
  );
  expect(await waiting.stop()).toMatchObject({ signal: 'SIGTERM', stdout: '' });
});
