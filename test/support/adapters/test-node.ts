import type * as quorate from '../../../dist/index.js';
import type { QuorateNode } from '../../../dist/index.js';
import { IS_SHORT_TIER } from '../seeds.ts';

/** The long tier takes the node from the bundle, which is another copy of the package than that of the adapters. */
const ENTRY = IS_SHORT_TIER ? '../../../dist/index.js' : '../../../dist/app/quorate.js';

export const { startNode }: typeof quorate = await import(new URL(ENTRY, import.meta.url).href);

/** Starts a node for a test file. Adapters are tested with the built package, because only that contains SQLite. */
export async function startTestNode(): Promise<QuorateNode> {
  const node = await startNode({ temporary: true });
  await node.ready();
  return node;
}
