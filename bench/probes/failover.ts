import { setTimeout as sleep } from 'node:timers/promises';
import { BODY, withClient } from '../load/works.ts';
import type { BenchCluster, Execute, ServerCluster } from '../servers/cluster.ts';
import { allBuilds, type Start } from '../table/contestants.ts';
import type { Probe, Sample, Subject } from './probe.ts';
import { replicating, WHO_REPLICATES } from './start.ts';

const LIMIT_MS = 60_000;
/**
 * Shorter than the time in which a leader can return. A call that waits for the dead leader must not hide the new one.
 */
const ATTEMPT_MS = 2_000;
/** Time for which writes continue around a handover. */
const AROUND_MS = 2_000;
const ROW = `insert into item(owner, body) values (0, '${BODY}')`;

/** These are separate clusters, since a killed leader must not disturb the other rows. */
function subjects<C extends ServerCluster>(
  clusters: readonly C[],
  measure: (cluster: C) => Promise<Sample>,
): Subject[] {
  return clusters.map((cluster) => ({ name: cluster.name, measure: () => measure(cluster) }));
}

/** Writes one row after another until one is acknowledged, and returns the milliseconds. */
export async function nextWrite(execute: Execute): Promise<number> {
  const from = performance.now();
  for (;;) {
    try {
      await execute(ROW, ATTEMPT_MS);
      return performance.now() - from;
    } catch (error) {
      if (performance.now() - from > LIMIT_MS) throw error;
      await sleep(2);
    }
  }
}

async function killed(cluster: ServerCluster): Promise<Sample> {
  await cluster.settled();
  return await cluster.withWriter(async (execute) => {
    for (let i = 0; i < 20; i++) await nextWrite(execute);
    const index = await cluster.leaderIndex();
    const from = performance.now();
    await cluster.kill(index);
    await nextWrite(execute);
    const value = performance.now() - from;
    await cluster.restart(index);
    return { value };
  });
}

/** Returns the longest time without an acknowledgement while leadership moves. */
async function handedOver(cluster: BenchCluster): Promise<Sample> {
  await cluster.settled();
  return await cluster.withWriter(async (execute) => {
    for (let i = 0; i < 20; i++) await nextWrite(execute);
    const before = await cluster.leaderAddress();
    let gap = 0;
    let usual = 0;
    const begun = performance.now();
    let transfer: Promise<unknown> | undefined;
    for (;;) {
      const took = await nextWrite(execute);
      if (transfer === undefined) usual = Math.max(usual, took);
      else gap = Math.max(gap, took);
      const now = performance.now() - begun;
      if (now > AROUND_MS) break;
      if (now > AROUND_MS / 2 && transfer === undefined) {
        transfer = handOver(cluster, before);
        transfer.catch(() => undefined);
      }
    }
    await transfer;
    if ((await cluster.leaderAddress()) === before) throw new Error('leadership did not move');
    return { value: gap, note: `longest write before it: ${usual.toFixed(1)} ms` };
  });
}

/** Hands leadership to any other voter, over a separate connection, as an operator does. */
async function handOver(cluster: BenchCluster, leader: string): Promise<void> {
  const next = cluster.addresses.findIndex((address) => address !== leader);
  await withClient(cluster.addresses, async (client) => {
    const members = await client.cluster.members();
    const target = members.find(({ address }) => address === cluster.addresses[next]);
    await client.cluster.transfer(target?.id);
  });
}

export const FAILOVER_PROBES: readonly Probe[] = [
  {
    id: 'failover',
    title: 'kill -9 of the leader to the next acknowledged write',
    unit: 'ms',
    who: WHO_REPLICATES,
    subjects: async (stage) => subjects(await replicating(stage, 'failover'), killed),
  },
  {
    id: 'handover',
    title: 'planned handover: longest time without an acknowledged write',
    unit: 'ms',
    who: ['quorate', 'C dqlite'],
    subjects: async (stage) => {
      const start: Start = (_, build) => stage.quorateFor('failover', {}, build);
      const c = await stage.cFor('failover');
      const clusters: BenchCluster[] = await allBuilds(stage, start);
      return subjects(c === undefined ? clusters : [...clusters, c], handedOver);
    },
  },
];
