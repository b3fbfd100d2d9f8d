import type { Raft } from '../../../src/core/raft/raft.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';

/** Returns a copy of the state that transcripts and tests look at. */
export function statusOf(raft: Raft) {
  const core = raft as unknown as RaftState;
  const { configurations, leadership, transfer, durability, log } = core;
  const followers = [...(leadership?.progress.values() ?? [])].map(
    ({ id, match, next, state, heardAt }) => ({ id, match, next, state, heardAt }),
  );
  return {
    id: core.id,
    role: core.role,
    term: core.term,
    leader: core.leader,
    lastIndex: log.lastIndex,
    firstIndex: log.firstIndex,
    storedIndex: durability.stored,
    commit: core.commit,
    configuration: configurations.current,
    configurationIndex: configurations.index,
    configurationCommitted: configurations.committed,
    transferring: transfer !== undefined,
    timeoutNowOutstanding: leadership !== undefined && leadership.timeoutNow.size > 0,
    quarantined: core.quarantined,
    /** Whether this leader has committed an entry of its own term. */
    readable: leadership !== undefined && core.commit >= leadership.firstIndex,
    followers,
  };
}
