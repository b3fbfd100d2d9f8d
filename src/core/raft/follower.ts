import { assert, DecodeError, type LogIndex, mayFollow } from '../../common/base/index.ts';
import { type AppendEntries, decodeConfiguration } from '../../common/cluster/index.ts';
import type { EventOf, Peer, PlainMessage } from './contract.ts';
import { ARRIVING_INDEX, NONCE_BASE, QUARANTINE_INDEX } from './nonce.ts';
import type { RaftState } from './state.ts';

/** Reason given when this node stops because the leader's log conflicts with an entry committed here. */
export const WRITES_LOST =
  "the cluster has lost committed writes, and this node's data directory may hold the only copy of them. " +
  'Keep the directory, and save its databases with quorate dump';

/** Terms at or above this value are rejected: a forged term near the largest safe integer would block all elections. */
export const TERM_LIMIT: number = Number.MAX_SAFE_INTEGER - 2 ** 32;

/** Validates a peer's message. Throws DecodeError for a huge term, entry terms out of order, or a bad configuration. */
export function checkMessage(message: PlainMessage): void {
  if (message.term >= TERM_LIMIT)
    throw new DecodeError(`the Raft term ${message.term} is too large`);
  if (message.type !== 'append-entries') return;
  let previous: number = message.previousTerm;
  for (const entry of message.entries) {
    if (!mayFollow(entry, previous) || entry.term === 0) {
      throw new DecodeError(
        'a log entry in the message has term 0, or a lower term than the entry before it',
      );
    }
    previous = entry.term;
    if (entry.type === 'configuration') decodeConfiguration(entry.data);
  }
  if (previous > message.term)
    throw new DecodeError('a log entry has a higher term than the leader that sent it');
}

/**
 * Answers AppendEntries. `rejected` is the previous index of a refused message, or 0 to accept. `lastIndex` is the last
 * accepted index, or a hint where the leader should try next. A node that may have lost data acknowledges nothing (M15).
 */
export function respond(
  raft: RaftState,
  to: Peer,
  rejected: number,
  lastIndex: number = raft.log.lastIndex,
): void {
  raft.answer(to, {
    type: 'append-entries-result',
    term: raft.term,
    rejected: rejected as LogIndex,
    lastIndex: lastIndex as LogIndex,
  });
}

/** Acknowledges the entries that are both durable here and known to match the leader's log (R4). */
export function accept(raft: RaftState, to: Peer): void {
  // A node that has lost data (is quarantined) must not acknowledge anything, even a write that began before.
  if (!raft.quarantined) respond(raft, to, 0, Math.min(raft.durability.stored, raft.verified));
}

/** Handles AppendEntries from the leader that this node follows. No committed entry may be truncated (R2). */
export function onAppendEntries(raft: RaftState, from: Peer, message: AppendEntries): void {
  const { previousIndex, previousTerm, entries } = message;
  if (raft.quarantined) {
    respond(raft, from, QUARANTINE_INDEX, 0);
    return;
  }
  if (previousIndex >= NONCE_BASE) {
    reportInstalling(raft, from);
    respond(raft, from, previousIndex);
    return;
  }
  if (raft.installation !== undefined && entries.length > 0) return;
  const known = raft.log.termOf(previousIndex);
  if (previousIndex > raft.log.lastIndex) {
    respond(raft, from, previousIndex);
    return;
  }
  if (known !== undefined && known !== previousTerm) {
    if (previousIndex <= raft.commit) {
      raft.fail(
        `committed entry ${previousIndex} has term ${known} here, but term ${previousTerm} on the leader: ${WRITES_LOST}`,
      );
    } else {
      const hint = raft.log.lastIndexWithTerm((previousIndex - 1) as LogIndex, previousTerm);
      respond(raft, from, previousIndex, Math.max(hint, raft.commit));
    }
    return;
  }
  // If the previous entry was compacted away, its term needs no check: it was committed, so every leader has it.
  const appended = appendNew(raft, message);
  if (raft.failure !== undefined) return;
  const verified = (previousIndex + entries.length) as LogIndex;
  if (verified > raft.verified) raft.verified = verified;
  if (message.commit > raft.leaderCommit) raft.leaderCommit = message.commit;
  followCommit(raft);
  // If entries were appended, `onStored` acknowledges them once they are durable. Otherwise answer now.
  if (!appended) accept(raft, from);
}

/**
 * Called when part of a long AppendEntries or of a snapshot has arrived. Heartbeats queue behind that message, so each
 * part counts as one. The follower reports the progress with a dummy rejection, which C leaders take for a sign of life
 * only. It stays silent if the leader could take the rejection for a real one of this message.
 */
export function onArriving(raft: RaftState, input: EventOf<'arriving'>): void {
  const { from, term, previousIndex } = input;
  if (raft.quarantined || raft.role !== 'follower') return;
  if (term !== raft.term || from.id !== raft.leader) return;
  raft.resetElectionTimer();
  raft.leaderHeardAt = raft.now;
  // Leaders ignore the rejection of an entry that was acknowledged to them, as the first one is early in every join.
  const isAcknowledged = Math.min(raft.durability.stored, raft.verified) >= ARRIVING_INDEX;
  if (previousIndex !== ARRIVING_INDEX || isAcknowledged) respond(raft, from, ARRIVING_INDEX);
}

/** Keeps the leader from sending its snapshot again while this node loads it, which takes minutes if it is large. */
function reportInstalling(raft: RaftState, from: Peer): void {
  const { installation, term } = raft;
  if (installation?.from.id !== from.id) return;
  onArriving(raft, { kind: 'arriving', from, term, previousIndex: installation.snapshot.index });
}

/** Truncates conflicting entries and appends the new ones. Returns whether any were appended. */
function appendNew(raft: RaftState, { entries, previousIndex }: AppendEntries): boolean {
  let position = 0;
  for (; position < entries.length; position++) {
    const index = (previousIndex + 1 + position) as LogIndex;
    if (index > raft.log.lastIndex) break;
    if (index < raft.log.firstIndex) continue;
    if (raft.log.termOf(index) === entries[position].term) continue;
    if (index <= raft.commit) {
      raft.fail(`committed entry ${index} differs from the leader's: ${WRITES_LOST}`);
      return false;
    }
    assert(index > raft.verified, 'an entry from the current leader must not be overwritten');
    raft.truncate(index);
    break;
  }
  for (let i = position; i < entries.length; i++) raft.append(entries[i]);
  return position < entries.length;
}

/** Advances a follower's commit index to one that a local client has learned from the leader and passed on. */
export function onCommitLearned(
  raft: RaftState,
  { term, commit }: EventOf<'commit-learned'>,
): void {
  if (raft.role !== 'follower' || term !== raft.term) return;
  if (commit > raft.leaderCommit) raft.leaderCommit = commit;
  followCommit(raft);
}

/** Commits what the leader has committed, as far as it is durable here and equal to the leader's log (R6). */
export function followCommit(raft: RaftState): void {
  if (raft.role === 'leader' || raft.installation !== undefined) return;
  const index = Math.min(raft.leaderCommit, raft.verified, raft.durability.stored) as LogIndex;
  if (index > raft.commit) raft.commitTo(index);
}

/** Called when entries became durable. Acknowledges those that are known to match the current leader's log. */
export function onStored(raft: RaftState): void {
  if (raft.role !== 'follower' || raft.leader === 0n || raft.verified === 0) return;
  followCommit(raft);
  accept(raft, { id: raft.leader, address: raft.leaderAddress });
}
