import { expect, test, vi } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { Cluster } from '../../../../test/support/node/cluster.ts';

/** 2 Mbit/s. */
const BYTES_PER_MS = 250;
const ROW_BYTES = 100_000;
const ROWS = 30;

// The slower disk takes longer for a write than the election timeout.
test.for([2, 50])(
  'a node that joins over a narrow link is sent the log once (disk: %i ms)',
  async (ms) => {
    const cluster = new Cluster();
    cluster.sql = true;
    cluster.heartbeatMs = 150;
    for (const id of [1n, 2n]) cluster.process(id).electionTimeoutMs = 800;
    const { random, scheduler: clock } = cluster;
    const { address } = cluster.process(2n);
    cluster.process(2n).disk = new SimulatedDisk({
      random,
      clock,
      latencyMs: { min: ms, max: ms },
    });
    const first = await cluster.start(1n, 'bootstrap');
    await cluster.when(() => first.isLeader());
    await cluster.execute(1n, 'CREATE TABLE t (x)');
    for (let i = 0; i < ROWS; i++) {
      await cluster.execute(1n, `INSERT INTO t VALUES (randomblob(${ROW_BYTES}))`);
    }
    // Entries of an earlier term are sent as probes, one message at a time.
    await cluster.crash(1n);
    const leader = await cluster.start(1n, 'resume');
    await cluster.execute(1n, 'SELECT 1');
    const joining = await cluster.start(2n, 'wait');
    const written = vi.spyOn(cluster.network, 'reserve');
    cluster.network.narrow((_from, to) => to === address, BYTES_PER_MS);
    await cluster.until(leader.add(2n, address));
    await cluster.until(leader.assign(2n, 'stand-by'));
    await cluster.when(() => joining.freshness().applied === leader.freshness().applied, 120_000);
    const sentBytes = written.mock.calls.reduce((sum, [length]) => sum + length, 0);
    expect(sentBytes).toBeGreaterThan(ROWS * ROW_BYTES);
    expect(sentBytes).toBeLessThan(1.2 * ROWS * ROW_BYTES);
  },
);
