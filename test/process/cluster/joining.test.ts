import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { caughtUp, listMembers, votersAmong } from '../../support/processes/members.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  Program,
  quorate,
  quorateInProcess,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* What a slip of the pen in the options of a joining node may do to the cluster: nothing. */

const root = directoryForFile('joining');

afterAll(async () => {
  await stopAll();
});

describe('a cluster of three', () => {
  let first = '';
  let second = '';
  const programs: Program[] = [];

  beforeAll(async () => {
    const start = async (name: string, extra: readonly string[] = []) => {
      const { program, address } = await startProgram(join(root, name), extra);
      programs.push(program);
      return address;
    };
    first = await start('1');
    second = await start('2', ['--join', first]);
    await start('3', ['--join', first]);
    await votersAmong(first, 3);
  });

  afterAll(stopAll);

  test('a new node with the address of a live member is refused, and the member stays', async () => {
    const before = await listMembers(first);
    const directory = join(root, '4');
    const bind = `127.0.0.1:${await freePort()}`;
    const start = ['start', '--dir', directory, '--join', first, '--bind', bind];
    const newcomer = await quorate([...start, '--address', second]);
    expect(newcomer).toMatchObject({ code: 1, stdout: '' });
    expect(newcomer.stderr).toContain(`quorate: DUPLICATE_ADDRESS: not joining: ${second}`);
    expect(await listMembers(first)).toEqual(before);
    // The slip is mended by the right address alone: nobody has learned the wrong one.
    await startProgram(directory, ['--join', first], bind);
    expect((await listMembers(first)).map(({ address }) => address)).toContain(bind);
  });

  test('a member that starts before the others serves at once, and says whom it waits for', async () => {
    await caughtUp(second);
    await Promise.all(programs.map((program) => program.stop('SIGKILL')));
    const { program } = await startProgram(join(root, '2'), ['--join', first], second);
    await program.says('there is no leader');
    expect(program.stderr).toMatch(/1 of 3 voters are reachable, but a majority is 2/);
    expect(program.stderr).toContain(`${first} does not answer (ECONNREFUSED)`);
    await startInProcess(join(root, '1'), { address: first });
    const shell = await quorateInProcess(['shell', '-s', second, 'app', 'CREATE TABLE t(x)']);
    expect(shell).toMatchObject({ code: 0 });
  });
});

test('a member that was removed while it was down is told so when it comes back', async () => {
  onTestFinished(stopAll);
  const first = await startInProcess(join(root, 'remaining'));
  const directory = join(root, 'removed');
  const { program, address } = await startProgram(directory, ['--join', first.address]);
  const removed = await eventually('a stand-by', async () => {
    const rows = await listMembers(first.address);
    return rows.find((row) => row.address === address && row.role === 'stand-by');
  });
  await caughtUp(address);
  await program.stop('SIGKILL');
  const removal = await quorateInProcess(['cluster', 'remove', removed.id, '-s', first.address]);
  expect(removal).toMatchObject({ code: 0 });
  const again = Program.quorate(['start', '--dir', directory, '--address', address]);
  await again.says('it was removed from its cluster');
  expect(again.stderr).toContain(`a new, empty data directory, with --join ${first.address}`);
  await again.stop();
});

test('a node that has founded a cluster of its own does not pretend to join another', async () => {
  onTestFinished(stopAll);
  const first = await startInProcess(join(root, 'first'));
  const directory = join(root, 'founder');
  const founder = await startInProcess(directory);
  const { address } = founder;
  await founder.close();
  const start = ['start', '--dir', directory, '--address', address];
  const refused = await quorate([...start, '--join', first.address]);
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toContain('ALREADY_BOOTSTRAPPED');
  expect(refused.stderr).toContain(first.address);
  expect((await (await startProgram(directory, [], address)).program.stop()).code).toBe(0);
});

test('a member starts with the options it has always had, also when all others are gone', async () => {
  const first = await startProgram(join(root, 'left'), ['--roles', 'manual']);
  const directory = join(root, 'stays');
  const extra = ['--join', first.address, '--roles', 'manual'];
  const { program, address } = await startProgram(directory, extra);
  const [founder] = await eventually('two members', async () => {
    const rows = await listMembers(first.address);
    return rows.length === 2 ? rows : undefined;
  });
  const change = (...args: string[]) => quorateInProcess(['cluster', ...args, '-s', first.address]);
  expect(await change('assign', address, 'voter')).toMatchObject({ code: 0 });
  expect(await change('remove', founder?.id ?? '')).toMatchObject({ code: 0 });
  await first.program.stop('SIGKILL');
  await eventually('one member', async () => {
    const rows = await listMembers(address);
    return rows.length === 1 ? true : undefined;
  });
  await program.stop();
  expect((await (await startProgram(directory, extra, address)).program.stop()).code).toBe(0);
});

test('a client that knows only a stand-by finds the leader', async () => {
  onTestFinished(stopAll);
  const first = await startInProcess(join(root, 'leader'));
  const second = await startInProcess(join(root, 'stand-by'), { join: [first.address] });
  await eventually('a stand-by', async () => {
    const rows = await listMembers(first.address);
    return rows.some(({ role }) => role === 'stand-by') ? true : undefined;
  });
  const shell = await quorate(['shell', '-s', second.address, 'app', 'CREATE TABLE t(x)']);
  expect(shell).toMatchObject({ code: 0 });
});

describe('three nodes with the same list, as in a compose file', () => {
  const nodes: { readonly start: readonly string[]; program: Program }[] = [];
  let list = '';

  const againWithPeers = async (i: number): Promise<Program> => {
    const node = nodes[i];
    if (node === undefined) throw new Error(`no node ${i}`);
    await node.program.stop();
    node.program = Program.quorate([...node.start, '--peers', list]);
    return node.program;
  };

  beforeAll(async () => {
    const addresses = [];
    for (let i = 0; i < 3; i++) addresses.push(`127.0.0.1:${await freePort()}`);
    list = addresses.join(',');
    for (const [i, address] of addresses.entries()) {
      const dir = join(root, `compose-${i}`);
      const start = ['start', '--dir', dir, '--address', address];
      nodes.push({ start, program: Program.quorate([...start, '--join', list]) });
    }
  });

  test('with --join, the nodes say that they need --peers, and with that they create a cluster', async () => {
    await Promise.all(nodes.map(({ program }) => program.says('start every node with --peers')));
    await Promise.all(nodes.map((_, i) => againWithPeers(i)));
    await Promise.all(nodes.map(({ program }) => program.says('serves')));
    const rows = await listMembers(list);
    expect(rows.map(({ address }) => address).sort()).toEqual(list.split(',').sort());
  });

  test('the first node joins the living cluster when its disk was wiped', async () => {
    await votersAmong(list, 3);
    const shell = await quorateInProcess(['shell', '-s', list, 'app', 'CREATE TABLE kept(x)']);
    expect(shell).toMatchObject({ code: 0 });
    await nodes[0]?.program.stop('SIGKILL');
    rmSync(join(root, 'compose-0'), { recursive: true });
    const founder = await againWithPeers(0);
    await founder.says('serves');
    expect(founder.stderr).not.toContain('bootstrapping a new cluster');
    expect(await listMembers(list)).toHaveLength(3);
    const first = list.split(',')[0] ?? '';
    const read = await quorateInProcess(['shell', '-s', first, 'app', 'SELECT count(*) FROM kept']);
    expect(read).toMatchObject({ code: 0 });
  });
});
