import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { votersAmong } from './members.ts';
import { freePort, NodeProcess } from './processes.ts';

/** Starts a cluster of three voters in `root`, which are killed when the test ends. */
export async function startThreeProcesses(root: string): Promise<NodeProcess[]> {
  const nodes: NodeProcess[] = [];
  for (const name of ['a', 'b', 'c']) {
    const joins = nodes.slice(0, 1).flatMap(({ address }) => ['--join', address]);
    const node = NodeProcess.inPlace(await freePort(), join(root, name), joins);
    onTestFinished(async () => void (await node.stop('SIGKILL')));
    await node.start();
    nodes.push(node);
  }
  await votersAmong(nodes[0].address, 3);
  return nodes;
}
