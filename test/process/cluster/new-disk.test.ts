import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type QuorateNode, startNode } from '../../../dist/index.js';
import { freeAddresses } from '../../support/launch/free-port.js';
import { forwardPort } from '../../support/processes/forwarded-port.ts';
import { caughtUp, votersAmong } from '../../support/processes/members.ts';
import {
  answerOf,
  quorate,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* The first node of a cluster that has grown knows no other member from its settings. It must not take its own place twice. */

const root = directoryForFile('new-disk');
let made = 0;

function newDirectory(): string {
  return join(root, String(++made));
}

beforeEach(() => {
  // The nodes of tests do not listen before they create a cluster.
  vi.stubEnv('NODE_ENV', 'production');
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await stopAll();
});

/** Returns three voters with one row. The first was started alone, and the others have joined it. */
async function grownCluster(): Promise<{ all: string[]; dirs: string[]; nodes: QuorateNode[] }> {
  const all = await freeAddresses(3);
  const dirs = all.map(newDirectory);
  const nodes: QuorateNode[] = [];
  for (const [i, address] of all.entries())
    nodes.push(await startInProcess(dirs[i], { address, ...(i > 0 && { join: [all[0]] }) }));
  await votersAmong(all[0], 3);
  await nodes[0].database('app').execute("CREATE TABLE note AS SELECT 'old' AS text");
  await caughtUp(all[0]);
  return { all, dirs, nodes };
}

async function notesOf(node: QuorateNode): Promise<unknown[]> {
  return (await node.database('app').query('SELECT text FROM note')).map(({ text }) => text);
}

test('the first node with a new disk refuses to create a cluster, and joins with all peers', async () => {
  const { all, dirs, nodes } = await grownCluster();
  await nodes[0].close();
  rmSync(dirs[0], { recursive: true });
  const place = ['start', '--dir', dirs[0], '--address', all[0]];
  for (const flags of [[], ['--peers', all[0]], ['--roles', 'manual', '--id', '1']]) {
    const refused = await quorate([...place, ...flags]);
    expect(refused).toMatchObject({ code: 1, stdout: '' });
    expect(refused.stderr).toMatch(/ALREADY_BOOTSTRAPPED: not creating a second cluster.*--peers/);
    expect(readdirSync(dirs[0])).not.toContain('info.yaml');
  }
  expect(await notesOf(await startInProcess(dirs[0], { address: all[0], peers: all }))).toEqual([
    'old',
  ]);
});

test('status warns of the first node until it has all peers', async () => {
  const { all, dirs, nodes } = await grownCluster();
  const status = async (): Promise<string> => (await answerOf(['status', '-s', all.join()])).said;
  const warnings = (await status()).match(/\S+(?= was started without the addresses)/g);
  expect(warnings).toEqual([all[0]]);
  expect(await status()).toContain(`--peers ${all.toSorted().join()}`);
  await nodes[0].close();
  await startInProcess(dirs[0], { address: all[0], peers: all });
  await expect.poll(status).toMatch(/^OK/);
  expect(await status()).not.toContain('was started without');
});

test('a second cluster stops when a member calls, and keeps its data until that member is removed', async () => {
  const { all, dirs, nodes } = await grownCluster();
  await stopAll();
  const dir = newDirectory();
  const { program } = await startProgram(dir, [], all[0]);
  const create = "CREATE TABLE note AS SELECT 'new' AS text";
  expect(await answerOf(['shell', '-s', all[0], 'app', create])).toMatchObject({ code: 0 });
  const restart = (i: number) => startInProcess(dirs[i], { address: all[i], join: all });
  [nodes[1], nodes[2]] = await Promise.all([restart(1), restart(2)]);
  const stopped = await program.finish();
  expect(stopped.code).toBe(1);
  expect(stopped.stderr).toContain('holds a cluster of its own');
  const error = await startInProcess(dir, { address: all[0] }).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'ALREADY_BOOTSTRAPPED' });

  const [, command = ''] = /quorate (cluster remove \S+ -s [\d.:]+\d)/.exec(error.message) ?? [];
  expect(await answerOf(command.split(' '))).toMatchObject({ code: 0 });
  const claimant = nodes.find(({ address }) => command.endsWith(address));
  await expect.poll(async () => (await claimant?.status())?.members).toHaveLength(2);
  expect(await notesOf(await startInProcess(dir, { address: all[0] }))).toEqual(['new']);
  expect(await notesOf(nodes[1])).toEqual(['old']);
});

test('a node that was stopped stays so while the other cluster is silent, unless its mark is deleted', async () => {
  const [address, other] = await freeAddresses(2);
  const [dir, standBy] = [newDirectory(), newDirectory()];
  await startInProcess(dir, { address });
  await startInProcess(standBy, { address: other, join: [address] });
  await stopAll();
  renameSync(dir, newDirectory());
  const second = await startInProcess(dir, { address });
  const stopped = new Promise((resolve) => second.on('stopped', resolve));
  await using caller = await startNode({ dir: standBy, address: other, log: () => undefined });
  await stopped;
  await Promise.all([caller.close(), second.close()]);
  await expect(startInProcess(dir, { address })).rejects.toThrow('delete the file quorate-alone');
  rmSync(join(dir, 'quorate-alone'));
  await startInProcess(dir, { address });
  expect(existsSync(join(dir, 'quorate-alone'))).toBe(false);
});

test('a single node starts anew while a replica of its former data runs', async () => {
  const dir = newDirectory();
  const node = await startInProcess(dir);
  const { address } = node;
  await using replica = await startNode({ replica: true, join: [address], log: () => undefined });
  await replica.ready({ local: true });
  await node.close();
  rmSync(dir, { recursive: true });
  await (await startInProcess(dir, { address })).database('app').execute('CREATE TABLE t (x)');
});

test('ready({ local: true }) on a member with an empty disk waits for its data, however long that takes', async () => {
  const first = await startInProcess(newDirectory());
  await first.database('app').execute("CREATE TABLE note AS SELECT 'old' AS text");
  // The leader cannot send the data until the member's address leads to its port.
  const [address, bind] = await freeAddresses(2);
  const place = { dir: newDirectory(), address, bind, join: [first.address] };
  await using node = await startNode({ ...place, log: () => undefined });
  const read = node
    .ready({ local: true })
    .then(() => node.database('app').local?.all('SELECT text FROM note'));
  // This gives up waiting for the promotion.
  await Promise.race([node.ready(), read]);
  await expect(node.ready({ local: true, timeoutMs: 100 })).rejects.toMatchObject({
    code: 'TIMEOUT',
    message: expect.stringContaining('the member does not have the data'),
  });
  await forwardPort(bind, Number(address.split(':')[1]));
  expect(await read).toEqual([{ text: 'old' }]);
});

test("start: 'bootstrap' is refused, since a node that has lost its disk would create a second cluster", async () => {
  const options = JSON.parse('{ "start": "bootstrap" }');
  await expect(startInProcess(newDirectory(), options)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringMatching(/start.*auto.*wait/),
  });
});
