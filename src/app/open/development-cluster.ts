import process from 'node:process';
import { messageOf, must, Notice } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import type { WatchingNode } from '../running-node.ts';
import type { ClusterSettings, Environment } from '../variables/cluster-variables.ts';
import { developmentSettingsOf } from '../variables/mode.ts';
import { openConfiguredClient } from './configured-client.ts';
import { takeOverNode } from './configured-node.ts';
import { startDevelopmentNode, startOrFindNode } from './development-node.ts';
import { clusterOfClient, clusterOfMember, log, type ProcessCluster } from './process-cluster.ts';

/** Runs the development node of the working directory, or follows the process that does. */
export async function openDevelopmentCluster(environment: Environment): Promise<ProcessCluster> {
  const settings = developmentSettingsOf(environment, process.cwd());
  const start = (): Promise<WatchingNode | undefined> => startDevelopmentNode(settings, log);
  const { address, node } = await startOrFindNode(settings, log, start);
  if (node !== undefined) return clusterOfMember(node);
  return followNode({ ...settings, servers: [address] }, start);
}

/** Becomes a client of another process's node, and calls `start` when that has ended. */
function followNode(
  settings: ClusterSettings,
  start: () => Promise<WatchingNode | undefined>,
): ProcessCluster {
  const client = openConfiguredClient(settings);
  const notice = new Notice(systemClock, log);
  const succeed = (): Promise<ProcessCluster | undefined> =>
    start().then(
      (node) => node && clusterOfMember(node),
      (error: unknown) => {
        notice.log(`cannot take over the development database: ${messageOf(error)}`);
        return undefined;
      },
    );
  const closing = new AbortController();
  const { dir } = must(settings.development);
  const successor = takeOverNode(dir, succeed, closing.signal).catch(() => undefined);
  const close = async (): Promise<void> => {
    closing.abort();
    await client.close();
    await (await successor)?.close();
  };
  return { ...clusterOfClient(client), close };
}
