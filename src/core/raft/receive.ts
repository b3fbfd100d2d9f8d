import { type NodeId, unreachable } from '../../common/base/index.ts';
import type { AppendEntriesResult } from '../../common/cluster/index.ts';
import type { EventOf } from './contract.ts';
import { onRequestVote, onRequestVoteResult, onTimeoutNow } from './election.ts';
import { onAppendEntries, TERM_LIMIT } from './follower.ts';
import { considerInstall } from './installation.ts';
import type { Leadership } from './leader-state.ts';
import { acceptLeader, becomeFollower, commitByCounting } from './leadership.ts';
import { changeCommitted, promotionProgressed } from './membership.ts';
import { NONCE_BASE, QUARANTINE_INDEX } from './nonce.ts';
import { finishRounds } from './read-rounds.ts';
import {
  onMatched,
  onPingResponse,
  onRejected,
  pushCommit,
  replicate,
  restartFollower,
  scheduleCommitNotice,
} from './replication.ts';
import type { RaftState } from './state.ts';
import { forgetTimeoutNow, transferProgressed } from './transfer.ts';

export function onReceive(raft: RaftState, event: EventOf<'receive'>): void {
  const { from, message } = event;
  if (from.id === raft.id) return;
  switch (message.type) {
    case 'request-vote':
      onRequestVote(raft, from, message);
      break;
    case 'request-vote-result':
      onRequestVoteResult(raft, from.id, message);
      break;
    case 'append-entries':
      if (acceptLeader(raft, from, message.term, message.previousIndex)) {
        onAppendEntries(raft, from, message);
      }
      break;
    case 'append-entries-result':
      appendEntriesResult(raft, from.id, message);
      break;
    case 'timeout-now':
      onTimeoutNow(raft, from.id, message);
      break;
    default:
      unreachable(message);
      break;
  }
}

export function onInstallOffered(raft: RaftState, event: EventOf<'install-offered'>): void {
  const { from, message } = event;
  const { term, lastIndex } = message;
  const isCredible = from.id !== raft.id && term < TERM_LIMIT;
  if (isCredible && acceptLeader(raft, from, term, lastIndex)) {
    considerInstall(raft, from, message);
  } else raft.effect({ kind: 'skip-install' });
}

function appendEntriesResult(raft: RaftState, from: NodeId, result: AppendEntriesResult): void {
  if (result.term > raft.term) {
    // AppendEntries goes only to members, so a non-member's result must not raise the term.
    if (raft.configurations.isMember(from)) becomeFollower(raft, result.term);
    return;
  }
  const { leadership } = raft;
  const progress = leadership?.progress.get(from);
  if (leadership === undefined || progress === undefined || result.term < raft.term) return;
  if (result.rejected === QUARANTINE_INDEX) return;
  progress.heardAt = raft.now;
  if (result.rejected > NONCE_BASE) {
    const round = result.rejected - NONCE_BASE;
    if (progress.hasLostEntries(result.lastIndex, round)) {
      const { match } = progress;
      raft.effect({ kind: 'entries-lost', member: from, lastIndex: result.lastIndex, match });
      restartFollower(raft, leadership, from);
      return;
    }
    if (round <= raft.roundsSent && round > progress.round) {
      progress.round = round;
      finishRounds(raft, leadership);
    }
    onPingResponse(raft, progress, result.lastIndex);
  } else if (result.rejected > 0) onRejected(raft, progress, result);
  else {
    if (onMatched(raft, leadership, progress, result.lastIndex)) progressed(raft, leadership);
    if (raft.leadership !== leadership) return;
    replicate(raft, progress);
    if (progress.commitSent < raft.commit) scheduleCommitNotice(raft, leadership);
  }
}

/** Advances promotion, commit index, transfer and reads, after a match index grew or the configuration changed. */
export function progressed(raft: RaftState, leadership: Leadership): void {
  const { promotion, reads, timeoutNow } = leadership;
  if (promotion !== undefined) promotionProgressed(raft, leadership, promotion);
  const isChanging = !raft.configurations.committed;
  commitByCounting(raft, leadership);
  if (timeoutNow.size > 0) forgetTimeoutNow(leadership);
  if (raft.transfer !== undefined) transferProgressed(raft, leadership, raft.transfer);
  if (reads.inFlight.length > 0) finishRounds(raft, leadership);
  if (!isChanging || !raft.configurations.committed) return;
  changeCommitted(raft, leadership);
  if (raft.isVoter) return;
  // This leader has committed its own removal or demotion, so it announces the commit and steps down.
  pushCommit(raft, leadership, true);
  becomeFollower(raft, raft.term);
}
