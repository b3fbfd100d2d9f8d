import type { LogIndex, Member, NodeId } from '../../common/base/index.ts';
import type { EventOf } from './contract.ts';
import { extendLease, type Leadership } from './leader-state.ts';
import type { RaftState } from './state.ts';

/** A follower gets no lease while an entry that was sent to it this long ago is unacknowledged, in ms. */
const LAG_MS = 100;

const NONE: readonly Member[] = [];

/**
 * Whether this node's state lets it confirm reads together with one other voter. Of three voters, the leader and any
 * follower are a majority. It is the leader's configuration that counts: a demoted follower may not know it yet.
 */
export function canConfirmWithPartner(raft: RaftState): boolean {
  const { configurations, leadership } = raft;
  if (configurations.voters.length !== 3 || raft.quarantined) return false;
  if (leadership === undefined) return raft.leader !== 0n;
  return isEstablished(raft, leadership);
}

/** Whether this node is a majority by itself. No other can be elected before this one has appended a configuration (M39). */
export function canConfirmAlone(raft: RaftState): boolean {
  const { leadership } = raft;
  return leadership !== undefined && raft.isOnlyVoter && isEstablished(raft, leadership);
}

/** Whether a leader's configuration and commit index are those of the cluster, for as long as nobody else is elected. */
function isEstablished(raft: RaftState, leadership: Leadership): boolean {
  return raft.configurations.committed && raft.commit >= leadership.firstIndex;
}

/** Returns the voters of which any one makes a majority with this node that includes the leader (M25). */
export function partners(raft: RaftState): readonly Member[] {
  if (!canConfirmWithPartner(raft) || !raft.isVoter) return NONE;
  return raft.configurations.current.members.filter(
    ({ id, role }) =>
      role === 'voter' && id !== raft.id && (raft.role === 'leader' || id === raft.leader),
  );
}

/**
 * Makes the promise on which a partner's read lease rests: no commit may bypass it (M26). A follower takes the request
 * for a heartbeat, after which it refuses votes anyway. A leader enters the follower or replica as a lease holder.
 */
export function onLeaseRequested(raft: RaftState, peer: NodeId): void {
  const { leadership, leaseHolders } = raft;
  const subscriber = leadership?.subscribers.get(peer);
  if (subscriber === undefined && !partners(raft).some(({ id }) => id === peer)) return;
  if (subscriber?.lags(raft.now)) return;
  if (leadership === undefined) {
    raft.resetElectionTimer();
    raft.leaderHeardAt = raft.now;
    return;
  }
  const lacksSince = leadership.progress.get(peer)?.lacksEntriesSince(raft.log.lastIndex, raft.now);
  if (lacksSince === undefined || raft.now - lacksSince > LAG_MS) return;
  // Counting from the oldest unacknowledged entry bounds its wait, even if the holder's disk has stalled.
  const until = Math.min(lacksSince + raft.promiseMs, promiseLimit(raft, peer));
  if (until <= raft.now) return;
  if (subscriber !== undefined)
    raft.replicasPromisedUntil = Math.max(raft.replicasPromisedUntil, until);
  leaseHolders.set(peer, Math.max(until, leaseHolders.get(peer) ?? until));
}

/**
 * Returns how far a leader's promise to `peer` may reach. The other two voters can elect a leader without a replica, so
 * that gets only what is left of this leader's own lease (R13), and nothing during a handover, which waits for it (R14).
 */
function promiseLimit(raft: RaftState, peer: NodeId): number {
  const { leadership } = raft;
  if (leadership?.subscribers.has(peer) !== true) return Number.POSITIVE_INFINITY;
  const mayShare = canConfirmWithPartner(raft) && raft.transfer === undefined;
  return mayShare ? leasedUntil(raft) : Number.NEGATIVE_INFINITY;
}

/** See `Raft.leasedUntil`. */
export function leasedUntil(raft: RaftState): number {
  const { leadership, followerLease } = raft;
  const lease = leadership === undefined ? followerLease : leadership.lease;
  if (lease?.configurationIndex !== raft.configurations.index) return Number.NEGATIVE_INFINITY;
  const holds =
    leadership === undefined
      ? followerLease?.term === raft.term && !raft.quarantined
      : leadership.timeoutNow.size === 0 && raft.isVoter;
  return holds ? lease.until : Number.NEGATIVE_INFINITY;
}

/** Returns when this node's promise to a partner ends. */
export function promisedUntil(raft: RaftState, peer: NodeId): number {
  if (raft.role === 'leader')
    return Math.min(
      raft.leaseHolders.get(peer) ?? Number.NEGATIVE_INFINITY,
      promiseLimit(raft, peer),
    );
  return raft.leaderHeardAt + Math.min(raft.shortTimeoutMs, raft.promiseMs);
}

/** Takes the lease that a partner has granted. Term and configuration must be the same as when it was requested. */
export function onLeaseGranted(raft: RaftState, { until, commit }: EventOf<'lease-granted'>): void {
  const { leadership, term } = raft;
  const configurationIndex = raft.configurations.index;
  if (leadership === undefined) raft.followerLease = { until, term, configurationIndex, commit };
  else extendLease(leadership, until, configurationIndex);
}

/** Lowers an index that a majority has stored to what every lease holder has stored too (R11). */
export function storedByHolders(
  raft: RaftState,
  leadership: Leadership,
  majority: LogIndex,
): LogIndex {
  let index: number = majority;
  for (const id of raft.leaseHolders.keys()) {
    index = Math.min(index, leadership.progress.get(id)?.match ?? 0);
  }
  return index as LogIndex;
}

/** Forgets the holders whose leases have ended. Returns whether there were any. */
export function expireHolders({ leaseHolders, now }: RaftState): boolean {
  const { size } = leaseHolders;
  for (const [id, until] of leaseHolders) if (until <= now) leaseHolders.delete(id);
  return leaseHolders.size < size;
}

/**
 * Returns the time from which this node may vote for a candidate, in view of the leases that it has granted, also
 * before a restart (R12). The candidate's own lease ended when it entered its new term.
 */
export function mayVoteAt(raft: RaftState, candidate: NodeId): number {
  let at = raft.noVoteUntil;
  for (const [id, until] of raft.leaseHolders) if (id !== candidate) at = Math.max(at, until);
  return at;
}
