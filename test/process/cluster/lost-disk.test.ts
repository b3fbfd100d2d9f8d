import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { QuorateNode } from '../../../dist/index.js';
import { listMembers, votersAmong } from '../../support/processes/members.ts';
import { eventually } from '../../support/processes/processes.ts';
import {
  type Program,
  quorate,
  quorateInProcess,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Members that come back without what they had acknowledged. */

const root = directoryForFile('lost');

interface Started {
  readonly directory: string;
  readonly address: string;
  program: Program;
}

let first: QuorateNode;
/** The member that loses its disk. */
let node: Started;
let third: QuorateNode;

async function startNode(name: string, extra: readonly string[]): Promise<Started> {
  const directory = join(root, name);
  const { program, address } = await startProgram(directory, extra);
  return { directory, address, program };
}

async function restart(node: Started, extra: readonly string[]): Promise<void> {
  const { program } = await startProgram(node.directory, extra, node.address);
  node.program = program;
}

/** Removes everything that is not named. */
function empty(node: Started, keep: (name: string) => boolean): void {
  for (const name of readdirSync(node.directory)) {
    if (!keep(name)) rmSync(join(node.directory, name));
  }
}

async function describeNode(node: Started): Promise<{ quarantined: boolean; role: string }> {
  const { stdout } = await quorateInProcess([
    'cluster',
    'describe',
    node.address,
    '-s',
    node.address,
    '--json',
  ]);
  const [{ state }] = JSON.parse(stdout);
  return state;
}

beforeAll(async () => {
  first = await startInProcess(join(root, '1'));
  node = await startNode('2', ['--join', first.address]);
  third = await startInProcess(join(root, '3'), { join: [first.address] });
  await votersAmong(first.address, 3);
});

afterAll(async () => {
  await stopAll();
});

describe('a member that lost its disk', () => {
  test('wiped and started with --join, it comes back under a new id; the old one is removed (M15)', async () => {
    const before = (await listMembers(first.address)).find(
      ({ address }) => address === node.address,
    );
    await node.program.stop('SIGKILL');
    empty(node, () => false);
    await restart(node, ['--join', first.address]);
    const rows = await eventually('the new member', async () => {
      const now = await votersAmong(first.address, 3);
      return now.some(({ id }) => id === before?.id) ? undefined : now;
    });
    expect(rows.map(({ address }) => address).sort()).toEqual(
      [first, node, third].map(({ address }) => address).sort(),
    );
  });

  test('with its identity only, it neither votes nor founds a cluster, whatever is asked (M15)', async () => {
    await node.program.stop('SIGKILL');
    empty(node, (name) => name === 'info.yaml' || name === 'cluster.yaml');
    const before = await listMembers(first.address);
    const own = before.find(({ address }) => address === node.address)?.id ?? '';
    for (const extra of [[], ['--id', own, '--roles', 'manual']]) {
      await restart(node, extra);
      await node.program.says('this node is quarantined');
      // Longer than an election timeout: it would have stood for election by now.
      await new Promise((resolve) => setTimeout(resolve, 2_000));
      expect(await describeNode(node)).toMatchObject({ quarantined: true, role: 'follower' });
      await node.program.stop();
    }
    expect(await listMembers(first.address)).toEqual(before);
  });

  test('with its identity and --join it comes back under a new id', async () => {
    const before = (await listMembers(first.address)).find(
      ({ address }) => address === node.address,
    );
    await restart(node, ['--join', first.address]);
    const rows = await eventually('the new member', async () => {
      const now = await votersAmong(first.address, 3);
      return now.some(({ id }) => id === before?.id) ? undefined : now;
    });
    expect(rows).toHaveLength(3);
    expect(await describeNode(node)).toMatchObject({ quarantined: false });
  });

  test('wiped and started under its old id it does not join', async () => {
    const before = await listMembers(first.address);
    const own = before.find(({ address }) => address === node.address)?.id ?? '';
    await node.program.stop('SIGKILL');
    empty(node, () => false);
    const start = ['start', '--dir', node.directory, '--address', node.address];
    const refused = await quorate([...start, '--join', first.address, '--id', own]);
    expect(refused).toMatchObject({ code: 1, stdout: '' });
    expect(refused.stderr).toContain('quorate: ID_IN_USE: not joining');
    expect((await listMembers(first.address)).map(({ id }) => id)).toEqual(
      before.map(({ id }) => id),
    );
    empty(node, () => false);
    await restart(node, ['--join', first.address]);
    await votersAmong(first.address, 3);
  });

  test('a spare has no log, and restarts as the same spare', async () => {
    const spare = await startNode('4', ['--id', '44', '--roles', 'manual']);
    const add = ['cluster', 'add', '44', spare.address, '-s', first.address];
    expect((await quorate(add)).code).toBe(0);
    await spare.program.stop('SIGKILL');
    await restart(spare, ['--id', '44', '--roles', 'manual']);
    expect(await describeNode(spare)).toMatchObject({ quarantined: false });
    await spare.program.stop();
  });
});
