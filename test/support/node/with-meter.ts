import type { CuttingNode } from '../../../src/core/node/snapshots/cut-task.ts';
import { StorageMeter } from '../../../src/core/node/snapshots/storage-meter.ts';
import { WriteThrottle } from '../../../src/core/node/snapshots/write-throttle.ts';

/** Adds a real `StorageMeter` and `WriteThrottle` to a stand-in for a node. */
export function withMeter(standIn: object): CuttingNode {
  const node = standIn as CuttingNode;
  const throttle = new WriteThrottle({
    ...node,
    fullDisk: { lackedSpace: () => undefined },
    updateGate: () => undefined,
  });
  return { ...node, throttle, storage: new StorageMeter(node) };
}
