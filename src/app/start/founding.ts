import { type Cluster, createClient } from '../../client/index.ts';
import { type Disk, type Network, QuorateError, type Random } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import type { DirectoryFacts } from '../../core/node/index.ts';
import { askNode } from '../../health/index.ts';
import type { StartOptions } from '../options.ts';
import { isAlone, othersToJoin, type StartPlan } from './plan.ts';
import { whySilent } from './silent-servers.ts';

/** How long servers are asked again before the node gives up. */
interface Patience {
  /** For an address where no process listens. */
  readonly silentMs: number;
  /** For an address where a process listens but does not answer yet, such as a node that reads its directory. */
  startingMs(address: string): number;
}

const LOOK_MS = 500;
const RETRY_MS = 100;

/** State of a server. 'member': it belongs to a cluster; 'alone': it answers, but knows no cluster. */
export interface Found {
  readonly address: string;
  readonly state: 'member' | 'alone' | 'silent';
}

/** Asks the servers of `join` before a node founds a cluster or continues alone. Throws ALREADY_BOOTSTRAPPED. */
export async function checkWithOthers(
  plan: StartPlan,
  facts: DirectoryFacts,
  options: StartOptions,
  { disk, network, random }: { disk: Disk; network: Network; random: Random },
): Promise<StartPlan> {
  const others = othersToJoin(options);
  if (others.length === 0) return plan;
  const { address } = plan.identity;
  if (plan.mode === 'bootstrap') {
    // The other nodes of a compose file may start at the same moment, and one may have restored data. If two nodes are
    // both told to found a cluster, their different timeouts make one of them found it, and the other joins.
    const startingMs = (other: string): number =>
      other.toLowerCase() < address.toLowerCase() ? 20_000 : 10_000;
    const found = await lookAround(network, random, others, { silentMs: 2_000, startingMs });
    return joinInstead(plan, found);
  }
  if (plan.mode === 'resume' && isAlone(facts, plan.identity)) {
    // This wait is shorter, since a node that is to found a cluster may be waiting for this one. A process that
    // listens but does not answer may be a busy member of a cluster.
    const patience = { silentMs: 500, startingMs: () => 3_000 };
    const isMeant = facts.isRestored || options.start === 'bootstrap';
    const found = await lookAround(network, random, others, patience);
    checkNotJoining({ directory: disk.path, address, isMeant }, found);
  }
  return plan;
}

/**
 * Decides whether a node that is to found a cluster joins an existing one instead. `--start bootstrap` stays in a
 * compose file, and the node's disk may be wiped later. A second, empty cluster would answer clients as if their data
 * had never existed.
 */
export function joinInstead(plan: StartPlan, found: readonly Found[]): StartPlan {
  const member = found.find(({ state }) => state === 'member');
  if (member === undefined) return plan;
  const reason = `not founding a cluster: ${member.address} belongs to one already, so this node joins that`;
  return { ...plan, mode: 'join', reason };
}

/** A directory with a cluster of one node, which founded it. */
export interface LoneCluster {
  readonly directory: string;
  readonly address: string;
  /** True if the cluster was founded on purpose: by a restore, or with `start: 'bootstrap'`. */
  readonly isMeant: boolean;
}

/**
 * Checks a node that has a cluster of its own and was told to join others. All nodes may be given the same list, so
 * this is correct if the others are to join this node, as after a restore. If they have or may have a cluster, this
 * node must not continue alone: it would accept writes that their cluster never gets. Throws ALREADY_BOOTSTRAPPED.
 */
export function checkNotJoining(
  { directory, address, isMeant }: LoneCluster,
  found: readonly Found[],
): void {
  const member = found.find(({ state }) => state === 'member');
  const isCertain = found.every(({ state }) => state === 'alone');
  if (member === undefined && (isMeant || isCertain)) return;
  const others = found.map((each) => each.address).join(',');
  const why =
    member === undefined
      ? `nobody says whether ${others} belong to another one`
      : `${member.address} belongs to another one`;
  const goOn =
    member === undefined
      ? "add --start bootstrap (start: 'bootstrap')"
      : `stop the nodes of the other cluster, rename their directories, and start them with --join ${address}`;
  throw new QuorateError(
    'ALREADY_BOOTSTRAPPED',
    `${directory} holds a cluster of its own, whose only member is this node, and ${why}. Nothing was changed. To go on with what is in ${directory}: ${goOn}. ` +
      `To join the others instead: rename ${directory} (mv ${directory} ${directory}.old) and start again; do not delete it, since nobody else has what it holds`,
  );
}

/** Asks all servers for their state in parallel, until one is a cluster member or time runs out. Never rejects. */
async function lookAround(
  network: Network,
  random: Random,
  servers: readonly string[],
  patience: Patience,
): Promise<readonly Found[]> {
  const client = createClient({ network, random, clock: systemClock, servers });
  const begin = systemClock.now();
  let isDecided = false;
  const look = async (address: string): Promise<Found> => {
    for (;;) {
      const leftMs = begin + patience.silentMs - systemClock.now();
      const [state, silence] = await Promise.all([
        lookAt(client.cluster, address, Math.max(LOOK_MS, leftMs)),
        whySilent(network, address),
      ]);
      isDecided ||= state === 'member';
      const patienceMs = silence === undefined ? patience.startingMs(address) : patience.silentMs;
      const isLate = systemClock.now() + RETRY_MS >= begin + patienceMs;
      if (state !== 'silent' || isDecided || isLate) return { address, state };
      await new Promise<void>((resolve) => systemClock.after(RETRY_MS, resolve));
    }
  };
  return await Promise.all(servers.map(look)).finally(() => client.close());
}

/** Never rejects. */
export async function lookAt(
  cluster: Pick<Cluster, 'leader' | 'status'>,
  address: string,
  timeoutMs: number,
): Promise<Found['state']> {
  const answer = await askNode(cluster, address, timeoutMs);
  if (answer.kind === 'state') {
    const { members, leader } = answer.state;
    return members.length > 0 || leader !== undefined ? 'member' : 'alone';
  }
  // A C node does not report its status.
  const isOfC = answer.kind === 'c';
  const leader = isOfC && (await cluster.leader({ timeoutMs }).catch(() => undefined));
  return leader ? 'member' : 'silent';
}
