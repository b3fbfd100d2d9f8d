import { setTimeout as sleep } from 'node:timers/promises';
import { systemUse } from '../load/process-io.ts';
import type { BenchCluster } from '../servers/cluster.ts';
import { allBuilds, shared } from '../table/contestants.ts';
import type { Stage } from '../table/stage.ts';
import type { Probe, Sample, Scale } from './probe.ts';

const SETTLE_MS = 2_000;

interface Idle {
  readonly cores: number;
  readonly bytesPerSecond: number;
}

/** Returns the processor use of the node that uses most, while there are no requests. */
async function idle({ pids }: BenchCluster, seconds: number): Promise<Idle> {
  await sleep(SETTLE_MS);
  const before = pids.map((pid) => systemUse([pid]));
  const from = performance.now();
  await sleep(Math.max(2, seconds * 3) * 1_000);
  const elapsed = (performance.now() - from) / 1_000;
  const each = pids.map((pid, i) => {
    const now = systemUse([pid]);
    const then = before[i];
    if (now === undefined || then === undefined) throw new Error('there is no /proc here');
    return {
      cores: (now.cpuSeconds - then.cpuSeconds) / elapsed,
      bytesPerSecond: (now.writtenBytes - then.writtenBytes) / elapsed,
    };
  });
  return {
    cores: Math.max(...each.map(({ cores }) => cores)),
    bytesPerSecond: Math.max(...each.map(({ bytesPerSecond }) => bytesPerSecond)),
  };
}

function probe(id: string, title: string, unit: string, value: (use: Idle) => number): Probe {
  const measure = async (cluster: BenchCluster, scale: Scale): Promise<Sample> => ({
    value: value(await idle(cluster, scale.seconds)),
  });
  return {
    id,
    title,
    unit,
    who: ['quorate', 'C dqlite'],
    subjects: async (stage: Stage, scale) => {
      const clusters = [...(await allBuilds(stage, shared)), await stage.c()];
      return clusters.flatMap((cluster) =>
        cluster === undefined
          ? []
          : [{ name: cluster.name, measure: () => measure(cluster, scale) }],
      );
    },
  };
}

export const IDLE_PROBES: readonly Probe[] = [
  probe('idle-cpu', 'idle: processor of the busiest node', '% of a core', (u) => u.cores * 100),
  probe('idle-writes', 'idle: written by the busiest node', 'bytes each s', (use) => {
    return use.bytesPerSecond;
  }),
];
