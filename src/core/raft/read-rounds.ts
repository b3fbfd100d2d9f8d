import { assert } from '../../common/base/index.ts';
import { hasQuorum } from './configuration-history.ts';
import { extendLease, type Leadership, type PendingReads, type ReadRound } from './leader-state.ts';
import { NONCE_BASE } from './nonce.ts';
import type { Progress } from './progress.ts';
import { pushCommit, sendPing } from './replication.ts';
import type { RaftState } from './state.ts';

/**
 * A leadership check goes to a quorum first, and to all voters if still unanswered after `heartbeatMs /
 * RESEND_DIVISOR`.
 */
const RESEND_DIVISOR = 10;

/** Maximum number of leadership checks in flight. Further reads wait, so that more of them share the next check. */
const ROUNDS_IN_FLIGHT_MAX = 2;

/** Queues a read until the next read round, in which a quorum confirms that this node still leads. */
export function addRead(raft: RaftState, tag: number): void {
  const { leadership } = raft;
  if (leadership === undefined) raft.effect({ kind: 'read-failed', tag });
  else leadership.reads.waiting.push(tag);
}

/**
 * Sends the newest leadership check (read round) to voters that have not answered it. Usually it goes only to the
 * quorum that answered fastest last time. It goes to all voters once per heartbeat interval, and when it is resent
 * (`again`).
 */
function sendRound(raft: RaftState, leadership: Leadership, again: boolean): void {
  const { reads } = leadership;
  reads.sentAt = raft.now;
  const all = again || raft.now - reads.sentToAllAt >= raft.heartbeatMs;
  if (all) {
    reads.sentToAll = raft.roundsSent;
    reads.sentToAllAt = raft.now;
    reads.fastestQuorum = new Set();
  }
  for (const progress of leadership.followers) {
    if (progress.round >= raft.roundsSent || !raft.configurations.isVoter(progress.id)) continue;
    if (!all && reads.fastestQuorum.size > 0 && !reads.fastestQuorum.has(progress.id)) continue;
    progress.recordReadRound(raft.roundsSent);
    sendPing(raft, progress, NONCE_BASE + raft.roundsSent);
  }
}

/**
 * Starts a leadership check (read round) if reads are waiting, or if none was sent for a heartbeat interval, so the
 * leader always knows how recently it was confirmed (M6). Does nothing until an entry of this term is committed.
 */
export function startRounds(raft: RaftState, leadership: Leadership): void {
  const { reads } = leadership;
  if (raft.commit < leadership.firstIndex) return;
  const isDue = reads.inFlight.length === 0 && raft.now >= reads.sentAt + raft.heartbeatMs;
  if (reads.waiting.length === 0 && !isDue) return;
  if (reads.inFlight.length >= ROUNDS_IN_FLIGHT_MAX) return;
  const tags = reads.waiting;
  reads.waiting = [];
  raft.roundsSent++;
  reads.sentAt = raft.now;
  const { lastIndex } = raft.log;
  reads.inFlight.push({
    number: raft.roundsSent,
    index: raft.commit,
    lastIndex,
    begunAt: raft.now,
    configurationIndex: raft.configurations.index,
    tags,
  });
  if (raft.isOnlyVoter) finishRounds(raft, leadership);
  else sendRound(raft, leadership, false);
  // Send the commit index now, since a read on a follower waits until the follower knows it.
  pushCommit(raft, leadership, false);
}

/** Completes the leadership checks that a quorum has answered: releases their reads and extends the lease (R8). */
export function finishRounds(raft: RaftState, leadership: Leadership): void {
  const { reads, progress } = leadership;
  const { voters } = raft.configurations;
  while (reads.inFlight.length > 0) {
    const round = reads.inFlight[0];
    const answered = hasQuorum(voters, (id) => {
      if (id === raft.id) return true;
      const follower = progress.get(id);
      return follower !== undefined && hasAnswered(follower, round);
    });
    if (!answered) return;
    reads.inFlight.shift();
    if (round.number === reads.sentToAll) {
      const fastestQuorum = leadership.followers.filter((follower) => hasAnswered(follower, round));
      reads.fastestQuorum = new Set(fastestQuorum.map(({ id }) => id));
    }
    const { begunAt, configurationIndex } = round;
    extendLease(leadership, begunAt + raft.leaseMs, configurationIndex);
    assert(
      round.index >= leadership.firstIndex,
      'a read was confirmed before the leader had committed an entry of its own term',
    );
    raft.effect({ kind: 'leadership-proven', at: begunAt, index: round.index });
    for (const tag of round.tags) {
      raft.effect({ kind: 'read-confirmed', tag, term: raft.term, index: round.index });
    }
  }
}

function hasAnswered(follower: Progress, round: ReadRound): boolean {
  return follower.round >= round.number || follower.match > round.lastIndex;
}

/** Returns when to resend the unanswered leadership check (read round), or if there is none, when to start one. */
export function nextRoundAt(raft: RaftState, leadership: Leadership): number {
  const { reads } = leadership;
  if (reads.inFlight.length === 0) {
    return raft.commit < leadership.firstIndex
      ? Number.POSITIVE_INFINITY
      : reads.sentAt + raft.heartbeatMs;
  }
  const toAll = reads.sentToAll === raft.roundsSent;
  return reads.sentAt + (toAll ? raft.heartbeatMs : raft.heartbeatMs / RESEND_DIVISOR);
}

export function continueRounds(raft: RaftState, leadership: Leadership): void {
  if (raft.now < nextRoundAt(raft, leadership)) return;
  if (leadership.reads.inFlight.length > 0) sendRound(raft, leadership, true);
  else startRounds(raft, leadership);
}

export function failReads(raft: RaftState, reads: PendingReads): void {
  const tags = [...reads.inFlight.flatMap((round) => round.tags), ...reads.waiting];
  for (const tag of tags) raft.effect({ kind: 'read-failed', tag });
}
