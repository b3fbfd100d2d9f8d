import { rateOf } from '../load/figures.ts';
import type { Stage } from '../table/stage.ts';
import { Growth } from './growing-database.ts';
import type { Probe, Sample, Scale, Subject } from './probe.ts';
import { restarted } from './start.ts';

const WHO = ['quorate', 'C dqlite'];
const MB = 1e6;

async function subjects(
  stage: Stage,
  scale: Scale,
  measure: (growth: Growth, scale: Scale) => Promise<Sample>,
): Promise<Subject[]> {
  const all: (Growth | undefined)[] = [];
  for (const build of stage.builds) {
    all.push(await Growth.quorate(stage, scale, 'growth', {}, build));
  }
  all.push(await Growth.c(stage, scale));
  return all.flatMap((growth) =>
    growth === undefined
      ? []
      : [{ name: growth.cluster.name, measure: async () => await measure(growth, scale) }],
  );
}

/** The value is the whole memory. The note contains the part of an empty process, in which the servers differ. */
async function memory(growth: Growth): Promise<Sample> {
  const small = await growth.at(1);
  const { residentBytes, megabytes } = await growth.at(100);
  const before = `${Math.round(small.residentBytes / MB)} MB with ${small.megabytes} MB`;
  return { value: residentBytes / MB, note: `with ${megabytes} MB of data; ${before}` };
}

async function costBySize(growth: Growth): Promise<Sample> {
  const stops = [await growth.at(1), await growth.at(10), await growth.at(100)];
  const costs = stops.map(({ insert }) => 1e6 / rateOf(insert));
  const text = stops.map(({ megabytes }, i) => `${costs[i]?.toFixed(0)} µs at ${megabytes} MB`);
  const value = (costs[2] ?? Number.NaN) / (costs[0] ?? Number.NaN);
  return { value, note: text.join(', ') };
}

async function restart(growth: Growth): Promise<Sample> {
  const { megabytes } = await growth.at(100);
  const { value, note } = await restarted(growth.cluster);
  return { value, note: `${megabytes} MB; ${note}` };
}

export const GROWTH_PROBES: readonly Probe[] = [
  {
    id: 'memory-all',
    title: 'resident memory of a node with all data',
    unit: 'MB',
    once: true,
    who: WHO,
    subjects: async (stage, scale) => await subjects(stage, scale, memory),
  },
  {
    id: 'flat-size',
    title: 'cost of an insert with all data / with a hundredth of it',
    unit: '×',
    once: true,
    who: WHO,
    subjects: async (stage, scale) => await subjects(stage, scale, costBySize),
  },
  {
    id: 'restart',
    title: 'all nodes killed and started to an acknowledged write',
    unit: 'ms',
    who: WHO,
    subjects: async (stage, scale) => await subjects(stage, scale, restart),
  },
];
