// npm run bench -- replicas [reads] [writes] [start] [--megabytes 200,2000]: measures replicas on loopback. Needs Linux.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { calm } from './load/calm.ts';
import { median, rateOf } from './load/figures.ts';
import { STANDARD } from './load/standard/workloads.ts';
import type { WorkerProcess } from './load/worker-process.ts';
import { QuorateCluster } from './servers/quorate-cluster.ts';

const ROUNDS = 7;
const MEMORY_BYTES = 64 * 2 ** 20;
/** Adds 10 MB that compress about as well as text does. */
const GROW = `insert into filler with recursive n(i) as (select 1 union all select i + 1 from n where i < 10000)
  select hex(randomblob(490)) from n`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { megabytes: { type: 'string', default: '200,2000' } },
});
// Unlike /tmp, this directory is on a disk.
const dir = mkdtempSync('/var/tmp/quorate-bench-');

/** Northwind's requests on a follower and on a replica, which take turns. */
async function reads(cluster: QuorateCluster): Promise<void> {
  const sql = [...STANDARD.northwind.statements('sqlite'), 'analyze'];
  await (await cluster.leader()).ask({ order: 'run', sql });
  const [follower, replica] = [await cluster.follower(), await cluster.startReplica({ dir })];
  const nodes = [follower, replica];
  for (const consistency of ['lease', 'linearizable'] as const) {
    const rateOn = async (node: WorkerProcess, seconds: number): Promise<number> =>
      rateOf(await node.load({ work: 'northwind', clients: 8, seconds, consistency }));
    await Promise.all(nodes.map((node) => rateOn(node, 8)));
    const ratios: number[] = [];
    for (let round = 0; round < ROUNDS; round++)
      ratios.push((await rateOn(replica, 0.8)) / (await rateOn(follower, 0.8)));
    const [expected, found] = await Promise.all(
      nodes.map(async (node) => (await node.evidence('northwind', { consistency })).answers),
    );
    if (JSON.stringify(found) !== JSON.stringify(expected))
      throw new Error('the replica and the follower give different answers');
    console.log(`Northwind, ${consistency}: ${median(ratios).toFixed(2)} of a follower's rate`);
  }
  await replica.kill();
}

/** The CPU time of the leader's process for an INSERT, in turns with a cluster that has no replicas. */
async function writes(cluster: QuorateCluster): Promise<void> {
  const bare = await QuorateCluster.start(`${dir}/bare`);
  const replicas = await Promise.all([1, 2, 3, 4].map(() => cluster.startReplica({ dir })));
  for (const clients of [32, 1]) {
    const microsecondsIn = async (each: QuorateCluster, seconds: number): Promise<number> => {
      const [leader, writer] = [await each.leader(), await each.follower()];
      const before = await leader.usage();
      const { operations } = await writer.load({ work: 'insert', clients, seconds });
      return (((await leader.usage()).cpuSeconds - before.cpuSeconds) * 1e6) / operations;
    };
    await microsecondsIn(bare, 4);
    await microsecondsIn(cluster, 8);
    const without: number[] = [];
    const withFour: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      without.push(await microsecondsIn(bare, 0.5));
      withFour.push(await microsecondsIn(cluster, 0.5));
    }
    const [one, other] = [without, withFour].map((times) => Math.round(median(times)));
    console.log(
      `INSERT, ${clients} at a time: ${one} µs on the leader, ${other} with four replicas`,
    );
  }
  await Promise.all([bare.stop(), ...replicas.map((replica) => replica.kill())]);
}

/** From the start of a replica's process until it answers reads itself. */
async function start(cluster: QuorateCluster): Promise<void> {
  const leader = await cluster.leader();
  await leader.ask({ order: 'run', sql: ['create table filler (body)'] });
  let filled = 0;
  for (const megabytes of values.megabytes.split(',').map(Number)) {
    for (; filled < megabytes; filled += 10) await leader.ask({ order: 'run', sql: [GROW] });
    await calm(cluster);
    const began = performance.now();
    const replica = await cluster.startReplica({ dir, memoryBytes: MEMORY_BYTES });
    const seconds = (performance.now() - began) / 1_000;
    const [, peakKiB] =
      /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${replica.pid}/status`, 'utf8')) ?? [];
    const wrong = await replica.query(
      `select count(*) from filler having count(*) <> ${filled * 1_000}`,
    );
    if (wrong.length > 0) throw new Error('the replica lacks rows');
    console.log(
      `${filled} MB: local reads after ${seconds.toFixed(1)} s, at most ${Math.round(Number(peakKiB) / 1_024)} MiB resident`,
    );
    await replica.kill();
  }
}

// The nodes end when this process does.
process.on('exit', () => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));
process.on('SIGINT', () => process.exit(130));
for (const [name, measure] of Object.entries({ reads, writes, start })) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  const cluster = await QuorateCluster.start(`${dir}/${name}`);
  await measure(cluster);
  await cluster.stop();
}
