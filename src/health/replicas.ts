import type { StatusReport } from '../client/index.ts';
import type { NodeId } from '../common/base/index.ts';
import type { ReplicaLag, ReplicaReport, WorkProgress } from '../common/metrics/index.ts';
import { type ClusterReplies, leaderOf, statusReportsOf } from './status-reply.ts';

/** A node with the option `replica`, as the leader reports it, or as it reports itself if it was asked. */
export interface ReplicaHealth {
  readonly id: NodeId;
  readonly address: string;
  readonly state: ReplicaLag['state'] | ReplicaReport['state'];
  /** Log entries that the leader has and this replica lacks; undefined if the leader sends it none. */
  readonly lag: number | undefined;
  /** Why it is in this state, and what to do; '' = there is nothing to add. */
  readonly reason: string;
  readonly work: readonly WorkProgress[];
}

const SLOW =
  'it gets no read lease, because writes would have to wait for it. Give it a faster CPU, disk or network';
const DISK_FULL = 'its disk is full. Restart it with more free space';

/** Returns the replicas that the leader lists or that have answered, sorted by address. */
export function replicasAmong(replies: ClusterReplies): readonly ReplicaHealth[] {
  const replicas = new Map<NodeId, ReplicaHealth>();
  for (const listed of leaderOf(replies)?.state?.replicas ?? [])
    replicas.set(listed.id, { ...listed, reason: listed.state === 'slow' ? SLOW : '', work: [] });
  for (const { id, address, replica, diskFull, work } of replicaStates(replies.answers)) {
    const listed = replicas.get(id);
    // Only the leader knows that a replica is slow.
    const { state, reason } =
      replica.state === 'current' && listed?.state === 'slow' ? listed : replica;
    const lag = listed?.lag;
    replicas.set(id, { id, address, state, lag, reason: diskFull ? DISK_FULL : reason, work });
  }
  return [...replicas.values()].sort((one, other) => (one.address < other.address ? -1 : 1));
}

/** Returns the statuses that replicas have sent. */
export function replicaStates(
  answers: ClusterReplies['answers'],
): readonly (StatusReport & { readonly replica: ReplicaReport })[] {
  return statusReportsOf(answers.values()).flatMap(({ replica, ...state }) =>
    replica === undefined ? [] : { ...state, replica },
  );
}

/** Leaves out the answers of replicas, except at a member's address, where they show that the member is missing. */
export function withoutReplicas(
  replies: ClusterReplies,
  replicas: readonly ReplicaHealth[],
): ClusterReplies {
  const { members, answers } = replies;
  const kept = [...answers].filter(([address, answer]) => {
    if (members.some((member) => member.address === address)) return true;
    // Behind NAT, a replica's address may lead to any node from this host.
    if (answer.kind === 'state') return answer.state.replica === undefined;
    return !replicas.some((replica) => replica.address === address);
  });
  return { ...replies, answers: new Map(kept) };
}
