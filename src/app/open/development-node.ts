/* The first process of a project runs the development node. Later ones are its clients, and take over when it ends. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { dirname } from 'node:path';
import {
  codeOf,
  type Logger,
  must,
  Notice,
  parseAddress,
  pause,
  QuorateError,
} from '../../common/base/index.ts';
import { directoryId, openNetwork, systemClock } from '../../common/platform/index.ts';
import { directoryAddress } from '../../host/index.ts';
import type { SharedReplica } from '../in-process/shared-replica.ts';
import type { WatchingNode } from '../running-node.ts';
import type { ClusterSettings } from '../variables/cluster-variables.ts';
import { DIRECTORY_POLL_MS, startConfiguredNode } from './configured-node.ts';
import { findNode } from './directory-node.ts';

const HOST = '127.0.0.1';

/**
 * Starts the node of `developmentSettingsOf`, on its last port if that is free. Returns undefined if another process or
 * thread has the directory. Throws DIRECTORY_UNUSABLE if the project's folder is gone, and the other errors of `startNode`.
 */
export async function startDevelopmentNode(
  settings: ClusterSettings,
  log: Logger,
  share?: (replica: SharedReplica) => void,
): Promise<WatchingNode | undefined> {
  const { dir, encryptionKey } = must(settings.development);
  const project = dirname(dir);
  // A start would create the folder again, and acknowledge writes that the renamed project never sees.
  if ((await directoryId(project)) === undefined) {
    throw new QuorateError(
      'DIRECTORY_UNUSABLE',
      `the project's folder ${project} has been renamed or deleted. Restart this process in the project's new folder`,
    );
  }
  const startAt = (address: string): Promise<WatchingNode | undefined> => {
    const node = { ...must(settings.node), address, moved: true };
    return startConfiguredNode(node, settings.variables, { share, isDevelopment: true });
  };
  const stored = await directoryAddress(dir, encryptionKey);
  const address =
    stored === undefined ? await freeAddress() : onLoopback(parseAddress(stored).port);
  // A node listens only once it has the directory, so another process of this project never takes the port away.
  const node = await startAt(address).catch(async (error: unknown) => {
    if (codeOf(error) !== 'ADDRESS_IN_USE' && codeOf(error) !== 'CANNOT_LISTEN') throw error;
    return await startAt(await freeAddress());
  });
  if (node !== undefined)
    log('warn', `the development database is in ${dir}, at ${node.address}. It is not replicated`);
  return node;
}

/** Calls `start` until that returns the node, or until the node of another process answers. Returns its address too. */
export async function startOrFindNode<T extends { readonly address: string }>(
  settings: ClusterSettings,
  log: Logger,
  start: () => Promise<T | undefined>,
): Promise<{ readonly address: string; readonly node?: T }> {
  const directory = must(settings.development);
  const notice = new Notice(systemClock, log);
  for (;;) {
    const node = await start();
    if (node !== undefined) return { address: node.address, node };
    const address = await findNode(openNetwork(settings.tls), directory);
    if (address !== undefined) return { address };
    // The other process may not have recorded its address yet, or may have just ended.
    notice.log(`waiting for the process that has the development database in ${directory.dir}`);
    await pause(systemClock, DIRECTORY_POLL_MS);
  }
}

function onLoopback(port: number): string {
  return `${HOST}:${port}`;
}

async function freeAddress(): Promise<string> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen({ host: HOST, port: 0, exclusive: true }), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return onLoopback(port);
}
