import { basename } from 'node:path';
import { afterAll, expect } from 'vitest';
import type * as quorate from '../../../dist/index.js';
import type { QuorateNode } from '../../../dist/index.js';
import { must } from '../../../src/common/base/index.ts';
import { FIRST_SEED, IS_BRIEF, IS_SHORT_TIER } from '../seeds.ts';
import { type Access, OPTIONS_ONLY, SeededCluster } from '../settings/seeded-cluster.ts';

/** The long tier takes the node from the bundle, which is another copy of the package than that of the adapters. */
const ENTRY = IS_SHORT_TIER ? '../../../dist/index.js' : '../../../dist/app/quorate.js';

export const { startNode }: typeof quorate = await import(new URL(ENTRY, import.meta.url).href);

/** Starts a temporary node. Adapters are tested with the built package, because only that contains SQLite. */
export async function startTestNode(): Promise<QuorateNode> {
  const node = await startNode({ temporary: true });
  await node.ready();
  return node;
}

/**
 * Starts a node for the tests of the calling file. In `npm test` it is temporary, which is quick. Otherwise it has drawn
 * settings, and the file's name is part of their seed, so that the files differ.
 */
export async function nodeForFile(): Promise<{ node: QuorateNode; access: Access }> {
  if (IS_BRIEF) {
    const node = await startTestNode();
    afterAll(() => node.close());
    return { node, access: { servers: [node.address] } };
  }
  const name = basename(must(expect.getState().testPath));
  const seed = Buffer.from(name).reduce((sum, byte) => sum + byte, FIRST_SEED);
  const cluster = new SeededCluster(seed, { fixed: OPTIONS_ONLY, startNode });
  await cluster.prepare();
  return { node: cluster.member, access: cluster.access };
}
