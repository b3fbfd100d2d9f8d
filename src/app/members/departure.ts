import type { Cluster } from '../../client/index.ts';
import { type Member, type Role, waitAtMost } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { handoverRole, type Node, type RoleChange } from '../../core/node/index.ts';
import { probeMembers } from './probe.ts';

/** Time limit for handing over role and leadership. After that the node shuts down without a handover. */
const DEPARTURE_MS = 5_000;
/** Upper limit on the grace period of a handover, during which no write can begin in the whole cluster. */
const HANDOVER_GRACE_MS = 1_000;

/** The clients' work that a planned shutdown waits for. */
export interface Grace {
  /** Time for open transactions to end. */
  readonly graceMs: number;
  /** Resolves when the clients' writes are answered, or after `limitMs`. */
  untilWritten(limitMs: number): Promise<void>;
}

export interface Departing extends Grace {
  readonly node: Pick<Node, 'isLeader' | 'status' | 'handover' | 'assign'>;
  readonly cluster: Cluster;
  /** False if roles never change by themselves; then only leadership is handed over. */
  readonly givesRole: boolean;
}

/**
 * Hands this node's duties over before a planned shutdown (roles-and-app.md §6). Another member is promoted to this
 * node's role, another voter becomes leader, and this node becomes a spare. After `DEPARTURE_MS` the shutdown goes on
 * regardless, and the cluster recovers as after a crash. Never rejects.
 */
export async function depart(departing: Departing): Promise<void> {
  const handedOver = handOver(departing).catch(() => undefined);
  await waitAtMost(systemClock, DEPARTURE_MS, handedOver);
}

async function handOver(departing: Departing): Promise<void> {
  const { node, cluster } = departing;
  const { id, members } = node.status();
  if (departing.givesRole && isPairOfVoters(members) && !node.isLeader()) {
    // With only two voters, this follower becomes a non-voter first, or the leader would be left without a majority.
    await cluster.assign(id, 'stand-by', { timeoutMs: DEPARTURE_MS });
    return;
  }
  const change = departing.givesRole ? await wantedChange(departing) : undefined;
  const given = change !== undefined && (await give(departing, change));
  await node.handover(Math.min(departing.graceMs, HANDOVER_GRACE_MS));
  if (!given) return;
  // A spare gets no log entries, so it would never learn whether its last writes as leader were committed.
  await departing.untilWritten(HANDOVER_GRACE_MS);
  await cluster.assign(id, 'spare', { timeoutMs: DEPARTURE_MS });
}

export function isPairOfVoters(members: readonly Member[]): boolean {
  return members.length === 2 && members.every(({ role }) => role === 'voter');
}

/** Finds the members that could take over this node's role. Contacts the others only if their roles allow that. */
async function wantedChange({ node, cluster }: Departing): Promise<RoleChange | undefined> {
  const { id, members, memberRole } = node.status();
  const hasSuccessor = members.some(
    (member) => member.id !== id && canTakeOver(member.role, memberRole),
  );
  if (!hasSuccessor) return undefined;
  const own = { id, failureDomain: 0n, weight: 0n };
  return handoverRole(await probeMembers(cluster, members, own), id);
}

function canTakeOver(role: Role, own: Role | undefined): boolean {
  return (own === 'voter' && role !== 'voter') || (own === 'stand-by' && role === 'spare');
}

/** Offers the role to each candidate in turn. Returns whether one of them took it. */
async function give({ node, cluster }: Departing, change: RoleChange): Promise<boolean> {
  for (const id of change.candidates) {
    try {
      if (node.isLeader()) await node.assign(id, change.role);
      else await cluster.assign(id, change.role, { timeoutMs: DEPARTURE_MS });
      return true;
    } catch {
      // This member could not be given the role, so try the next one.
    }
  }
  return false;
}
