import { assert, type LogIndex } from '../../common/base/index.ts';
import type { InstallSnapshot } from '../../common/cluster/index.ts';
import type { Peer, SnapshotInfo } from './contract.ts';
import { accept, followCommit, respond, WRITES_LOST } from './follower.ts';
import type { RaftState } from './state.ts';

/** Decides whether to install a snapshot that the current leader offers, given the header of its message. */
export function considerInstall(raft: RaftState, from: Peer, message: InstallSnapshot): void {
  // A node that lost data (is quarantined) does not even refuse, since the leader would only resend the snapshot.
  if (raft.quarantined || raft.installation !== undefined) {
    raft.effect({ kind: 'skip-install' });
    return;
  }
  const { lastIndex, lastTerm } = message;
  const known = raft.log.termOf(lastIndex);
  const isInLog = lastIndex <= raft.commit || known === lastTerm;
  if (isInLog) {
    // This node already has everything in the snapshot, which contains only committed entries.
    if (known !== undefined && known !== lastTerm) {
      raft.fail(
        `committed entry ${lastIndex} has term ${known} here, but term ${lastTerm} on the leader: ${WRITES_LOST}`,
      );
      return;
    }
    if (lastIndex > raft.verified) raft.verified = lastIndex;
    if (lastIndex > raft.leaderCommit) raft.leaderCommit = lastIndex;
    followCommit(raft);
    accept(raft, from);
    if (!repairs(raft, lastIndex)) {
      raft.effect({ kind: 'skip-install' });
      return;
    }
  }
  const { configurationIndex, configuration } = message;
  const snapshot = { index: lastIndex, term: lastTerm, configurationIndex, configuration };
  raft.installation = { from, snapshot, isRepair: isInLog };
  raft.effect({ kind: 'install', snapshot, contentBytes: message.dataLength });
}

/** Whether a snapshot at `index` takes the state machine past the entry at which it is stuck, into the durable log. */
function repairs(
  { divergedAt, snapshot, commit, durability }: RaftState,
  index: LogIndex,
): boolean {
  if (divergedAt === undefined || index > Math.min(commit, durability.stored)) return false;
  return index >= Math.max(divergedAt, snapshot?.index ?? 0);
}

/** Called when receiving a snapshot has ended. If `ok`, it has replaced the state machine's data. */
export function onInstallFinished(raft: RaftState, ok: boolean): void {
  const { installation } = raft;
  if (installation === undefined) return;
  raft.installation = undefined;
  raft.resetElectionTimer();
  const { from, snapshot, isRepair } = installation;
  if (ok) raft.divergedAt = undefined;
  if (isRepair) {
    // The whole log stays, since this node may have acknowledged entries after the snapshot (M33).
    if (ok) onSnapshotTaken(raft, snapshot, snapshot.index);
    return;
  }
  if (ok) adopt(raft, snapshot);
  const current = raft.role === 'follower' && raft.leader === from.id;
  if (!current) return;
  if (!ok) respond(raft, from, snapshot.index);
  else {
    raft.verified = snapshot.index;
    accept(raft, from);
  }
}

function adopt(raft: RaftState, snapshot: SnapshotInfo): void {
  const { index, term, configurationIndex, configuration } = snapshot;
  raft.snapshot = snapshot;
  raft.log.reset(index, term);
  raft.durability.reset(index);
  raft.configurations.reset(configurationIndex, configuration);
  raft.commit = index;
  raft.verified = 0 as LogIndex;
  raft.emitConfiguration();
}

/** Records a new local snapshot, and drops the entries that it covers from memory, except for the last `trailing`. */
export function onSnapshotTaken(raft: RaftState, snapshot: SnapshotInfo, trailing: number): void {
  const { index } = snapshot;
  assert(
    index <= raft.commit && index <= raft.durability.stored,
    'a snapshot must cover only committed, durable entries',
  );
  // Ignore only older snapshots. The current one may be reported again, in order to drop more entries before it.
  if (raft.snapshot !== undefined && index < raft.snapshot.index) return;
  raft.snapshot = snapshot;
  raft.configurations.forgetBefore(index);
  raft.log.snapshotTaken(index, snapshot.term);
  raft.log.dropTo(index - trailing);
}
