import type { NodeId, Term } from '../../common/base/index.ts';
import type { RequestVote, RequestVoteResult, TimeoutNow } from '../../common/cluster/index.ts';
import { hasQuorum } from './configuration-history.ts';
import type { Peer } from './contract.ts';
import { becomeFollower, becomeLeader } from './leadership.ts';
import { mayVoteAt } from './read-leases.ts';
import { type Candidacy, NOBODY, type RaftState } from './state.ts';

/** A node does not campaign during a log write or snapshot install: its disk is slow, or its log about to change. */
export function mayCampaign(raft: RaftState): boolean {
  return (
    raft.configurations.mayBeCandidate(raft.id) &&
    !raft.quarantined &&
    !raft.isHeld &&
    raft.installation === undefined &&
    raft.durability.stored === raft.log.lastIndex &&
    raft.meetsRestriction(raft.log.lastTerm, raft.log.lastIndex)
  );
}

export function onElectionTimeout(raft: RaftState): void {
  raft.randomizeElectionTimer();
  // The first node of a new cluster waits only for its disk to store the first entry, so it looks again soon.
  if (raft.isOnlyVoter && raft.durability.stored === 0) raft.shortenElectionTimeout();
  // A node whose disk has not stored its last candidacy would collect votes again and again, but could never lead.
  if (raft.vote === raft.id && !raft.durability.metadataDurable && !raft.isOnlyVoter) return;
  // A candidate votes for itself, which a lease from before the restart may forbid.
  if (raft.now >= raft.noVoteUntil && mayCampaign(raft)) campaign(raft, false);
}

/** Starts an election. `disrupt` means that the leader ordered it (TimeoutNow), so the pre-vote is skipped. */
export function campaign(raft: RaftState, disrupt: boolean): void {
  const wasCandidate = raft.role === 'candidate';
  raft.role = 'candidate';
  raft.randomizeElectionTimer();
  raft.setLeader(NOBODY);
  const phase = disrupt || raft.isOnlyVoter ? 'vote' : 'pre-vote';
  startPhase(raft, phase, disrupt, new Set());
  if (!wasCandidate) raft.effect({ kind: 'role', role: 'candidate', term: raft.term });
}

function startPhase(
  raft: RaftState,
  phase: Candidacy['phase'],
  disrupt: boolean,
  answeredPreVote: Set<NodeId>,
): void {
  const preVote = phase === 'pre-vote';
  const nextTerm = (raft.term + 1) as Term;
  // In a real election this node's own vote counts only when it is durable; see `countOwnVote`.
  const granted = new Set(preVote ? [raft.id] : []);
  raft.candidacy = { phase, disrupt, granted, answeredPreVote };
  if (!preVote) raft.setTerm(nextTerm, raft.id);
  const { lastIndex, lastTerm } = raft.log;
  const message: RequestVote = {
    type: 'request-vote',
    term: nextTerm,
    candidate: raft.id,
    lastIndex,
    lastTerm,
    disrupt,
    preVote,
  };
  for (const member of raft.configurations.current.members) {
    if (member.id !== raft.id && member.role === 'voter') raft.post(member, message);
  }
}

function countVotes(raft: RaftState, candidacy: Candidacy): void {
  const { voters } = raft.configurations;
  if (!hasQuorum(voters, (id) => candidacy.granted.has(id))) return;
  if (candidacy.phase === 'pre-vote') {
    raft.randomizeElectionTimer();
    startPhase(raft, 'vote', candidacy.disrupt, candidacy.answeredPreVote);
  } else if (candidacy.granted.has(raft.id)) becomeLeader(raft);
}

/** Counts this node's own vote once it is durable (R1). Called after each finished write. */
export function countOwnVote(raft: RaftState, candidacy: Candidacy): void {
  if (candidacy.phase !== 'vote') return;
  if (candidacy.granted.has(raft.id) || !raft.durability.metadataDurable) return;
  candidacy.granted.add(raft.id);
  countVotes(raft, candidacy);
}

/**
 * Whether a leader may be alive, so that no other node should be elected (thesis §4.2.3). Goes by the time of the last
 * contact, not by `raft.leader`: a message with a higher term clears that field while the lease may still hold (M7).
 */
function leaderIsAlive(raft: RaftState): boolean {
  if (raft.role === 'leader') return true;
  if (raft.now < raft.noVoteUntil) return true;
  return raft.now - raft.leaderHeardAt < raft.leaderAliveMs;
}

