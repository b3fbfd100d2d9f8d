import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Execute, NODES } from '../servers/cluster.ts';
import type { QuorateCluster } from '../servers/quorate-cluster.ts';
import { allBuilds, type Start } from '../table/contestants.ts';
import { nextWrite } from './failover.ts';
import type { Probe, Sample } from './probe.ts';

/** So long that the client itself has to notice the failure. */
const CALL_MS = 60_000;
/** A node that has just started refuses to vote for a moment, which would prolong the next round's election. */
const REST_MS = 1_000;

type Victim = 'leader' | 'lock holder';

/** The clients whose pause is measured. The embedded one is on a follower that survives. */
export const WRITERS = ['embedded', 'connect()'] as const;
type Writer = (typeof WRITERS)[number];

export function writerName(build: string, writer: Writer): string {
  return `${build}, ${writer}`;
}

/** Stops a process with SIGSTOP, which leaves its sockets open, and returns the time to the next acknowledged write. */
async function frozen(cluster: QuorateCluster, victim: Victim, writer: Writer): Promise<Sample> {
  await cluster.settled();
  await sleep(REST_MS);
  const leader = await cluster.leaderIndex();
  const index = victim === 'leader' ? leader : (leader + 1) % NODES;
  const measure = async (execute: Execute): Promise<Sample> => {
    for (let i = 0; i < 20; i++) await nextWrite(execute);
    if (victim === 'lock holder') await cluster.at(index).ask({ order: 'hold' });
    process.kill(cluster.at(index).pid, 'SIGSTOP');
    try {
      return { value: await nextWrite(execute) };
    } finally {
      await cluster.kill(index);
      await cluster.restart(index);
    }
  };
  if (writer === 'connect()') {
    return await cluster.withWriter((execute) => measure((sql) => execute(sql, CALL_MS)));
  }
  const survivor = cluster.at((leader + 2) % NODES);
  return await measure(async (sql) => {
    await survivor.ask({ order: 'run', sql: [sql] });
  });
}

function probeOf(id: string, title: string, victim: Victim): Probe {
  const start: Start = (stage, build) => stage.quorateFor('failover', {}, build);
  return {
    id,
    title,
    unit: 'ms',
    who: WRITERS.map((writer) => writerName('quorate', writer)),
    subjects: async (stage) =>
      (await allBuilds(stage, start)).flatMap((cluster) =>
        WRITERS.map((writer) => ({
          name: writerName(cluster.name, writer),
          measure: () => frozen(cluster, victim, writer),
        })),
      ),
  };
}

export const SILENT_PROBES: readonly Probe[] = [
  probeOf('silent-leader', 'freeze of the leader to the next acknowledged write', 'leader'),
  probeOf(
    'silent-follower',
    'freeze of a follower that has the write lock to the next acknowledged write',
    'lock holder',
  ),
];
