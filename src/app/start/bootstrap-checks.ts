import { type Cluster, createClient } from '../../client/index.ts';
import {
  FLAG_TERMS,
  pause,
  QuorateError,
  shellCommand,
  type Terms,
} from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import type { DirectoryFacts, NodePlatform } from '../../core/node/index.ts';
import { askNode } from '../../health/index.ts';
import type { StartOptions } from '../options.ts';
import { isPeer } from './peers.ts';
import { isAlone, othersToJoin, type StartPlan } from './start-plan.ts';
import { whyUnreachable } from './unreachable-servers.ts';

/** How long to keep asking a server of `join` if no process listens at its address. It may be waiting for this node. */
const SILENT_MS = 500;
/** How long to keep asking a server that listens but does not answer, as while it starts or is busy. */
const STARTING_MS = 3_000;
const PROBE_MS = 500;
const RETRY_MS = 100;

/** State of a server. 'member': it belongs to a cluster; 'alone': it answers, but knows no cluster. */
export interface ServerState {
  readonly address: string;
  readonly state: 'member' | 'alone' | 'silent';
}

/**
 * Asks the servers of `join` before a cluster's only member continues alone, since they may have a second cluster. Throws
 * ALREADY_BOOTSTRAPPED.
 */
export async function checkWithOthers(
  plan: StartPlan,
  facts: DirectoryFacts,
  options: StartOptions,
  platform: NodePlatform,
): Promise<void> {
  const others = othersToJoin(options);
  if (others.length === 0 || plan.mode !== 'resume' || !isAlone(facts, plan.identity)) return;
  const { address } = plan.identity;
  // Peers cannot have created a cluster without this node, which is on their list.
  const isIntended = facts.isRestored || isPeer(options);
  const found = await probeServers(platform, others);
  checkNotJoining({ directory: platform.disk.path, address, isIntended }, found, platform.terms);
}

/** A node that has founded a cluster and is still its only member. */
export interface LoneCluster {
  readonly directory: string;
  readonly address: string;
  /** True if the cluster was founded on purpose: by a restore, or with `peers`. */
  readonly isIntended: boolean;
}

/**
 * Throws ALREADY_BOOTSTRAPPED if this node has a single-member cluster of its own, while the servers in its option
 * `join` have or may have another. Starting would let it accept writes that the other cluster never gets. It may start
 * if those servers are only waiting to join it, as after a restore where all nodes get the same `join` list.
 */
export function checkNotJoining(
  { directory, address, isIntended }: LoneCluster,
  found: readonly ServerState[],
  terms: Terms = FLAG_TERMS,
): void {
  const member = found.find(({ state }) => state === 'member');
  const isCertain = found.every(({ state }) => state === 'alone');
  if (member === undefined && (isIntended || isCertain)) return;
  const others = found.map((each) => each.address).join(',');
  const why =
    member === undefined
      ? `it is not known whether ${others} belong to a different cluster, because not all of them answer`
      : `${member.address} belongs to a different cluster`;
  const howToKeep =
    member === undefined
      ? `list all nodes, this one included, in ${terms.setting('--peers')} instead of ${terms.setting('--join')}`
      : `stop the nodes of the other cluster, rename their data directories, and start them with ${terms.setting('--join', shellCommand`${address}`)}`;
  throw new QuorateError(
    'ALREADY_BOOTSTRAPPED',
    `${directory} holds a cluster of its own, whose only member is this node, and ${why}. Nothing was changed. To keep using the data in ${directory}: ${howToKeep}. ` +
      `To join the other nodes instead: rename ${directory} (${shellCommand`mv ${directory} ${directory}.old`}) and start this node again; do not delete the directory, because no other node has its data`,
  );
}

/** Asks all servers for their state in parallel, until one is a cluster member or time runs out. Never rejects. */
async function probeServers(
  { network, random }: NodePlatform,
  servers: readonly string[],
): Promise<readonly ServerState[]> {
  const client = createClient({ network, random, clock: systemClock, servers });
  const begin = systemClock.now();
  let isDecided = false;
  const probe = async (address: string): Promise<ServerState> => {
    for (;;) {
      const [state, silence] = await Promise.all([
        probeServer(client.cluster, address, PROBE_MS),
        whyUnreachable(network, address),
      ]);
      isDecided ||= state === 'member';
      const limitMs = silence === undefined ? STARTING_MS : SILENT_MS;
      const isLate = systemClock.now() + RETRY_MS >= begin + limitMs;
      if (state !== 'silent' || isDecided || isLate) return { address, state };
      await pause(systemClock, RETRY_MS);
    }
  };
  return await Promise.all(servers.map(probe)).finally(() => client.close());
}

/** Asks the server at `address` whether it belongs to a cluster. Never rejects. */
export async function probeServer(
  cluster: Pick<Cluster, 'leader' | 'status'>,
  address: string,
  timeoutMs: number,
): Promise<ServerState['state']> {
  const answer = await askNode(cluster, address, timeoutMs);
  if (answer.kind === 'state') {
    const { members, leader } = answer.state;
    return members.length > 0 || leader !== undefined ? 'member' : 'alone';
  }
  // A node running C dqlite does not report its status, so count it as a member if a leader can be found.
  const isCDqlite = answer.kind === 'c';
  const leader = isCDqlite && (await cluster.leader({ timeoutMs }).catch(() => undefined));
  return leader ? 'member' : 'silent';
}