/** Whether to grant a vote (thesis §3.4, §3.6.1). The caller has already ruled out reasons to ignore the request. */
function shouldGrantVote(raft: RaftState, request: RequestVote): boolean {
  if (request.term < raft.term) return false;
  // A node that lost data may have forgotten its votes in terms up to `restriction.term`, so it must not vote in them.
  const mayHaveVoted = request.term <= raft.restriction.term;
  const votedForOther = mayHaveVoted || (raft.vote !== 0n && raft.vote !== request.candidate);
  if (!request.preVote && (votedForOther || raft.role === 'leader')) return false;
  // This node votes even if its own configuration does not make it a voter (thesis §4.1). The candidate counts by its
  // own configuration, which may be newer, and might otherwise never find a majority.
  const { lastIndex } = raft.log;
  // Never vote with an empty log. Nodes catch up before they become voters, so this one has lost its log, perhaps with
  // entries that it had acknowledged (M15).
  if (lastIndex === 0) return false;
  if (!raft.meetsRestriction(request.lastTerm, request.lastIndex)) return false;
  return isCandidateUpToDate(raft, request);
}

function isCandidateUpToDate(raft: RaftState, request: RequestVote): boolean {
  const { lastIndex, lastTerm } = raft.log;
  if (request.lastTerm !== lastTerm) return request.lastTerm > lastTerm;
  return request.lastIndex >= lastIndex;
}

/**
 * Called when a peer's address refuses connections, so its process has ended. If the peer was the leader, this node
 * stands for election early, but only after the lease has expired, in case the leader is alive after all (M7).
 */
export function onPeerGone(raft: RaftState, peer: NodeId): void {
  if (raft.role !== 'follower' || raft.leader !== peer) return;
  raft.leaderAliveMs = raft.shortTimeoutMs;
  raft.shortenElectionTimeout();
}

export function onRequestVote(raft: RaftState, from: Peer, request: RequestVote): void {
  let granted = false;
  // `disrupt` claims that the leader ordered this election. Don't believe a non-member: no leader would ask one.
  const ordered = request.disrupt && raft.configurations.isMember(from.id);
  if (!raft.quarantined && (ordered || !leaderIsAlive(raft))) {
    if (!request.preVote && request.term > raft.term) becomeFollower(raft, request.term);
    granted = raft.installation === undefined && shouldGrantVote(raft, request);
    // The candidate's log is behind this node's, so this node campaigns soon: it might win instead. That also holds if
    // its own pre-vote has come too early, and was refused. An election that is under way keeps its time.
    const mayHurry = raft.role === 'follower' || raft.candidacy?.phase === 'pre-vote';
    if (request.preVote && mayHurry && !isCandidateUpToDate(raft, request))
      raft.shortenElectionTimeout();
  }
  if (granted && !request.preVote) {
    // The candidate seldom has to wait: the same request ends the holder's lease, and the holder's vote is enough.
    const at = mayVoteAt(raft, request.candidate);
    if (raft.now < at) {
      raft.deferredVote = { from, request, at };
      return;
    }
    if (raft.vote !== request.candidate) raft.setTerm(raft.term, request.candidate);
    raft.resetElectionTimer();
  }
  // The refusal of a pre-vote with an old term carries the current term, so that the candidate catches up.
  const term = request.preVote && request.term >= raft.term ? request.term : raft.term;
  raft.answer(from, { type: 'request-vote-result', term, granted, preVote: request.preVote });
}

export function onRequestVoteResult(
  raft: RaftState,
  from: NodeId,
  result: RequestVoteResult,
): void {
  const { candidacy } = raft;
  if (!raft.configurations.isVoter(from)) return;
  if (candidacy === undefined) {
    if (result.preVote === false && result.term > raft.term) becomeFollower(raft, result.term);
    return;
  }
  const inPreVote = candidacy.phase === 'pre-vote';
  const expected = inPreVote ? raft.term + 1 : raft.term;
  if (result.term > expected) {
    becomeFollower(raft, result.term);
    return;
  }
  if (result.term < expected) return;
  // Old versions of C dqlite omit `preVote` from results. Take their first answer as the pre-vote, and their second as the vote.
  const second = candidacy.disrupt || candidacy.answeredPreVote.has(from);
  const matches = result.preVote === undefined ? inPreVote || second : result.preVote === inPreVote;
  if (inPreVote || result.preVote !== false) candidacy.answeredPreVote.add(from);
  if (!matches || !result.granted) return;
  candidacy.granted.add(from);
  countVotes(raft, candidacy);
}

export function onTimeoutNow(raft: RaftState, from: NodeId, message: TimeoutNow): void {
  const { log } = raft;
  const current = raft.role === 'follower' && raft.leader === from && message.term === raft.term;
  const sameEnd = message.lastIndex === log.lastIndex && message.lastTerm === log.lastTerm;
  if (current && sameEnd && mayCampaign(raft)) campaign(raft, true);
}
