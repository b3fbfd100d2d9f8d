import { type Random, randomBelow } from '../../../src/common/base/index.ts';

/** Kinds of faults. Damage of disks and membership changes are in world/churn.ts, one after another. */
export const FAULT_KINDS = [
  'kill',
  'power',
  'crash-in-call',
  'disk-error',
  'disk-full',
  'disk-slow',
  'partition',
  'isolate-leader',
  'pause',
  'transfer',
  'slow-statement',
  'depose-busy-leader',
  'disk-hang',
  'vanish',
  'black-hole',
  'narrow-link',
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** Relative probability of each kind; missing = never. */
export type FaultWeights = Partial<Record<FaultKind, number>>;

/** A planned fault. All its details come from its own random numbers, so others may be left out without changing it. */
export interface PlannedFault {
  readonly number: number;
  /** Simulated time from the beginning of the faults. */
  readonly atMs: number;
  readonly kind: FaultKind;
  readonly seed: number;
}

/**
 * Returns all faults of a run in order, with exponentially distributed pauses between them; the first one comes early.
 */
export function planFaults(
  random: Random,
  weights: FaultWeights,
  everyMs: number,
  durationMs: number,
): PlannedFault[] {
  const faults: PlannedFault[] = [];
  let atMs = random.float() * Math.min(everyMs, durationMs / 2);
  while (atMs < durationMs) {
    const kind = drawKind(random, weights);
    if (kind === undefined) break;
    faults.push({ number: faults.length + 1, atMs, kind, seed: random.uint32() });
    atMs += around(random, everyMs);
  }
  return faults;
}

function drawKind(random: Random, weights: FaultWeights): FaultKind | undefined {
  const total = FAULT_KINDS.reduce((sum, kind) => sum + (weights[kind] ?? 0), 0);
  let left = random.float() * total;
  for (const kind of FAULT_KINDS) {
    left -= weights[kind] ?? 0;
    if (left < 0) return kind;
  }
  return undefined;
}

/**
 * Switches each kind off, or on with a weak or strong weight. If every kind were always a little on, bugs that need a
 * strong one would stay hidden.
 */
export function drawWeights(random: Random, kinds: readonly FaultKind[]): FaultWeights {
  const weights: FaultWeights = {};
  for (const kind of kinds) {
    const weight = [0, 0, 1, 4][randomBelow(random, 4)];
    if (weight > 0) weights[kind] = weight;
  }
  if (Object.keys(weights).length === 0) weights[kinds[randomBelow(random, kinds.length)]] = 1;
  return weights;
}

/** Exponentially distributed. */
export function around(random: Random, meanMs: number): number {
  return -Math.log(1 - random.float()) * meanMs;
}
