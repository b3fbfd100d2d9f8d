import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { ProcessClock } from '../../../proof/sim/twins/scheduler.ts';
import { Cluster } from '../../../test/support/node/cluster.ts';
import { must } from '../../common/base/index.ts';

it('a damaged snapshot is replaced when a new member needs it', async () => {
  const cluster = new Cluster();
  cluster.snapshot = { entries: 20, trailing: 2 };
  const first = await cluster.start(1n, 'bootstrap');
  for (let i = 0; i < 30; i++) await cluster.execute(1n, `SET k${i} ${i}`);
  await cluster.when(() => first.status().counters.snapshotsTaken > 0);
  const { disk } = cluster.process(1n);
  const name = must(disk.names().findLast((each) => /^snapshot-[^.]*$/.test(each)));
  // A start with a page file does not read the snapshot either.
  disk.image(name).flipBit(30, 0);
  await cluster.start(2n, 'wait');
  await cluster.until(first.add(2n, cluster.process(2n).address));
  await cluster.until(first.assign(2n, 'voter'), 30_000);
  expect((await cluster.execute(2n, 'SELECT k29', { consistency: 'local' })).rows).toBe('29');
  cluster.expectNoneStopped();
});

it('a member gets a snapshot instead of damaged entries', async () => {
  const cluster = new Cluster();
  cluster.sql = true;
  cluster.snapshot = { checkpointBytes: 1 };
  // Whole pages fill several segments.
  cluster.process(1n).raftLogFormat = 1;
  const first = await cluster.start(1n, 'bootstrap');
  await cluster.start(2n, 'wait');
  await cluster.until(first.add(2n, cluster.process(2n).address));
  await cluster.until(first.assign(2n, 'stand-by'), 30_000);
  await cluster.crash(2n);
  for (let i = 0; i < 70; i++) await cluster.execute(1n, `create table t${i}(x)`);
  await cluster.run(2_000);
  await cluster.crash(1n);
  const { disk } = cluster.process(1n);
  // A start with the page file does not read these segments.
  const segments = disk.names().filter((each) => /^\d+-\d+$/.test(each));
  disk.image(segments[1]).flipBit(30, 0);
  const leader = await cluster.start(1n, 'resume');
  const second = await cluster.start(2n, 'resume');
  await cluster.when(() => second.status().counters.snapshotsInstalled > 0, 30_000);
  await cluster.when(() => second.status().applied === leader.status().commit);
  cluster.expectNoneStopped();
});

it('a leader with a slow disk takes its snapshot once the committed entries are on that disk', async () => {
  const cluster = new Cluster();
  cluster.snapshot = { entries: 20, trailing: 2 };
  const clock = new ProcessClock(cluster.scheduler);
  const latencyMs = { min: 0.05, max: 0.1 };
  const disk = new SimulatedDisk({ random: cluster.random, clock, latencyMs });
  cluster.process(1n).disk = disk;
  const leader = await cluster.start(1n, 'bootstrap');
  for (const id of [2n, 3n]) {
    await cluster.start(id, 'wait');
    await cluster.run(500);
    await cluster.until(leader.add(id, cluster.process(id).address));
    await cluster.run(500);
    await cluster.until(leader.assign(id, 'voter'));
  }
  disk.slowDown(100);
  for (let i = 0; i < 40; i++) await cluster.execute(1n, `SET k${i} ${i}`);
  await cluster.when(() => cluster.node(1n).status().counters.snapshotsTaken > 0);
  cluster.expectNoneStopped();
});
