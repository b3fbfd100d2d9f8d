import {
  type Random,
  randomBelow,
  THRESHOLDS,
  type ThresholdName,
} from '../../../src/common/base/index.ts';
import type { StatisticsThreshold } from './statistics-plan.ts';
import type { Pick } from './trial.ts';

/** What a seed of the profile `swarm` may use. Each is on in about half of the seeds, whatever the others are. */
export const FEATURES = [
  'faults',
  'concurrent',
  'pipelined',
  'connections',
  'streams',
  'giving-up',
  'tokens',
  'tenants',
  'renames',
  'online',
  'feeds',
  'locks',
  'restores',
] as const;
export type Feature = (typeof FEATURES)[number];

type SwarmThreshold = Exclude<ThresholdName, StatisticsThreshold>;

/** The values from which a seed draws, for each threshold that it makes tiny. */
const TINY: Readonly<Record<SwarmThreshold, readonly number[]>> = {
  firstSliceMs: [0.01, 0.03, 0.2],
  sliceMinMs: [0.01, 0.1],
  sliceMaxMs: [0.05, 0.3],
  quantumMs: [0.01, 0.1],
  suspendedStatements: [1, 2],
  readerConnections: [1, 2, 4],
  drafts: [1, 2],
  draftBytes: [200, 600, 2_000],
  progressOperations: [10, 40, 200],
  rowsBatchBytes: [1, 1_000, 4_000],
  requestedBatches: [1, 2],
  shortReadPages: [1, 4],
  shortTransactions: [1, 2],
  forkPages: [1, 4],
  temporaryBufferBytes: [1, 5_000],
  cachedStatementBytes: [1, 2_000],
  idleSessionConnections: [1, 2],
  exploredPages: [1, 2],
};

const SWARM_THRESHOLDS = Object.keys(TINY) as readonly SwarmThreshold[];
export const THRESHOLD_NAMES = Object.keys(THRESHOLDS) as readonly ThresholdName[];

/** The workloads of other profiles that a seed may run too, each with the feature that it needs. */
const WORKLOADS: Readonly<Record<string, Feature | undefined>> = {
  rows: undefined,
  counter: undefined,
  bank: undefined,
  lists: undefined,
  registers: undefined,
  versions: undefined,
  claims: undefined,
  schemas: undefined,
  elements: undefined,
  foreign: undefined,
  ledger: undefined,
  gauges: undefined,
  concurrent: 'concurrent',
  pipelines: 'pipelined',
  connections: 'connections',
  aborts: 'giving-up',
  listeners: 'feeds',
  coordination: 'locks',
  copies: 'restores',
  replacements: 'restores',
};
const PLAIN_WORKLOAD_SHARE = 0.15;

/** What a seed of the profile `swarm` draws. */
export interface Swarm {
  readonly features: readonly Feature[];
  readonly workloads: readonly string[];
  /** The thresholds that are tiny. */
  readonly thresholds: Readonly<Partial<Record<ThresholdName, number>>>;
}

export function drawSwarm(random: Random, pick: Pick): Swarm {
  // Some seeds have few features, which then get all the time, and some have nearly all.
  const share = pick(0.3, 0.55, 0.8);
  const features = FEATURES.filter(() => random.float() < share);
  const workloads = Object.entries(WORKLOADS)
    .filter(([, feature]) => {
      if (feature === undefined) return random.float() < PLAIN_WORKLOAD_SHARE;
      return random.float() < 0.5 && features.includes(feature);
    })
    .map(([name]) => name);
  const tinyShare = pick(0.5, 0.9);
  const thresholds = SWARM_THRESHOLDS.filter(() => random.float() < tinyShare).map(
    (name) => [name, TINY[name][randomBelow(random, TINY[name].length)]] as const,
  );
  return { features, workloads, thresholds: Object.fromEntries(thresholds) };
}
