// READY: what /readyz says about a voter behind a slow link.
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Readiness, whyNotReady } from '../../src/common/base/index.ts';
import { nodeReadiness } from '../../src/health/index.ts';
import { Cluster } from '../../test/support/node/cluster.ts';
import { routesOf } from './twins/bottlenecks.ts';

const SLOW = 3n;
const BYTES_PER_MS = 60;
const POLL_MS = 50;

let cluster: Cluster;
beforeEach(async () => {
  cluster = new Cluster();
  cluster.sql = true;
  cluster.heartbeatMs = 150;
  for (const id of [1n, 2n, SLOW]) cluster.process(id).electionTimeoutMs = 1_000;
  await cluster.three();
  await cluster.execute(1n, 'CREATE TABLE t (v)');
  await cluster.run(1_000);
  cluster.network.narrow(routesOf(cluster.process(SLOW).address), BYTES_PER_MS);
});
afterEach(() => cluster.expectNoneStopped());

const readiness = (id: bigint): Readiness => nodeReadiness(cluster.node(id).status());
const isReady = (id: bigint): boolean => whyNotReady(readiness(id)) === '';
const lacksWrites = (): boolean =>
  cluster.node(SLOW).status().applied < cluster.node(1n).status().commit;
const insert = (bytes: number) =>
  cluster.execute(1n, `INSERT INTO t VALUES (randomblob(${bytes}))`);

/** Writes at a steady pace for half a minute, and returns the answers of the slow voter's /readyz without repetitions. */
async function answersUnderLoad(bytes: number, everyMs: number): Promise<boolean[]> {
  const answers = [isReady(SLOW)];
  for (let ms = 0; ms < 30_000; ms += POLL_MS) {
    if (ms % everyMs === 0) await insert(bytes);
    await cluster.run(POLL_MS);
    if (isReady(SLOW) !== answers.at(-1)) answers.push(isReady(SLOW));
    expect([isReady(1n), isReady(2n), readiness(SLOW).state]).toEqual([true, true, 'serving']);
  }
  return answers;
}

// After 2 s, the voter lacks only recent writes, but its link needs 9 s more for them.
test.each([0, 300, 700])(
  'a voter is not ready while a burst of writes is on its way (%i ms later)',
  async (ms) => {
    await cluster.run(ms);
    await insert(660_000);
    await cluster.run(2_000);
    expect(lacksWrites()).toBe(true);
    expect(readiness(SLOW)).toMatchObject({
      state: 'serving',
      unhealthy: expect.stringContaining('backlog'),
    });
    await cluster.when(() => isReady(SLOW), 30_000);
    expect(lacksWrites()).toBe(false);
  },
);

test.each([
  { bytes: 2_000, everyMs: 100 },
  { bytes: 30_000, everyMs: 700 },
])('a voter that keeps up with %o stays ready', async ({ bytes, everyMs }) => {
  expect(await answersUnderLoad(bytes, everyMs)).toEqual([true]);
});

test('a voter that has a backlog again and again does not flap', async () => {
  expect(await answersUnderLoad(130_000, 3_300)).toEqual([true, false]);
});

test('a stand-by with a backlog is ready, since no write waits for it', async () => {
  await cluster.until(cluster.node(1n).assign(SLOW, 'stand-by'));
  await cluster.run(1_000);
  await insert(660_000);
  await cluster.run(2_500);
  expect([lacksWrites(), isReady(SLOW)]).toEqual([true, true]);
});
