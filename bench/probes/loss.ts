import { mkdirSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Figures, rateOf } from '../load/figures.ts';
import { systemUse } from '../load/process-io.ts';
import { withClient } from '../load/works.ts';
import { NODES } from '../servers/cluster.ts';
import type { QuorateCluster } from '../servers/quorate-cluster.ts';
import type { Stage } from '../table/stage.ts';
import { Growth } from './growing-database.ts';
import type { Probe, Sample, Scale } from './probe.ts';

const WHO = ['quorate'];
/** Number of consecutive loads with a dead follower. The second half shows whether memory still grows. */
const RUNS = 20;
const CLIENTS = 64;

/** Kills a follower that can join again, and returns its position. */
async function killFollower(cluster: QuorateCluster): Promise<number> {
  const leader = cluster.addresses.indexOf(await cluster.leaderAddress());
  const index = [1, 2].find((place) => place !== leader) ?? 1;
  await cluster.kill(index);
  return index;
}

/** Resolves when the number of voters is the same as before, and one of them has a new id. */
async function replaced(cluster: QuorateCluster, known: ReadonlySet<bigint>): Promise<void> {
  await withClient(cluster.addresses, async (client) => {
    for (;;) {
      const members = await client.cluster.members().catch(() => []);
      const voters = members.filter(({ role }) => role === 'voter');
      if (voters.length === NODES && voters.some(({ id }) => !known.has(id))) return;
      await sleep(50);
    }
  });
}

/** A follower loses its disk and is started again. It joins anew and gets all data from the leader, under load. */
async function rebuild(growth: Growth, cluster: QuorateCluster): Promise<Sample> {
  const { insert: before, megabytes } = await growth.at(100);
  const members = await withClient(cluster.addresses, (client) => client.cluster.members());
  const index = await killFollower(cluster);
  const directory = cluster.directories[index] ?? '';
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  const from = performance.now();
  await cluster.restart(index);
  let seconds: number | undefined;
  const whole = replaced(cluster, new Set(members.map(({ id }) => id))).then(() => {
    seconds = (performance.now() - from) / 1_000;
  });
  const runs: Figures[] = [];
  while (seconds === undefined) runs.push(await growth.insert());
  await whole;
  const [worst] = runs.toSorted((a, b) => b.p99 - a.p99);
  if (worst === undefined) throw new Error('it was rebuilt before a load began');
  const max = Math.max(...runs.map((run) => run.max));
  const text = (us: number): string => `${(us / 1_000).toFixed(1)} ms`;
  const note = `${megabytes} MB, whole after ${seconds.toFixed(1)} s; p99 ${text(before.p99)} before, ${text(worst.p99)} in the worst of ${runs.length} runs; longest wait ${text(max)}, before ${text(before.max)}`;
  return { value: worst.p99 / before.p99, note };
}

/** The load consists of updates, so that the data keeps its size. */
async function deadFollower(cluster: QuorateCluster, { seconds }: Scale): Promise<Sample> {
  const leader = await cluster.leader();
  const load = () => leader.load({ work: 'update', clients: CLIENTS, seconds });
  await load();
  await killFollower(cluster);
  const sizes: number[] = [];
  let updates = 0;
  let rate = 0;
  for (let run = 0; run < RUNS; run++) {
    const figures = await load();
    updates += figures.operations;
    rate = rateOf(figures);
    sizes.push((systemUse([leader.pid])?.residentBytes ?? Number.NaN) / 1e6);
  }
  const half = RUNS / 2;
  const first = Math.max(...sizes.slice(0, half));
  const second = Math.max(...sizes.slice(half));
  const note = `the leader had ${Math.round(first)} MB at most in the first half, ${Math.round(second)} in the second; ${updates} updates, in the end ${Math.round(rate)} each s`;
  return { value: second / first, note };
}

export const LOSS_PROBES: readonly Probe[] = [
  {
    id: 'dead-follower',
    title: 'resident memory in the second half of a long load with a dead follower / in the first',
    unit: '×',
    once: true,
    who: WHO,
    subjects: async (stage: Stage, scale) => {
      const cluster = await stage.quorateFor('dead-follower');
      return [{ name: cluster.name, measure: () => deadFollower(cluster, scale) }];
    },
  },
  {
    id: 'rebuild',
    title: 'p99 of inserts while a replica is rebuilt / before, all data',
    unit: '×',
    once: true,
    who: WHO,
    subjects: async (stage: Stage, scale) => {
      const growth = await Growth.quorate(stage, scale);
      const cluster = await stage.quorateFor('growth');
      return [{ name: cluster.name, measure: () => rebuild(growth, cluster) }];
    },
  },
];
