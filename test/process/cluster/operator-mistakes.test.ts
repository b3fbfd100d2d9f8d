import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { connect, type QuorateNode, startNode } from '../../../dist/index.js';
import { listMembers } from '../../support/processes/members.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  Program,
  quorate,
  quorateInProcess,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';

/* What operators of several nodes do wrong, or too fast: the cluster goes on, or says what to do, and has all that it acknowledged. */

let root = '';

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quorate-mistakes-'));
});

afterEach(async () => {
  await stopAll();
  rmSync(root, { recursive: true, force: true });
});

/**
 * Starts a cluster one node after another, and waits until its leader has given the roles. The last
 * `processes` nodes are programs of their own, so that a test can kill them or read their output.
 */
async function startCluster(
  size: number,
  { processes = 0 } = {},
): Promise<{ readonly programs: Map<string, Program>; readonly all: string }> {
  const addresses: string[] = [];
  for (let i = 0; i < size; i++) addresses.push(`127.0.0.1:${await freePort()}`);
  const all = addresses.join(',');
  const programs = new Map<string, Program>();
  for (const [i, address] of addresses.entries()) {
    const peers = addresses.slice(0, i + 1);
    if (i < size - processes) {
      await startInProcess(directoryOf(address), { address, peers });
    } else {
      const extra = ['--peers', peers.join()];
      programs.set(address, (await startProgram(directoryOf(address), extra, address)).program);
    }
  }
  await eventually('the roles', async () => {
    const roles = (await listMembers(all)).map(({ role }) => role);
    const isDone = roles.length === size && !roles.includes('spare');
    return isDone && (size < 3 || roles.filter((role) => role === 'voter').length === 3)
      ? true
      : undefined;
  });
  return { programs, all };
}

function directoryOf(address: string): string {
  return join(root, address.replace(/.*:/, ''));
}

test('while a voter is down, a live voter cannot be removed, since no leader could be elected', async () => {
  const { programs, all } = await startCluster(3, { processes: 1 });
  const [dead = ''] = programs.keys();
  await programs.get(dead)?.stop('SIGKILL');
  await eventually('the leader to miss it', async () => {
    const { stdout } = await quorateInProcess(['cluster', 'describe', '-s', all, '--json']);
    return stdout.includes('"silent"') ? true : undefined;
  });
  const rows = await listMembers(all);
  const alive = rows.find(({ address, leader }) => !leader && address !== dead)?.address ?? '';
  for (const change of [
    ['remove', alive],
    ['assign', alive, 'spare'],
  ]) {
    const refused = await quorateInProcess(['cluster', ...change, '-s', all]);
    expect(refused).toMatchObject({ code: 1, stdout: '' });
    expect(refused.stderr).toMatch(/NO_MAJORITY: .*first remove those that are gone/);
  }
  for (const address of [dead, alive]) {
    expect(await quorateInProcess(['cluster', 'remove', address, '-s', all])).toMatchObject({
      code: 0,
    });
  }
  expect(await listMembers(all)).toHaveLength(1);
});

test('the only voter lost its disk and waits to join again: the stand-by says what to do, and that brings everything back', async () => {
  const { programs, all } = await startCluster(2, { processes: 2 });
  const rows = await listMembers(all);
  const [voter = '', standBy = ''] = rows
    .toSorted((a) => (a.leader ? -1 : 1))
    .map((row) => row.address);
  const database = connect({ servers: [voter], database: 'app' });
  await database.execute('CREATE TABLE kept AS SELECT 4711 AS x');
  await database.close();
  await eventually('the table on the stand-by', async () => {
    const { stdout } = await quorateInProcess(['status', '-s', standBy, '--json']);
    return JSON.parse(stdout).members.every((row: { databases: number }) => row.databases === 1)
      ? true
      : undefined;
  });

  await programs.get(voter)?.stop('SIGKILL');
  rmSync(directoryOf(voter), { recursive: true });
  const usual = ['--dir', directoryOf(voter), '--address', voter, '--peers', all];
  const wiped = Program.quorate(['start', ...usual]);
  await programs.get(standBy)?.says(`${voter} is missing: node`);
  expect(programs.get(standBy)?.stderr).toContain('quorate recover');
  const status = await quorateInProcess(['status', '-s', all]);
  expect(status.code).toBe(1);
  expect(status.stdout).toMatch(/NO MAJORITY: 0 of 1 voters are reachable.*quorate recover/);

  await Promise.all([wiped.stop(), programs.get(standBy)?.stop()]);
  expect(await quorateInProcess(['recover', directoryOf(standBy)])).toMatchObject({ code: 0 });
  for (const address of [standBy, voter]) {
    await startInProcess(directoryOf(address), { address, join: all.split(',') });
  }
  const read = await quorateInProcess(['shell', '-s', voter, 'app', 'SELECT x FROM kept']);
  expect(read.stdout).toContain('4711');
  expect(await listMembers(all)).toHaveLength(2);
});

test('a clone of a host does not vote beside the original, also when its address was corrected in the directory', async () => {
  const { all } = await startCluster(3);
  const [original = ''] = all.split(',');
  const address = `127.0.0.1:${await freePort()}`;
  const directory = directoryOf(address);
  const filter = (path: string): boolean => !path.includes('lock');
  await vi.waitFor(() => {
    // The node that runs there may rename a file meanwhile.
    rmSync(directory, { recursive: true, force: true });
    cpSync(directoryOf(original), directory, { recursive: true, filter });
  }, 20_000);
  const info = join(directory, 'info.yaml');
  writeFileSync(info, readFileSync(info, 'utf8').replace(original, address));
  const start = ['start', '--dir', directory, '--address', address, '--join', all];
  const refused = await quorate(start);
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toContain(`which is running at ${original}`);
  rmSync(directory, { recursive: true });
  await startInProcess(directory, { address, join: all.split(',') });
  expect(await listMembers(all)).toHaveLength(4);
});

test('the seventh copy of an application is ready, and reads what it has written', async () => {
  const nodes: QuorateNode[] = [];
  for (let i = 0; i < 7; i++) {
    const place = { dir: join(root, String(i)), address: `127.0.0.1:${await freePort()}` };
    const first = nodes[0]?.address;
    nodes.push(
      await startNode({ ...place, threads: false, join: first === undefined ? [] : [first] }),
    );
  }
  await Promise.all(nodes.map((node) => node.ready()));
  const roles = await Promise.all(nodes.map(async (node) => (await node.status()).memberRole));
  const spare = nodes[roles.indexOf('spare')];
  const session = spare?.database('app').session();
  await session?.execute('CREATE TABLE t AS SELECT 4711 AS x');
  expect(await session?.query('SELECT x FROM t')).toEqual([{ x: 4711 }]);
  await Promise.all(nodes.map((node) => node.close()));
});
