/* The node that the variables describe. An application and its scripts have the same variables, and only one can run it. */

import { codeOf, parseAddress, QuorateError } from '../../common/base/index.ts';
import { directoryUser, sleep, systemClock } from '../../common/platform/index.ts';
import type { SharedReplica } from '../in-process/leased-reader.ts';
import { startWatchingNode, type WatchingNode } from '../running-node.ts';
import { isLoopback } from '../start/own-address.ts';
import { certificateSource } from '../variables/certificate-files.ts';
import type { ClusterSettings, NodeSettings } from '../variables/cluster-variables.ts';
import { tokenSources } from '../variables/node-variables.ts';

/** How often a process looks whether another has the data directory, in ms. */
export const DIRECTORY_POLL_MS = 500;
/** How long a starting node may take from opening its HTTP port to locking its directory, in ms. */
const LOCKING_MS = 5_000;

/**
 * Starts a node that reloads its certificates and HTTP tokens. Returns undefined if its directory is in use. Throws the
 * other errors of `startNode`.
 */
export async function startConfiguredNode(
  node: NodeSettings,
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
    // The HTTP port is opened before the directory, so it is the first thing that a second process finds taken.
    if (code === 'ADDRESS_IN_USE' && node.http !== undefined && (await getsLocked(node)))
      return undefined;
    if (code === 'INSECURE') requireTls(node);
    throw error;
  }
}

/** Throws the node's refusal of an exposed address in terms of the variables. */
function requireTls({ address, bind, tls }: NodeSettings): void {
  const [name, value] = bind === undefined ? ['QUORATE_ADDRESS', address] : ['QUORATE_BIND', bind];
  if (tls !== undefined || isLoopback(parseAddress(value).host)) return;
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
