/* The node that the variables describe. An application and its scripts have the same variables, and only one can run it. */

import { codeOf, messageOf } from '../../common/base/index.ts';
import { directoryUser, sleep, systemClock } from '../../common/platform/index.ts';
import { loggerFor } from '../logging.ts';
import { type Program, startWatchingNode, type WatchingNode } from '../running-node.ts';
import { certificateSource } from '../variables/certificate-files.ts';
import type {
  ClusterSettings,
  NodeSettings,
  ReplicaSettings,
} from '../variables/cluster-variables.ts';
import { logSinkOf, tokenSources } from '../variables/node-variables.ts';

/** How often a process looks whether another has the data directory, in ms. */
export const DIRECTORY_POLL_MS = 500;
/** How long a starting node may take from opening its HTTP port to locking its directory, in ms. */
const LOCKING_MS = 5_000;

/**
 * Starts a node that reloads its certificates and HTTP tokens. Returns undefined if its directory is in use, or the
 * port of a replica. Throws the other errors of `startNode`.
 */
export async function startConfiguredNode(
  node: NodeSettings | ReplicaSettings,
  variables: ClusterSettings['variables'],
  program: Pick<Program, 'share' | 'isDevelopment'> = {},
): Promise<WatchingNode | undefined> {
  const certificates = node.tls === undefined ? [] : [certificateSource(variables, node.tls)];
  const sources = [...certificates, ...tokenSources(variables, node)];
  const options = { ...node, log: logSinkOf(variables) ?? node.log };
  try {
    return await startWatchingNode(options, { ...program, configuredBy: 'variables', sources });
  } catch (error) {
    const code = codeOf(error);
    if (code === 'DIRECTORY_LOCKED') return undefined;
    if (code !== 'ADDRESS_IN_USE') throw error;
    if (node.replica) {
      const log = loggerFor(options.log);
      // A script beside the application gets the same results as a client.
      log('warn', `this process runs no replica, and reads from the members: ${messageOf(error)}`);
      return undefined;
    }
    // The HTTP port is opened before the directory, so it is the first thing that a second process finds taken.
    if (node.http !== undefined && (await getsLocked(node))) return undefined;
    throw error;
  }
}

async function getsLocked({ dir, signal }: NodeSettings): Promise<boolean> {
  const deadline = systemClock.now() + LOCKING_MS;
  while ((await directoryUser(dir)) === undefined) {
    if (systemClock.now() > deadline) return false;
    await sleep(systemClock, DIRECTORY_POLL_MS, signal);
  }
  return true;
}

/**
 * The process that has the directory may be a script that ends first. This calls `start` whenever the directory is free,
 * until that returns a node. Rejects only when the signal is aborted.
 */
export async function takeOverNode<T>(
  dir: string,
  start: () => Promise<T | undefined>,
  signal: AbortSignal,
): Promise<T> {
  for (;;) {
    await sleep(systemClock, DIRECTORY_POLL_MS, signal);
    if ((await directoryUser(dir)) !== undefined) continue;
    const node = await start().catch(() => undefined);
    if (node !== undefined) return node;
  }
}
