import type { CuttingNode } from '../../../src/core/node/snapshots/cut-task.ts';
import { StorageMeter } from '../../../src/core/node/snapshots/storage-meter.ts';

/** Adds a real `StorageMeter` to a stand-in for a node. */
export function withMeter(standIn: object): CuttingNode {
  const node = standIn as CuttingNode;
  return { ...node, storage: new StorageMeter(node) };
}
