import { mkdtempSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, test } from 'vitest';
import {
  type NodeOptions,
  type QuorateNode,
  restoreCluster,
  startNode,
} from '../../../src/app/index.ts';
import { freePort } from '../../support/processes/processes.ts';
import { quorateInProcess } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Nodes with the same peer list, of which one or several start on a restored directory. */

const root = directoryForFile('restored-peers');
const backup = join(root, 'app.sqlite');
const PATIENT = { timeout: 60_000, interval: 250 };
const nodes: QuorateNode[] = [];

interface Host {
  readonly dir: string;
  readonly address: string;
  readonly peers: readonly string[];
}

async function threeHosts(): Promise<readonly Host[]> {
  const peers: string[] = [];
  for (let i = 0; i < 3; i++) peers.push(`127.0.0.1:${await freePort()}`);
  return peers.map((address) => ({ dir: mkdtempSync(join(root, 'data-')), address, peers }));
}

async function start(options: NodeOptions): Promise<QuorateNode> {
  const log = (): undefined => undefined;
  const node = await startNode({ threads: false, electionTimeoutMs: 2_000, log, ...options });
  nodes.push(node);
  return node;
}

const restore = ({ dir, address }: Host) =>
  restoreCluster({ dir, address, databases: { app: backup } });
const statusOf = (servers: readonly string[]) => async () =>
  (await quorateInProcess(['status', '-s', servers.join()])).stdout;
const notes = (node: QuorateNode) => node.database('app').query('SELECT text FROM note');

beforeAll(async () => {
  await using node = await startNode({ temporary: true });
  await node.database('app').execute("CREATE TABLE note AS SELECT 'saved' AS text");
  expect(await quorateInProcess(['backup', '-s', node.address, 'app', backup])).toMatchObject({
    code: 0,
  });
});
afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.close({ handover: false })));
});

test('a restored node waits for all its peers, and then gives them its data', async () => {
  const [first, second, last] = await threeHosts();
  await restore(last);
  const restored = await start(last);
  await start(first);
  const waiting = `is waiting for its peers: no answer from ${second.address}`;
  await expect.poll(statusOf([last.address]), PATIENT).toContain(waiting);
  expect((await restored.status()).role).toBe('follower');
  const late = await start(second);
  await expect.poll(statusOf(last.peers), PATIENT).toMatch(/^OK: .*3 of 3 voters/);
  expect(await notes(late)).toEqual([{ text: 'saved' }]);
});

test('after a restore on every host no node leads, until all but one have given up their data', async () => {
  const hosts = await threeHosts();
  await Promise.all(hosts.map(restore));
  // A node refuses to start if another one already answers, so the first always runs, and the others may.
  const starts = await Promise.allSettled(hosts.map(start));
  const kept = starts.findIndex(({ status }) => status === 'fulfilled');
  const held = async () => (await nodes[0].status()).bootstrap?.held;
  await expect.poll(held, PATIENT).toMatch(/accepts (no )?writes/);
  for (const node of nodes) expect((await node.status()).term).toBe(1);
  for (const host of hosts.filter((_, i) => i !== kept)) {
    await nodes.find(({ address }) => address === host.address)?.close();
    renameSync(host.dir, `${host.dir}.old`);
    await start(host);
  }
  await expect.poll(statusOf(hosts[0].peers), PATIENT).toMatch(/^OK: .*3 of 3 voters/);
  expect(await notes(nodes[nodes.length - 1])).toEqual([{ text: 'saved' }]);
});

test('a restored node that has served alone does not wait, and its status shows a later split first', async () => {
  const [one, other] = await threeHosts();
  await Promise.all([one, other].map(restore));
  const alone = await start({ ...one, peers: undefined });
  await alone.ready();
  await alone.close();
  expect(await notes(await start(one))).toEqual([{ text: 'saved' }]);
  await start({ ...other, peers: undefined });
  const status = statusOf([one.address]);
  await expect.poll(status, PATIENT).toMatch(/^NOT OK: SPLIT BRAIN: 2 separate clusters/);
  expect(await status()).not.toContain('to add it');
});
