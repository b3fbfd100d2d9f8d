import { calm } from '../load/calm.ts';
import { BALLAST, BODY, STEP, STEP_BYTES } from '../load/works.ts';
import type { ServerCluster } from '../servers/cluster.ts';
import type { Contestant } from '../table/contest.ts';
import { allBuilds, inProcess, OTHERS, overProtocol, type Start } from '../table/contestants.ts';
import type { Stage } from '../table/stage.ts';
import { largest } from './growing-database.ts';
import type { Probe, Sample, Subject } from './probe.ts';

const ROW = `insert into item(owner, body) values (0, '${BODY}')`;
const ATTEMPT_MS = 5_000;
const LIMIT_MS = 300_000;
const BYTES = 100e6;
const MB = 1e6;

/** Measures the time from killing all nodes and starting them again until a write is acknowledged. */
export async function restarted(cluster: ServerCluster): Promise<Sample> {
  const indices = [...cluster.directories.keys()];
  await Promise.all(indices.map((index) => cluster.kill(index)));
  const from = performance.now();
  await Promise.all(indices.map((index) => cluster.restart(index)));
  const started = performance.now() - from;
  await cluster.withWriter(async (execute) => {
    for (;;) {
      const written = execute(ROW, ATTEMPT_MS).then(() => true);
      if (await written.catch(() => false)) return;
      if (performance.now() - from > LIMIT_MS) throw new Error('no write within 300 s');
    }
  });
  const value = performance.now() - from;
  return { value, note: `ports open after ${Math.round(started)} ms` };
}

/** Fills a cluster with 100 MB, in rows of 4 kB. */
async function filled(stage: Stage, cluster: ServerCluster): Promise<void> {
  await stage.once(`100 MB in ${cluster.name}`, async () => {
    await cluster.withWriter(async (execute) => {
      await execute(BALLAST, LIMIT_MS);
      for (let bytes = 0; bytes < BYTES; bytes += STEP_BYTES) await execute(STEP, LIMIT_MS);
    });
    await calm(cluster);
  });
}

/** Starts separate clusters of all replicating servers. */
export async function replicating(stage: Stage, purpose: string): Promise<ServerCluster[]> {
  const start: Start = (_, build) => stage.quorateFor(purpose, {}, build);
  const clusters: (ServerCluster | undefined)[] = await allBuilds(stage, start);
  clusters.push(await stage.cFor(purpose));
  for (const name of OTHERS) clusters.push(await stage[name](purpose));
  return clusters.filter((cluster) => cluster !== undefined);
}

export const WHO_REPLICATES = ['quorate', 'C dqlite', ...OTHERS];

/** Inserts with one client in the first second after a start, and returns the mean time. */
async function firstSecond(cluster: ServerCluster, client: Contestant): Promise<Sample> {
  await restarted(cluster);
  const { operations, seconds, p99 } = await client.run(1);
  const note = `${operations} inserts, p99 ${(p99 / 1_000).toFixed(1)} ms`;
  return { value: (1_000 * seconds) / operations, note };
}

async function firstSecondSubjects(stage: Stage): Promise<Subject[]> {
  const subject = (cluster: ServerCluster, client: Contestant): Subject => ({
    name: cluster.name,
    measure: () => firstSecond(cluster, client),
  });
  const start: Start = (_, build) => stage.quorateFor('first-second', {}, build);
  const subjects = (await allBuilds(stage, start)).map((cluster) =>
    subject(cluster, inProcess(cluster, { work: 'insert', clients: 1 })),
  );
  const c = await stage.cFor('first-second');
  if (c !== undefined) {
    const load = { work: 'insert', connections: 1 } as const;
    subjects.push(...(await overProtocol(stage, [c], load)).map((client) => subject(c, client)));
  }
  for (const name of OTHERS) {
    const cluster = await stage[name]('first-second');
    if (cluster === undefined) continue;
    const run = (seconds: number) => cluster.load('insert', 1, seconds);
    subjects.push(subject(cluster, { name, pids: [], directories: [], run }));
  }
  return subjects;
}

/** For small databases, which many users have. */
export const START_PROBES: readonly Probe[] = [
  {
    id: 'first-second',
    title: 'an INSERT in the first second after a start, 1 client: mean time',
    unit: 'ms',
    who: WHO_REPLICATES,
    subjects: firstSecondSubjects,
  },
  {
    id: 'memory',
    title: 'resident memory of a node with 100 MB of data',
    unit: 'MB',
    once: true,
    who: WHO_REPLICATES,
    subjects: async (stage) => {
      const measure = async (cluster: ServerCluster): Promise<Sample> => {
        const before = largest(cluster) / MB;
        await filled(stage, cluster);
        return { value: largest(cluster) / MB, note: `${Math.round(before)} MB without data` };
      };
      const clusters = await replicating(stage, '100-mb');
      return clusters.map((cluster) => ({
        name: cluster.name,
        measure: () => measure(cluster),
      }));
    },
  },
  {
    id: 'restart-100',
    title: 'all nodes killed and started with 100 MB to an acknowledged write',
    unit: 'ms',
    who: WHO_REPLICATES,
    subjects: async (stage) => {
      const clusters = await replicating(stage, '100-mb');
      for (const cluster of clusters) await filled(stage, cluster);
      return clusters.map((cluster) => ({
        name: cluster.name,
        measure: () => restarted(cluster),
      }));
    },
  },
];
