import { type QuorateNode, startNode } from '../../../dist/index.js';

/** Starts a node for a test file. Adapters are tested with the built package, because only that contains SQLite. */
export async function startTestNode(): Promise<QuorateNode> {
  const node = await startNode({ temporary: true });
  await node.ready();
  return node;
}
