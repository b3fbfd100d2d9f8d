import {
  type DiskCall,
  type DiskFault,
  type DiskView,
  SimulatedDisk,
} from '../../../proof/sim/twins/disk.ts';
import { type Random, SeededRandom } from '../../../src/common/base/index.ts';

/** One way in which a disk call can fail, and what happens after it. */
export interface Way {
  readonly name: string;
  readonly fault: DiskFault;
  /** Whether all later calls fail, too. */
  readonly persistent?: boolean;
  /** Whether only calls that need space can fail like this. */
  readonly space?: boolean;
}

/** The faults of a disk that a log must survive. */
export const WAYS: readonly Way[] = [
  { name: 'EIO', fault: { kind: 'error', code: 'EIO' } },
  { name: 'EIO from then on', fault: { kind: 'error', code: 'EIO' }, persistent: true },
  { name: 'ENOSPC', fault: { kind: 'error', code: 'ENOSPC' } },
  {
    name: 'ENOSPC from then on',
    fault: { kind: 'error', code: 'ENOSPC' },
    persistent: true,
    space: true,
  },
  { name: 'a short write, then EIO', fault: { kind: 'short', code: 'EIO' } },
  { name: 'a short write, then ENOSPC', fault: { kind: 'short', code: 'ENOSPC' } },
  { name: 'EIO and lost pages', fault: { kind: 'lost', code: 'EIO' } },
  { name: 'power loss before', fault: { kind: 'crash-before' } },
  { name: 'power loss after', fault: { kind: 'crash-after' } },
];

const SPACE = new Set(['create', 'write', 'write-durable', 'allocate']);

/** Whether this fault is more than a plain error for a call of this kind. */
export function applies(way: Way, call: DiskCall): boolean {
  const { kind } = way.fault;
  if (kind === 'short') return SPACE.has(call.kind) && call.kind !== 'create';
  if (kind === 'lost') return call.kind === 'write-durable' || call.kind === 'sync';
  return !way.space || SPACE.has(call.kind);
}

/** Returns a fault hook that makes the call with this number fail. */
export function failing(way: Way, number: number): (call: DiskCall) => DiskFault | undefined {
  return (call) => {
    const due = way.persistent ? call.number >= number : call.number === number;
    return due && applies(way, call) ? way.fault : undefined;
  };
}

/**
 * Draws what a crash leaves. The first two draws are the extremes: no unsynced change survives; all content but no
 * change of a name survives.
 */
export function drawOf(draw: number, seed: number): Random {
  if (draw > 1) return new SeededRandom(seed);
  const value = draw === 0 ? 0 : 1 - 2 ** -32;
  return { float: () => value, uint32: () => Math.floor(value * 2 ** 32) };
}

/** The files of a disk, with which any number of tests can begin. */
export type Image = readonly (readonly [name: string, content: Uint8Array])[];

export function imageOf(disk: SimulatedDisk): Image {
  return disk.names().map((name) => [name, disk.image(name).content.slice()] as const);
}

/** Returns a disk with these files, all durable. */
export function diskWith(image: Image, random: Random, view?: DiskView): SimulatedDisk {
  const disk = new SimulatedDisk({ random, view });
  for (const [name, content] of image) disk.put(name, content);
  return disk;
}
