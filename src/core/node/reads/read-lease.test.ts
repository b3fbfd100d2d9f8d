import { afterEach, describe, expect, test } from 'vitest';
import { Cluster, failureOf } from '../testing/cluster.ts';

let cluster = new Cluster();
afterEach(() => {
  cluster.expectNoneStopped();
  cluster = new Cluster();
});

describe('the lease that a read round gives the leader', () => {
  test('a lease saves read rounds if a majority has answered recently and no member may be a C node (M7)', async () => {
    cluster.heartbeatMs = 80;
    cluster.promiseMs = 0;
    await cluster.three();
    await cluster.run(500);
    await cluster.execute(1n, 'SET a 1');
    const status = () => cluster.node(1n).status().counters;
    const read = async (times: number): Promise<{ rounds: number; leased: number }> => {
      const { readRounds, leasedReads } = status();
      for (let i = 0; i < times; i++) {
        const { rows } = await cluster.execute(1n, 'SELECT a', { consistency: 'lease' });
        expect(rows).toBe('1');
      }
      const now = status();
      return { rounds: now.readRounds - readRounds, leased: now.leasedReads - leasedReads };
    };
    /** Returns when a read has just begun a lease. */
    const begun = async (): Promise<void> => {
      while ((await read(1)).leased === 1) await cluster.run(5);
    };
    // The lease that a heartbeat begins ends before the next heartbeat.
    const kinds = [];
    for (let i = 0; i < 10; i++) {
      const { rounds, leased } = await read(1);
      expect(rounds + leased).toBe(1);
      kinds.push(rounds === 1 ? 'round' : 'leased');
      await cluster.run(25);
    }
    expect(kinds).toContain('leased');
    await begun();
    expect(await read(1)).toEqual({ rounds: 0, leased: 1 });
    await cluster.run(60);
    expect(await read(2)).toEqual({ rounds: 1, leased: 1 });
    await cluster.run(60);
    await cluster.execute(1n, 'SELECT a');
    expect(await read(1)).toEqual({ rounds: 0, leased: 1 });
    // It may be a C node, which would vote as soon as it has restarted.
    await cluster.until(cluster.node(1n).add(4n, '10.0.0.4:9000'));
    expect(await read(3)).toEqual({ rounds: 3, leased: 0 });
    await cluster.start(4n, 'wait');
    await cluster.run(2_000);
    await begun();
    expect((await read(3)).leased).toBe(3);
    cluster.isolate(1n);
    const asked = cluster.submit(1n, 'SELECT a', { consistency: 'lease' });
    expect((await cluster.until(asked)).rows).toBe('1');
    await cluster.run(45);
    const late = cluster.submit(1n, 'SELECT a', { consistency: 'lease' });
    expect(failureOf(await cluster.until(late))).toMatchObject({ retryable: true });
  });
});
