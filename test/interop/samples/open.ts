import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type NodeOptions, type QuorateNode, startNode } from '../../../src/index.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { type ReleaseName, succeed } from '../earlier-releases.ts';
import { archiveOf, type Sample, STORED_ADDRESSES } from './sample.ts';

/** Unpacks a sample into a new folder in `root`, and returns that folder. */
export async function unpack(root: string, release: ReleaseName, sample: Sample): Promise<string> {
  const folder = mkdtempSync(join(root, `${release}-${sample.name}-`));
  await succeed(['tar', '-xJf', archiveOf(release, sample), '-C', folder]);
  return folder;
}

/** Returns a value that `SampleWriter.note` has stored. */
export function noted(folder: string, name: string): number {
  return JSON.parse(readFileSync(join(folder, `${name}.json`), 'utf8'));
}

/** Starts this release on a single node's directory. The node keeps its address, but listens on a free port. */
export async function openDirectory(
  dir: string,
  options: Partial<NodeOptions> = {},
): Promise<QuorateNode> {
  const place = { dir, address: STORED_ADDRESSES[0], bind: await freeAddress() };
  // Without threads a node starts much faster, but a statement may take only half of the election timeout.
  const settings = { threads: false, electionTimeoutMs: 30_000 };
  return await startNode({ ...place, ...settings, log: () => undefined, ...options });
}

/** Like `openDirectory`, but moves the node to a free address, which clients can dial. */
export async function moveDirectory(dir: string): Promise<QuorateNode> {
  const address = await freeAddress();
  const node = await openDirectory(dir, { address, bind: address, moved: true });
  await node.ready();
  return node;
}
