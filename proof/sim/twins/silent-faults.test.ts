import { expect, test } from 'vitest';
import { type Connection, SeededRandom } from '../../../src/common/base/index.ts';
import { turn } from '../platform.ts';
import { routesOf } from './bottlenecks.ts';
import { SimulatedDisk } from './disk.ts';
import { CALM_NETWORK, SimulatedNetwork } from './network.ts';
import { Scheduler } from './scheduler.ts';

test.each([
  ['all', []],
  ['syncs', ['list']],
  ['next-sync', ['second sync', 'list']],
] as const)('a disk that hangs (%s) ends its calls only afterwards', async (scope, unaffected) => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const mounted = disk.mount();
  const end = disk.hang(scope);
  expect(disk.hasHungCall).toBe(false);
  const ended = new Set<string>();
  const calls = [
    mounted.syncDirectory().then(() => ended.add('first sync')),
    mounted.syncDirectory().then(() => ended.add('second sync')),
    mounted.list().then(() => ended.add('list')),
  ];
  await turn();
  expect(ended).toEqual(new Set(unaffected));
  expect(disk.hasHungCall).toBe(true);
  end();
  await Promise.all(calls);
  expect(disk.hasHungCall).toBe(false);
});

/** Connects host a to host b. Each end records the bytes that it gets, and the end of the connection. */
async function connected() {
  const scheduler = new Scheduler();
  const network = new SimulatedNetwork(scheduler, new SeededRandom(1), CALM_NETWORK);
  const advance = (ms: number): void => {
    const until = scheduler.now() + ms;
    while (scheduler.step(until));
  };
  const record = (connection: Connection) => {
    const got: (number | 'closed')[] = [];
    connection.start({ data: (bytes) => got.push(...bytes), close: () => got.push('closed') });
    return { connection, got };
  };
  const accepted: Connection[] = [];
  await network.at('b').listen('b', (connection) => accepted.push(connection));
  const dialled = network.at('a').dial('b', 100);
  advance(1);
  return { network, advance, a: record(await dialled), b: record(accepted[0]) };
}

test('a black hole in one direction delays bytes and the end, and keeps their order', async () => {
  const { network, advance, a, b } = await connected();
  const end = network.blackhole((from) => from === 'a');
  a.connection.write(Uint8Array.of(1));
  a.connection.write(Uint8Array.of(2));
  a.connection.end();
  b.connection.write(Uint8Array.of(3));
  advance(60_000);
  expect([a.got, b.got]).toEqual([[3], []]);
  end();
  advance(1);
  expect(b.got).toEqual([1, 2, 'closed']);
});

test('a host that has vanished resets and refuses nothing until it is back', async () => {
  const { network, advance, a } = await connected();
  const reappear = network.blackhole(routesOf('b'));
  network.kill('b', false);
  a.connection.write(Uint8Array.of(1));
  const dialled = network.at('a').dial('b', 100);
  advance(60_000);
  await expect(dialled).rejects.toMatchObject({ code: 'ETIMEDOUT' });
  expect(a.got).toEqual([]);
  reappear();
  expect(a.got).toEqual(['closed']);
});

test('a narrow link delivers a large write little by little', async () => {
  const { network, advance, a, b } = await connected();
  network.narrow(routesOf('b'), 8);
  a.connection.write(new Uint8Array(16_384));
  advance(1024);
  expect(b.got.length).toBe(8192);
  advance(1024);
  expect(b.got.length).toBe(16_384);
});
