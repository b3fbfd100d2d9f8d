import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { listMembers } from '../../support/processes/members.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  Program,
  quorate,
  quorateInProcess,
  quorateTogether,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* After a restore, and where a single node gets another address: the usual commands lead to one cluster, with all data. */

const root = directoryForFile('one');
const backup = join(root, 'app.sqlite');
let made = 0;

async function threeAddresses(): Promise<readonly [string, string, string]> {
  const [first, second, third] = [await freePort(), await freePort(), await freePort()];
  return [`127.0.0.1:${first}`, `127.0.0.1:${second}`, `127.0.0.1:${third}`];
}

function newDirectory(): string {
  return join(root, String(++made));
}

/** Starts a node as a compose file does: all with the same list. */
function start(dir: string, address: string, all: readonly string[]): Program {
  const place = ['--dir', dir, '--address', address];
  return Program.quorate(['start', ...place, '--join', all.join()]);
}

/** Starts all nodes of a list, at the same moment and with that list as their peers. */
async function bootstrapTogether(dirs: readonly string[], all: readonly string[]): Promise<void> {
  const options = ['--peers', all.join()];
  await quorateTogether(
    all.map((address, i) => ['start', '--dir', dirs[i], '--address', address, ...options]),
  );
}

async function restored(address: string): Promise<string> {
  const dir = newDirectory();
  const restore = ['restore', '--dir', dir, '--address', address, `app=${backup}`];
  expect(await quorateInProcess(restore)).toMatchObject({ code: 0 });
  return dir;
}

async function valueAt(address: string): Promise<string> {
  const shell = await quorateInProcess(['shell', '-s', address, 'app', 'SELECT x FROM kept']);
  return shell.stdout + shell.stderr;
}

function threeMembers(address: string): Promise<true> {
  return eventually('three members', async () => {
    return (await listMembers(address)).length === 3 ? true : undefined;
  });
}

beforeAll(async () => {
  const node = await startInProcess(newDirectory());
  const app = ['-s', node.address, 'app'];
  const sql = 'CREATE TABLE kept (x); INSERT INTO kept VALUES (4711);';
  expect(await quorateInProcess(['shell', ...app, sql])).toMatchObject({ code: 0 });
  expect(await quorateInProcess(['backup', ...app, backup])).toMatchObject({ code: 0 });
  await node.close();
});

afterEach(stopAll);

afterAll(async () => {
  await stopAll();
});

describe('a restored node and two empty ones, all started with the same list', () => {
  test.each([
    ['the restored one first', [0, 1, 2]],
    ['the restored one last', [1, 2, 0]],
  ])('%s', async (_name, order) => {
    const all = await threeAddresses();
    const dirs = [await restored(all[0]), newDirectory(), newDirectory()];
    for (const i of order) {
      const program = start(dirs[i] ?? '', all[i] ?? '', all);
      await program.says(
        i === 0 ? 'serves' : order[0] === 0 ? 'serves' : 'cannot join the cluster yet',
      );
    }
    await threeMembers(all[0]);
    expect(await valueAt(all[2])).toContain('4711');
  });

  test('together, all with --peers', async () => {
    const all = await threeAddresses();
    const dirs = [newDirectory(), await restored(all[1]), newDirectory()];
    await bootstrapTogether(dirs, all);
    await threeMembers(all[1]);
    expect(await valueAt(all[0])).toContain('4711');
  });

  test('a restored node is refused where another cluster already runs, and keeps its data', async () => {
    const all = await threeAddresses();
    const { program: other } = await startProgram(newDirectory(), [], all[1]);
    const dir = await restored(all[0]);
    const before = readdirSync(dir);
    const refused = await start(dir, all[0], all).finish();
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain(
      `${all[1]} belongs to a different cluster. Nothing was changed`,
    );
    expect(readdirSync(dir)).toEqual(before);
    // A busy node is asked again.
    other.signal('SIGSTOP');
    const patient = start(dir, all[0], all).finish();
    setTimeout(() => other.signal('SIGCONT'), 2_000);
    expect((await patient).stderr).toContain(`${all[1]} belongs to a different cluster`);
    await startInProcess(dir, { address: all[0] });
    expect(await valueAt(all[0])).toContain('4711');
  });
});

test('empty nodes that start at the same moment form a single cluster', async () => {
  const all = await threeAddresses();
  await bootstrapTogether(all.map(newDirectory), all);
  await threeMembers(all[0]);
});

test('a single node goes on under a new address, and its stand-by and clients learn that', async () => {
  const [old, second, moved] = await threeAddresses();
  const dir = await restored(old);
  const first = await startProgram(dir, [], old);
  await startInProcess(newDirectory(), { address: second, join: [old] });
  await eventually('a stand-by', async () => {
    const rows = await listMembers(old);
    return rows.some(({ role }) => role === 'stand-by') ? true : undefined;
  });
  await first.program.stop('SIGKILL');
  const refused = await quorate(['start', '--dir', dir, '--address', moved]);
  expect(refused).toMatchObject({ code: 1 });
  expect(refused.stderr).toMatch(/only voter of its cluster, so keep the directory.*--moved/);
  await startProgram(dir, ['--moved'], moved);
  await eventually('the new address', async () => {
    const rows = await listMembers(second);
    return rows.some(({ address }) => address === moved) ? true : undefined;
  });
  expect(await valueAt(second)).toContain('4711');
  await stopAll();
  // The option may stay; it is not needed again.
  await startProgram(dir, [], moved);
  expect(await valueAt(moved)).toContain('4711');
});

test('a single node goes on under a new address when another cluster has got its old one, with the same id', async () => {
  const [old, moved] = await threeAddresses();
  const dir = newDirectory();
  const first = await startInProcess(dir, { id: 1n, address: old });
  await first.database('app').execute('CREATE TABLE kept AS SELECT 4712 AS x');
  await first.close();
  await startInProcess(newDirectory(), { id: 1n, address: old });
  await startProgram(dir, ['--moved'], moved);
  expect(await valueAt(moved)).toContain('4712');
});
