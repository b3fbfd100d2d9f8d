import { type NodeId, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { timersOf } from '../../../src/core/node/index.ts';
import { CALM_NETWORK, type NetworkFaults } from '../twins/network.ts';
import type { PortDelays } from '../twins/ports.ts';
import { NO_SLOW_STATEMENTS, type SlowStatements } from '../twins/statement-times.ts';
import { drawWeights, FAULT_KINDS, type FaultKind, type FaultWeights } from './fault-plan.ts';
import type { RelayPlan } from './relay-plan.ts';
import type { ReplicaPlan } from './replica-plan.ts';
import type { StatisticsPlan } from './statistics-plan.ts';
import { drawSwarm, type Swarm } from './swarm.ts';
import { drawDrain, drawTrial, type Pick, type Trial } from './trial.ts';

/** Everything that one seed draws: mild and harsh runs, slow disks, long queues between threads. */
export interface Profile {
  /** At the beginning. */
  readonly nodes: number;
  /** Most addresses, and so machines. */
  readonly addresses: number;
  readonly clients: number;
  readonly electionTimeoutMs: number;
  /**
   * The election timeout of every third node is longer by this factor. As a leader that is cut off, such a node goes on
   * taking requests for a while after the others have replaced it.
   */
  readonly patience: number;
  readonly heartbeatMs: number;
  readonly snapshotEntries: number;
  readonly segmentBytes: number;
  /** Pages in one log entry. Default: the seed draws them, and mostly very few. */
  readonly entryPages?: number | undefined;
  /** Default: the seed draws 'format 2' or 'switching'. */
  readonly formats?: FormatPlan | undefined;
  readonly network: NetworkFaults;
  readonly diskLatencyMs: { readonly min: number; readonly max: number };
  readonly ports: PortDelays;
  readonly slowStatements: SlowStatements;
  /** Clocks run too fast or too slow by up to this share. */
  readonly clockSkew: number;
  /** Greatest jump of wall clocks, forward and back. Default: 0. */
  readonly wallJumpMs?: number | undefined;
  readonly faultWeights: FaultWeights;
  /** Mean time between two faults. */
  readonly faultEveryMs: number;
  /** Mean downtime of a process. */
  readonly downMs: number;
  readonly partitionMs: number;
  readonly thinkMs: number;
  /** Name of the only workload. Default: the seed draws a mix. */
  readonly only?: string | undefined;
  /** Whether clients also run concurrent transactions. */
  readonly isConcurrent?: boolean | undefined;
  /** Mean time between two membership changes; 0 = none. */
  readonly churnEveryMs: number;
  /** Share of these changes that begin with a damaged or emptied disk. */
  readonly damageShare: number;
  /**
   * Whether most disks are damaged at the same time, once in the run. Then the cluster need not survive, but must not
   * return wrong data.
   */
  readonly beyondAtlas: boolean;
  /** Mean time between copying disks, or setting machines back to such copies; 0 = never. */
  readonly oldDisksEveryMs: number;
  /** Whether nodes of another cluster get the addresses of machines that are down. */
  readonly secondCluster: boolean;
  /** Whether the clients write beside an online migration, which decides how long the run takes. */
  readonly migratesOnline?: boolean | undefined;
  /** Whether the clients insert faster than the first batches of a migration copy, until it has ended. */
  readonly outrunsMigration?: boolean | undefined;
  /** Whether some statements meet a defect wherever they run. The run has no other faults. */
  readonly hasDefects?: boolean | undefined;
  /** Default: that of the product. */
  readonly transactionBytes?: number | undefined;
  /** Checks the health signals in one scenario, which decides how long the run takes. */
  readonly trial?: Trial | undefined;
  /** The features that the run mixes, and its tiny thresholds. */
  readonly swarm?: Swarm | undefined;
  /** Replicas that come and go beside the members. */
  readonly replicas?: ReplicaPlan | undefined;
  /** Links of single clients that fail, and relays that die. Without it, nobody relays. */
  readonly relays?: RelayPlan | undefined;
  /**
   * Whether every node has an encrypted disk, more data than memory, and threads that share pages through messages.
   * Clients then also store large values.
   */
  readonly isLikeProduction?: boolean | undefined;
  /** The thresholds of automatic statistics that differ from the usual ones; undefined = the nodes turn them off. */
  readonly statistics?: StatisticsPlan | undefined;
}

/** Whether the run has no faults of hosts or links, so that no client is ever cut off. */
export function isFaultless({ swarm, hasDefects }: Profile): boolean {
  return hasDefects === true || swarm?.features.includes('faults') === false;
}

/**
 * The log formats of a run. 'switching': each start of a node draws its setting. 'format 1 joiners': some new members do
 * not know format 2. 'wrong deltas': programs send some, and one replica finds some. 'timed': commit times are checked.
 */
export type FormatPlan =
  'format 1' | 'format 2' | 'switching' | 'format 1 joiners' | 'wrong deltas' | 'timed';

/** Whether `Profile.patience` applies to a node. */
export function isPatient(id: NodeId): boolean {
  return id % 3n === 1n;
}

export const PROFILE_NAMES = [
  'mixed',
  'calm',
  'network',
  'disk',
  'membership',
  'threads',
  'clock',
  'beyond-atlas',
  'migrations',
  'old-disks',
  'two-clusters',
  'reads',
  'slow-statements',
  'pipelines',
  'signals',
  'formats',
  'concurrent',
  'online',
  'catch-up',
  'swarm',
  'spares',
  'defects',
  'drains',
] as const;
export type ProfileName = (typeof PROFILE_NAMES)[number];

/**
 * Most operations of all clients together. Most bugs need faults rather than load, so most seeds are cheap. Some have
 * more load, for bugs that only full queues show.
 */
const OPERATIONS_PER_SECOND = [4, 6, 8, 8, 10, 12, 16, 50] as const;

const YEAR_MS = 365 * 86_400_000;

/**
 * Draws a profile, because fixed mild ones miss bugs. `mixed` has some of everything, differently for each seed. The
 * others concentrate on what their name says. `calm` has almost no faults, for measurements.
 */
export function drawProfile(random: Random, name: ProfileName = 'mixed'): Profile {
  const pick: Pick = (...choices) => choices[randomBelow(random, choices.length)];
  const profile = drawMixed(random, pick);
  const quiet = {
    ports: { lowestMs: 0, highestMs: 0, holdRate: 0, holdMs: 0 },
    slowStatements: NO_SLOW_STATEMENTS,
    clockSkew: 0,
  };
  const still = { churnEveryMs: 0, damageShare: 0 };
  const weights = (...kinds: FaultKind[]): FaultWeights => drawWeights(random, kinds);
  switch (name) {
    case 'mixed':
      return profile;
    case 'calm':
      return {
        ...profile,
        ...quiet,
        ...still,
        nodes: 3,
        addresses: 3,
        network: { ...CALM_NETWORK, latencyMs: 0.5, jitterMs: 0.2 },
        diskLatencyMs: { min: 0.05, max: 2 },
        ...timersOf({}),
        patience: 1,
        faultWeights: { kill: 1 },
        faultEveryMs: 20_000,
      };
    case 'network':
      return {
        ...profile,
        ...quiet,
        ...still,
        network: drawNetwork(pick, true),
        faultWeights: weights(
          'partition',
          'isolate-leader',
          'pause',
          'transfer',
          'vanish',
          'black-hole',
          'narrow-link',
        ),
      };
    case 'disk':
      return {
        ...profile,
        ...quiet,
        churnEveryMs: pick(3000, 6000),
        damageShare: 0.7,
        faultWeights: weights(
          'power',
          'crash-in-call',
          'disk-error',
          'disk-full',
          'disk-slow',
          'disk-hang',
        ),
      };
    case 'membership':
      return {
        ...profile,
        ...quiet,
        churnEveryMs: pick(500, 1500, 3000),
        damageShare: pick(0, 0.3),
      };
    case 'threads':
      return {
        ...profile,
        ...still,
        ports: {
          lowestMs: 0,
          highestMs: pick(1, 10, 50),
          holdRate: pick(0.05, 0.3),
          holdMs: pick(10, 100, 1000),
        },
        faultWeights: weights('isolate-leader', 'partition', 'transfer', 'kill', 'pause'),
      };
    case 'beyond-atlas':
      return { ...profile, ...still, nodes: pick(3, 5), addresses: 5, beyondAtlas: true };
    case 'migrations':
      // With wrong clocks, leases of participants would end at other times than the checker assumes.
      return {
        ...profile,
        ...still,
        only: 'upgrades',
        clockSkew: 0,
        nodes: pick(3, 3, 3, 1, 5),
        addresses: 5,
        clients: pick(4, 8),
        thinkMs: pick(400, 800, 1200),
      };
    case 'old-disks':
      return {
        ...profile,
        ...still,
        nodes: pick(3, 3, 5),
        addresses: 5,
        oldDisksEveryMs: pick(1000, 2000),
        faultWeights: weights('isolate-leader', 'partition', 'transfer', 'kill', 'power', 'pause'),
      };
    case 'two-clusters': {
      const nodes = pick(1, 3, 3, 5);
      return { ...profile, ...quiet, ...still, nodes, addresses: nodes, secondCluster: true };
    }
    case 'reads':
      return {
        ...profile,
        only: 'gauges',
        nodes: 3,
        addresses: 4,
        clients: 8,
        thinkMs: pick(300, 600),
        ...timersOf({
          electionTimeoutMs: profile.electionTimeoutMs,
          heartbeatMs: pick(50, undefined),
        }),
        churnEveryMs: pick(0, 0, 1500),
        damageShare: 0,
        faultEveryMs: pick(500, 1500),
        downMs: pick(20, 500),
        partitionMs: pick(300, 1500),
        faultWeights: weights(
          'partition',
          'isolate-leader',
          'pause',
          'transfer',
          'kill',
          'disk-slow',
          'disk-hang',
          'black-hole',
        ),
      };
    case 'slow-statements':
      return {
        ...profile,
        ...still,
        only: pick('gauges', 'gauges', 'gauges', 'lists', 'registers', undefined),
        nodes: pick(3, 3, 3, 3, 3, 5),
        addresses: 5,
        clients: 8,
        thinkMs: pick(200, 400),
        network: { ...CALM_NETWORK, latencyMs: pick(0.05, 0.5, 5), jitterMs: pick(0.05, 2) },
        patience: pick(3, 6),
        slowStatements: { rate: pick(0.02, 0.1, 0.3), longestMs: pick(100, 1000, 8000) },
        faultEveryMs: pick(1500, 3000),
        faultWeights: {
          ...weights('isolate-leader', 'transfer', 'kill', 'pause', 'slow-statement'),
          'depose-busy-leader': 4,
        },
      };
    case 'pipelines':
      return {
        ...profile,
        ...still,
        only: 'pipelines',
        nodes: pick(3, 3, 3, 1, 5),
        addresses: 5,
        clients: 6,
        thinkMs: pick(400, 800),
        entryPages: pick(6, 64, 64),
        faultEveryMs: pick(800, 2000),
        downMs: pick(100, 1000),
        partitionMs: pick(300, 1500),
      };
    case 'concurrent': {
      const only = pick('upgrades', 'cancellations', ...Array<string>(6).fill('concurrent'));
      return {
        ...profile,
        ...still,
        only,
        isConcurrent: true,
        clockSkew: only === 'upgrades' ? 0 : profile.clockSkew,
        nodes: pick(3, 3, 3, 3, 1),
        addresses: 3,
        clients: 5,
        thinkMs: pick(300, 600),
        ...timersOf({ electionTimeoutMs: profile.electionTimeoutMs }),
        entryPages: pick(6, 64, 64),
        faultEveryMs: pick(1000, 2500),
        downMs: pick(100, 1000),
        partitionMs: pick(300, 1500),
        faultWeights: { ...profile.faultWeights, 'isolate-leader': 1 },
      };
    }
    case 'online':
      // Each kill costs an election, and each batch a commit. With slow hosts, a seed would take minutes.
      return {
        ...profile,
        ...quiet,
        ...still,
        ...timersOf({ electionTimeoutMs: 600, heartbeatMs: 200 }),
        patience: 1,
        migratesOnline: true,
        transactionBytes: 192 * 1024,
        entryPages: pick(16, 24),
        isConcurrent: true,
        nodes: pick(3, 3, 3, 1),
        addresses: 3,
        clients: 4,
        thinkMs: pick(40, 100),
        network: {
          ...CALM_NETWORK,
          latencyMs: pick(0.5, 5),
          jitterMs: 2,
          resetRate: pick(0, 0.0005),
        },
        diskLatencyMs: { min: 0.05, max: pick(0.2, 2) },
        segmentBytes: 256 * 1024,
        snapshotEntries: pick(64, 256, 100_000),
        faultWeights: weights(
          'partition',
          'isolate-leader',
          'transfer',
          'kill',
          'power',
          'crash-in-call',
          'pause',
        ),
        faultEveryMs: pick(2500, 10_000),
        downMs: pick(100, 500),
        partitionMs: pick(300, 1500),
      };
    case 'catch-up':
      return {
        ...profile,
        ...quiet,
        ...still,
        ...timersOf({ electionTimeoutMs: 600, heartbeatMs: 200 }),
        patience: 1,
        outrunsMigration: true,
        entryPages: 32,
        nodes: pick(3, 3, 1),
        addresses: 3,
        clients: 3,
        thinkMs: 1,
        network: { ...CALM_NETWORK, latencyMs: pick(0.5, 5) },
        diskLatencyMs: { min: 0.05, max: pick(0.2, 2) },
        segmentBytes: 1024 * 1024,
        snapshotEntries: 100_000,
        faultWeights: weights('transfer', 'kill'),
        faultEveryMs: pick(10_000, 30_000),
        downMs: 500,
      };
    case 'swarm': {
      const swarm = drawSwarm(random, pick);
      const hasFaults = swarm.features.includes('faults');
      const nodes = pick(1, 3, 3);
      return {
        ...profile,
        ...still,
        ...timersOf({ electionTimeoutMs: 800 }),
        swarm,
        isConcurrent: swarm.features.includes('concurrent'),
        nodes,
        // An address without a node is a fault too.
        addresses: hasFaults ? 3 : nodes,
        clients: pick(2, 4),
        thinkMs: pick(150, 300),
        patience: 1,
        network: hasFaults ? profile.network : { ...CALM_NETWORK, latencyMs: pick(0.05, 0.5, 5) },
        diskLatencyMs: { min: 0.05, max: pick(0.2, 2) },
        ports: {
          lowestMs: 0,
          highestMs: pick(0, 1),
          holdRate: pick(0.05, 0.3, 0.6),
          holdMs: pick(2, 10),
        },
        slowStatements: { rate: pick(0, 0.05), longestMs: hasFaults ? 1000 : 20 },
        entryPages: pick(6, 64, 64),
        segmentBytes: 256 * 1024,
        faultWeights: hasFaults ? profile.faultWeights : {},
        faultEveryMs: pick(1000, 2500),
        downMs: pick(100, 1000),
        partitionMs: pick(300, 1500),
      };
    }
    case 'signals':
    case 'spares':
    case 'drains': {
      const spares = name === 'spares' ? pick(1, 2) : 0;
      const trial = name === 'drains' ? drawDrain(pick) : drawTrial(pick, spares);
      const nodes = pick(3, 3, 5);
      // Full load on fast hosts would be too many writes to simulate.
      const latencyMs = trial.load === 'full' ? 10 : pick(0.05, 0.5, 10);
      return {
        ...profile,
        ...quiet,
        ...still,
        ...timersOf({}),
        trial,
        formats: 'format 2',
        nodes,
        addresses: nodes + trial.standBys + trial.spares,
        clients: trial.load === 'idle' ? 0 : 2,
        thinkMs: 1000,
        network: { ...CALM_NETWORK, latencyMs, jitterMs: latencyMs },
        diskLatencyMs: { min: 0.05, max: pick(2, 20) },
        // With a new segment for every few entries, a follower under full load could never catch up.
        segmentBytes: 256 * 1024,
        clockSkew: pick(0, 0.01),
        patience: 1,
        faultWeights: {},
      };
    }
    case 'formats': {
      const formats = pick(
        'switching',
        'format 1 joiners',
        'wrong deltas',
        'wrong deltas',
        'timed',
      );
      const nodes = pick(3, 3, 5);
      return {
        ...profile,
        formats,
        nodes,
        addresses: nodes + 1,
        entryPages: pick(6, 64, 64),
        wallJumpMs: formats === 'timed' ? YEAR_MS : 0,
        churnEveryMs: formats === 'wrong deltas' ? 0 : pick(1500, 3000),
        damageShare: 0,
        faultEveryMs: pick(1000, 2500),
        faultWeights: {
          ...weights('isolate-leader', 'partition', 'transfer', 'power', 'crash-in-call'),
          kill: 2,
        },
      };
    }
    case 'defects':
      // A client that misses the final error of its statement may rightly take it to the next node.
      return {
        ...profile,
        ...still,
        ...timersOf({ electionTimeoutMs: 600 }),
        hasDefects: true,
        isConcurrent: true,
        nodes: 3,
        addresses: 3,
        clients: 6,
        thinkMs: pick(800, 1600),
        patience: 1,
        network: { ...CALM_NETWORK, latencyMs: pick(0.05, 0.5, 5), jitterMs: pick(0.05, 2) },
        diskLatencyMs: { min: 0.05, max: pick(0.2, 2) },
        ports: { lowestMs: 0, highestMs: pick(0, 1), holdRate: pick(0, 0.1), holdMs: 10 },
        slowStatements: NO_SLOW_STATEMENTS,
        faultWeights: {},
      };
    case 'clock':
      return { ...profile, ...still, clockSkew: pick(0.05, 0.3, 0.6), wallJumpMs: YEAR_MS };
  }
}

function drawMixed(random: Random, pick: Pick): Profile {
  const diskMs = pick(0.2, 2, 20, 80);
  const clients = pick(2, 4, 8);
  const nodes = pick(1, 3, 3, 3, 3, 5);
  const churnEveryMs = pick(0, 0, 1500, 5000);
  // A vote takes two durable writes of several disk calls each. With a shorter timeout no node would ever be elected.
  const electionTimeoutMs = diskMs > 20 ? 800 : pick(300, 800);
  return {
    nodes,
    addresses: nodes === 1 ? 3 : nodes + 1,
    clients,
    electionTimeoutMs,
    heartbeatMs: pick(50, timersOf({ electionTimeoutMs }).heartbeatMs),
    snapshotEntries: pick(32, 64, 256, 100_000),
    segmentBytes: pick(16, 64, 64, 256) * 1024,
    network: drawNetwork(pick, false),
    diskLatencyMs: { min: 0.05, max: diskMs },
    ports: {
      lowestMs: 0,
      highestMs: pick(0, 0.1, 1, 10),
      holdRate: pick(0, 0, 0.02, 0.1),
      holdMs: pick(5, 50, 500),
    },
    clockSkew: pick(0, 0, 0.01, 0.2),
    faultWeights: drawWeights(random, FAULT_KINDS),
    faultEveryMs: pick(1000, 2500, 5000, 10_000),
    downMs: pick(200, 2000, 8000),
    partitionMs: pick(500, 2500, 8000),
    thinkMs: (clients * 1000) / pick(...OPERATIONS_PER_SECOND),
    // A single node gets other members only by joins.
    churnEveryMs: nodes === 1 ? pick(1500, 3000) : churnEveryMs,
    damageShare: pick(0, 0.2, 0.5),
    beyondAtlas: false,
    oldDisksEveryMs: 0,
    secondCluster: false,
    patience: pick(1, 1, 1, 3),
    slowStatements: { rate: pick(0, 0, 0.02, 0.1), longestMs: pick(100, 8000) },
  };
}

function drawNetwork(pick: Pick, harsh: boolean): NetworkFaults {
  return {
    latencyMs: pick(0.05, 0.5, 5, harsh ? 20 : 0.5),
    jitterMs: pick(0.05, 2, 20),
    stallRate: pick(harsh ? 0.005 : 0, 0.001, 0.02),
    stallMs: pick(50, 500, 2000),
    resetRate: pick(0, 0.0005, 0.005),
    lossRate: pick(0, 0, 0.0005, harsh ? 0.005 : 0.001),
    replayRate: pick(0, 0, 0.001, harsh ? 0.02 : 0.002),
    bytesPerMs: pick(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 10_000, 300),
  };
}
