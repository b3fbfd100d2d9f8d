import { once } from 'node:events';
import { chownSync, cpSync, readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { votersAmong } from '../../support/processes/members.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  type Program,
  quorate,
  quorateInProcess,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('recover');
const dir = (name: number | string): string => join(root, String(name));
const addresses: string[] = [];
const nodes: Program[] = [];
let rows = 0;

async function start(i: number): Promise<Program> {
  const options = ['--join', addresses.join(',')];
  const { program } = await startProgram(dir(i), options, addresses[i]);
  nodes[i] = program;
  return program;
}

async function insert(count: number, servers: readonly string[]): Promise<void> {
  const database = connect({ servers: [...servers], database: 'app' });
  await database.execute('create table if not exists t (id integer primary key)');
  for (let i = 0; i < count; i++) {
    await database.execute('insert into t default values');
    rows++;
  }
  await database.close();
}

async function count(address: string): Promise<number> {
  const database = connect({ servers: [address], database: 'app' });
  const row = await database.first('select count(*) as n from t');
  await database.close();
  return Number(row?.n);
}

/** Waits until the cluster has three voters, and `quorate status` finds that all of them work. */
async function threeVoters(): Promise<void> {
  await votersAmong(addresses[0], 3);
  await eventually('3 of 3 voters to be healthy', async () => {
    const { stdout } = await quorateInProcess(['status', '-s', addresses[0]]);
    expect(stdout).toContain('3 of 3 voters are healthy');
    return true;
  });
}

beforeAll(async () => {
  for (let i = 0; i < 3; i++) addresses.push(`127.0.0.1:${await freePort()}`);
  nodes[0] = (await startProgram(dir(0), [], addresses[0])).program;
  await Promise.all([start(1), start(2)]);
  await threeVoters();
  await insert(50, addresses);
});

afterAll(async () => {
  await stopAll();
});

test('a majority that is gone: recovered from what is left, and the lost members stay out (M20)', async () => {
  const refused = async (
    args: readonly string[],
    reason: string,
    run = quorateInProcess,
  ): Promise<void> => {
    const { code, stderr } = await run(['recover', ...args]);
    expect([code, stderr]).toEqual([1, expect.stringContaining(reason)]);
  };
  await refused([dir(2)], 'is in use by process', quorate);
  await nodes[2].stop();
  // The others live and go on.
  await refused([dir(2)], 'a process is listening at');
  await insert(20, addresses.slice(0, 2));
  await nodes[0].stop('SIGKILL');
  await nodes[1].stop('SIGKILL');
  await refused([dir(0), dir(1)], '2 of 3 voters have survived');
  // As if the directory were a copy, and the node ran on the original.
  const listener = createServer().listen(Number(addresses[2].split(':')[1]), '127.0.0.1');
  await once(listener, 'listening');
  await refused([dir(2)], 'the address of this node');
  listener.close();

  const { stdout } = await quorateInProcess(['inspect', dir(0)]);
  const end = /ends at (\d+:\d+) /.exec(stdout)?.[1] ?? '';
  await refused([dir(2), `n1=${end}`], 'n1 has the newest log: run quorate recover on that host');
  const report = await quorateInProcess(['inspect', dir(1), '--json']);
  writeFileSync(join(root, 'n2.json'), report.stdout);
  await refused([dir(2), join(root, 'n2.json')], 'n2.json has the newest log');

  const filter = (path: string): boolean => !path.endsWith('.live');
  for (const i of [0, 1]) cpSync(dir(i), dir(`kept-${i}`), { recursive: true, filter });
  const before = readdirSync(dir(0));
  const dry = await quorateInProcess(['recover', dir(0), '--dry-run']);
  expect(dry).toMatchObject({ code: 0, stderr: '' });
  expect(dry.stdout).toContain('Nothing was changed');
  expect(readdirSync(dir(0))).toEqual(before);
  const recovered = await quorate(['recover', dir(0)]);
  expect(recovered).toMatchObject({ code: 0, stderr: '' });
  expect((await quorateInProcess(['inspect', dir(0)])).code).toBe(0);
  await refused([dir(0)], '1 of 1 voters have survived');

  await start(0);
  expect(await count(addresses[0])).toBe(rows);
  await insert(5, [addresses[0]]);
  // With their old directories the others would have a majority.
  const old = [start(1), start(2)];
  await Promise.all(old);
  for (const i of [1, 2]) await nodes[i].says(`${addresses[0]} has continued without this node`);
  const alone = await quorateInProcess(['status', '-s', addresses[1], '--json']);
  expect(JSON.parse(alone.stdout)).toMatchObject({ ok: false });
  const write = connect({ servers: addresses.slice(1), database: 'app', timeoutMs: 3_000 });
  await expect(write.execute('insert into t default values')).rejects.toThrow();
  await write.close();

  // As they are told: with new directories they join.
  for (const i of [1, 2]) {
    await nodes[i].stop();
    const report = await quorateInProcess(['inspect', dir(i)]);
    expect(report.stdout).toContain('the cluster was recovered or restored without this node');
    renameSync(dir(i), dir(`${i}.old`));
    await startInProcess(dir(i), { address: addresses[i], join: addresses });
  }
  await threeVoters();
  await insert(5, addresses.slice(1));
  expect(await count(addresses[2])).toBe(rows);
});

test('two operators who recover at the same time are told that there are two clusters', async () => {
  await stopAll();
  // Root recovers for the user of the node.
  const owner = process.getuid?.() === 0 ? 65_534 : (process.getuid?.() ?? 0);
  chownSync(dir('kept-0'), owner, process.getgid?.() ?? 0);
  const results = await Promise.all(
    [0, 1].map((i) => quorate(['recover', dir(`kept-${i}`), '--offline'])),
  );
  expect(results.map(({ code }) => code)).toEqual([0, 0]);
  const files = readdirSync(dir('kept-0')).map((name) => join(dir('kept-0'), name));
  expect(new Set(files.map((file) => statSync(file).uid))).toEqual(new Set([owner]));
  await startInProcess(dir('kept-0'), { address: addresses[0], join: addresses });
  const second = startProgram(dir('kept-1'), ['--join', addresses.join(',')], addresses[1]);
  await expect(second).rejects.toThrow(`${addresses[0]} belongs to a different cluster`);
});
