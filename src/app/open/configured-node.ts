/* The node that the variables describe. An application and its scripts have the same variables, and only one can run it. */

import {
  codeOf,
  isLoopback,
  messageOf,
  parseAddress,
  QuorateError,
} from '../../common/base/index.ts';
import { directoryUser, sleep, systemClock } from '../../common/platform/index.ts';
import type { SharedReplica } from '../in-process/leased-reader.ts';
import { loggerFor } from '../logging.ts';
import { startWatchingNode, type WatchingNode } from '../running-node.ts';
import { certificateSource } from '../variables/certificate-files.ts';
import type {
  ClusterSettings,
  NodeSettings,
  ReplicaSettings,
} from '../variables/cluster-variables.ts';
import { tokenSources } from '../variables/node-variables.ts';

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
  share?: (replica: SharedReplica) => void,
): Promise<WatchingNode | undefined> {
  const certificates = node.tls === undefined ? [] : [certificateSource(variables, node.tls)];
  try {
    return await startWatchingNode(
      node,
      [...certificates, ...tokenSources(variables, node)],
      share,
    );
  } catch (error) {
    const code = codeOf(error);
    if (code === 'DIRECTORY_LOCKED') return undefined;
    if (code === 'INSECURE') requireTls(node);
    if (code !== 'ADDRESS_IN_USE') throw error;
    if (node.replica) {
      const log = loggerFor(node.log);
      // A script beside the application gets the same results as a client.
      log('warn', `this process runs no replica, and reads from the members: ${messageOf(error)}`);
      return undefined;
    }
    // The HTTP port is opened before the directory, so it is the first thing that a second process finds taken.
    if (node.http !== undefined && (await getsLocked(node))) return undefined;
    throw error;
  }
}

/** Throws the node's refusal of an exposed address in terms of the variables. */
function requireTls({ address, bind, tls, join }: NodeSettings | ReplicaSettings): void {
  const named = { QUORATE_BIND: bind, QUORATE_ADDRESS: address, 'the first member': join?.[0] };
  const [name, value] = Object.entries(named).find(([, each]) => each !== undefined) ?? [];
  if (tls !== undefined || value === undefined || isLoopback(parseAddress(value).host)) return;
  throw new QuorateError(
    'INSECURE',
    `${name} (${value}) is not a loopback address, so the node needs TLS: set QUORATE_CERT and QUORATE_KEY`,
  );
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
