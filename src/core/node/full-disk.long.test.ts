import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Cluster, type Outcome } from '../../../test/support/node/cluster.ts';
import type { NodeId } from '../../common/base/index.ts';

const SEGMENT_BYTES = 64 * 1024;
/** Space for a few segments and the other files of the node. */
const DISK_BYTES = 6 * SEGMENT_BYTES;

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
  // No snapshot is due before the disk is full.
  cluster.snapshot = { entries: 10_000 };
});
afterEach(() => cluster.expectNoneStopped());

function limit(...ids: readonly NodeId[]): void {
  for (const id of ids) cluster.process(id).disk.setCapacity(DISK_BYTES);
}

/** Writes until this many writes are acknowledged. The keys are few, so that only the log grows. */
async function write(count: number): Promise<void> {
  const padding = 'x'.repeat(9_000);
  let acknowledged = 0;
  for (let tries = 0; acknowledged < count; tries++) {
    expect(tries).toBeLessThan(4 * count);
    const leader = [...cluster.processes.values()].find(({ node }) => node?.isLeader())?.id;
    const outcome =
      leader === undefined
        ? undefined
        : await cluster.execute(leader, `SET k${acknowledged % 3} ${acknowledged}-${padding}`, {
            timeoutMs: 1_000,
          });
    if (outcome?.result.kind === 'done') acknowledged++;
    else await cluster.run(300);
  }
}

describe('a disk that the log itself has filled', () => {
  it('takes writes again by itself, alone in its cluster', async () => {
    await cluster.start(1n, 'bootstrap');
    limit(1n);
    await write(80);
    await cluster.crash(1n);
    const node = await cluster.start(1n, 'resume');
    await cluster.when(() => node.isLeader());
    expect((await cluster.execute(1n, 'SELECT k1')).rows).toContain('79-');
    await write(30);
  });

  it('reports DISK_FULL to writers until there is space, and keeps leading (S10)', async () => {
    const node = await cluster.start(1n, 'bootstrap');
    await write(5);
    // Something else has taken all remaining space.
    cluster.process(1n).disk.setCapacity(0);
    const told = new Map<string, number>();
    for (let i = 0; i < 100; i++) {
      const { result } = await cluster.execute(1n, `SET new ${'x'.repeat(9_000)}`);
      const { code = 'done', outcome = '' } = result.kind === 'failed' ? result.failure : {};
      told.set(`${code} ${outcome}`, (told.get(`${code} ${outcome}`) ?? 0) + 1);
      await cluster.run(50);
    }
    expect(told.get('DISK_FULL rolled-back')).toBeGreaterThan(50);
    expect([...told.keys()].join()).not.toContain('unknown');
    expect(node.status()).toMatchObject({ diskFull: true, role: 'leader' });
    expect((await cluster.execute(1n, 'SELECT k1')).rows).toContain('4-');
    cluster.process(1n).disk.setCapacity(100 * DISK_BYTES);
    await cluster.when(() => !node.status().diskFull);
    await write(10);
  });

  it('takes writes again by itself, when all disks are full (S10)', async () => {
    await cluster.three();
    limit(1n, 2n, 3n);
    await write(80);
  });

  it('accepts a snapshot from the leader, which replaces the log', async () => {
    cluster.snapshot = { entries: 10_000, trailing: 2 };
    await cluster.three();
    limit(1n, 2n, 3n);
    await write(25);
    await cluster.crash(3n);
    await write(100);
    await cluster.start(3n, 'resume');
    await cluster.when(
      () => cluster.process(3n).store.published.get('k0')?.startsWith('99-') ?? false,
    );
    expect(cluster.node(3n).status().counters.snapshotsInstalled).toBe(1);
  });

  it('keeps the entries that are still to be applied after a start', async () => {
    cluster.sql = true;
    cluster.snapshot = { entries: 200, checkpointBytes: 4_000_000 };
    await cluster.three();
    const write = (): Promise<Outcome> =>
      cluster.execute(1n, 'insert or replace into t values(1, randomblob(16000))');
    await cluster.execute(1n, 'create table t(id integer primary key, x)');
    for (let i = 0; i < 205; i++) await write();
    await cluster.run(500);
    await cluster.crash(3n);
    cluster.limits = { logMemoryBytes: 16 * 1024 };
    const node = await cluster.start(3n, 'resume');
    const { applied } = node.status();
    expect(applied).toBeLessThan(node.status().snapshotIndex - 10);
    cluster.process(3n).disk.setCapacity(0);
    for (let i = 0; i < 5; i++) await write();
    await cluster.run(100);
    cluster.process(3n).disk.setCapacity(Number.POSITIVE_INFINITY);
    await cluster.when(() => node.status().applied === cluster.node(1n).status().applied);
  });
});
