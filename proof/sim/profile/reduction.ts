import { NO_SLOW_STATEMENTS } from '../twins/statement-times.ts';
import type { Profile } from './profile.ts';
import type { Feature } from './swarm.ts';

function lacking(feature: Feature): (profile: Profile) => Partial<Profile> {
  return ({ swarm }) => ({
    swarm: swarm && { ...swarm, features: swarm.features.filter((each) => each !== feature) },
  });
}

/** Parts of a profile that a run can do without. */
const PARTS = {
  churn: () => ({ churnEveryMs: 0 }),
  damage: () => ({ damageShare: 0 }),
  disaster: () => ({ beyondAtlas: false }),
  'old-disks': () => ({ oldDisksEveryMs: 0 }),
  neighbours: () => ({ secondCluster: false }),
  replicas: () => ({ replicas: undefined }),
  relays: () => ({ relays: undefined }),
  statistics: () => ({ statistics: undefined }),
  production: ({ isLikeProduction }) => (isLikeProduction ? { isLikeProduction: false } : {}),
  loss: ({ network }) => ({ network: { ...network, lossRate: 0 } }),
  repeats: ({ network }) => ({ network: { ...network, replayRate: 0 } }),
  resets: ({ network }) => ({ network: { ...network, resetRate: 0 } }),
  stalls: ({ network }) => ({ network: { ...network, stallRate: 0 } }),
  delays: ({ network }) => ({ network: { ...network, latencyMs: 0.05, jitterMs: 0.05 } }),
  'slow-links': ({ network }) => ({
    network: { ...network, bytesPerMs: Number.POSITIVE_INFINITY },
  }),
  queues: () => ({ ports: { lowestMs: 0, highestMs: 0, holdRate: 0, holdMs: 0 } }),
  'slow-statements': () => ({ slowStatements: NO_SLOW_STATEMENTS }),
  patience: () => ({ patience: 1 }),
  'clock-skew': () => ({ clockSkew: 0 }),
  'slow-disks': () => ({ diskLatencyMs: { min: 0.05, max: 0.2 } }),
  snapshots: () => ({ snapshotEntries: 100_000 }),
  thresholds: ({ swarm }) => ({ swarm: swarm && { ...swarm, thresholds: {} } }),
  workloads: ({ swarm }) => ({ swarm: swarm && { ...swarm, workloads: [] } }),
  concurrent: lacking('concurrent'),
  pipelined: lacking('pipelined'),
  connections: lacking('connections'),
  streams: lacking('streams'),
  'giving-up': lacking('giving-up'),
  tokens: lacking('tokens'),
  tenants: lacking('tenants'),
  renames: lacking('renames'),
  online: lacking('online'),
  feeds: lacking('feeds'),
  locks: lacking('locks'),
} as const satisfies Record<string, (profile: Profile) => Partial<Profile>>;

export type Part = keyof typeof PARTS;

export function isPart(name: string): name is Part {
  return Object.hasOwn(PARTS, name);
}

export const PART_NAMES: readonly Part[] = Object.keys(PARTS).filter(isPart);

/** What is left out of the run of a seed. Everything else stays as it was drawn. */
export interface Reduction {
  /** Numbers of planned faults. */
  readonly skip: readonly number[];
  readonly without: readonly Part[];
  /** Number of clients; undefined = as drawn. */
  readonly clients?: number | undefined;
  /** The name of the only workload. */
  readonly only?: string | undefined;
  /** Time after which the faults end, even if more are planned. */
  readonly endAfterMs?: number | undefined;
}

/** Leaves nothing out. */
export const NO_REDUCTION: Reduction = { skip: [], without: [] };

/** Returns the profile without what is left out. */
export function reduceProfile(profile: Profile, reduction: Reduction): Profile {
  const { without, clients = profile.clients, only = profile.only } = reduction;
  let reduced = profile;
  for (const part of without) reduced = { ...reduced, ...PARTS[part](reduced) };
  return { ...reduced, clients, only };
}

/** Returns the parts that change this profile if they are left out. */
export function partsOf(profile: Profile): readonly Part[] {
  const text = JSON.stringify(profile, plain);
  return PART_NAMES.filter((part) => {
    return JSON.stringify({ ...profile, ...PARTS[part](profile) }, plain) !== text;
  });
}

/** JSON has no Infinity. */
function plain(_: string, value: unknown): unknown {
  return typeof value === 'number' ? String(value) : value;
}

/** Returns the options for the command line. Each begins with a space. */
export function reductionArguments(reduction: Reduction): string {
  const { skip, without, clients, only, endAfterMs } = reduction;
  return [
    skip.length > 0 && ` --skip ${ranges(skip)}`,
    without.length > 0 && ` --without ${without.join()}`,
    clients !== undefined && ` --clients ${clients}`,
    only !== undefined && ` --only ${only}`,
    endAfterMs !== undefined && ` --end-after ${endAfterMs / 1000}`,
  ]
    .filter(Boolean)
    .join('');
}

/** Writes 1,2,3,7 as 1..3,7. */
function ranges(numbers: readonly number[]): string {
  const found: { readonly from: number; to: number }[] = [];
  for (const number of [...numbers].sort((a, b) => a - b)) {
    const last = found.at(-1);
    if (last?.to === number - 1) last.to = number;
    else found.push({ from: number, to: number });
  }
  return found.map(({ from, to }) => (from === to ? `${from}` : `${from}..${to}`)).join();
}

/** Reads such a text; undefined for any other. */
export function parseRanges(text: string): number[] | undefined {
  const numbers: number[] = [];
  for (const part of text.split(',').filter(Boolean)) {
    const range = /^(\d{1,6})(?:\.\.(\d{1,6}))?$/.exec(part);
    if (range === null) return undefined;
    const from = Number(range[1]);
    const to = range[2] === undefined ? from : Number(range[2]);
    for (let number = from; number <= to; number++) numbers.push(number);
  }
  return numbers;
}
