import { PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import { conditionOf } from '../../common/cluster/index.ts';
import type { MemberMeasurements, NodeReport } from '../../common/metrics/index.ts';
import type { MachineStatistics } from '../machine/index.ts';
import type { NodeStatus } from './contract.ts';
import type { NodeParts } from './node-parts.ts';

/** Returns the node's measurements. `machine` is undefined if the SQL thread has never sent its statistics. */
export function nodeReport(
  parts: NodeParts,
  status: NodeStatus,
  machine: MachineStatistics | undefined,
): NodeReport {
  const { recorder, clock } = parts.options;
  const log = parts.log.statistics();
  const { id, role, memberRole, term, leader, quarantined, counters } = status;
  const { lastIndex, stored, commit, applied, snapshotIndex } = status;
  const { slots = 0, slotsFree = 0, pagesCached = 0, pagesRead = 0 } = machine ?? {};
  const { wasmBytes = 0, queue = 0, databases = [] } = machine ?? {};
  return {
    at: clock.wallMs(),
    raft: {
      id: `${id}`,
      role,
      memberRole,
      term,
      leader: leader && { id: `${leader.id}`, address: leader.address },
      quarantined,
      condition:
        memberRole === undefined || memberRole === 'spare' ? undefined : conditionOf(status),
      health: status.health,
      lastIndex,
      stored,
      commit,
      applied,
      snapshotIndex,
      checkpointIndex: log.checkpointIndex,
      elections: counters.elections,
      members: members(status),
      replica: status.replica,
      replicas: status.replicas?.map(({ address, state, lag }) => ({ address, state, lag })),
    },
    log: {
      bytes: log.bytes,
      state: status.diskFull ? 'full' : log.state,
      freeBytes: status.profile?.freeBytes,
      diskBytes: status.profile?.diskBytes,
      availableBytes: status.space?.availableBytes,
      syncs: log.syncs,
      entriesWritten: log.entriesWritten,
      writtenBytes: log.writtenBytes,
      snapshotsTaken: counters.snapshotsTaken,
      snapshotsInstalled: counters.snapshotsInstalled,
      writes: recorder.logWrites.histogram(),
    },
    backup: status.backup,
    commitAheadMs: status.commitAheadMs,
    defects: recorder.defects.counts,
    failingJobs: status.failingJobs,
    relays: status.relays,
    requests: recorder.requests.measurements(queue, parts.router.context.openDrafts.total),
    timerDelay: recorder.timerDelay.histogram(),
    memory: {
      pageBytes: (slots + pagesCached) * PAGE_SIZE_BYTES,
      pageBytesFree: slotsFree * PAGE_SIZE_BYTES,
      pagesRead,
      sqliteBytes: wasmBytes,
    },
    databases: databases
      .map(({ name, pages, transactions }) => {
        return { name, bytes: pages * PAGE_SIZE_BYTES, transactions };
      })
      .toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    slowStatements: recorder.requests.statements.list(),
  };
}

function members(status: NodeStatus): readonly MemberMeasurements[] {
  return status.members.map(({ id, address, role }) => {
    const follower = status.followers.find((each) => each.id === id);
    const known = { id: `${id}`, address, role };
    if (follower === undefined) return known;
    const condition = role === 'spare' ? undefined : conditionOf(follower);
    return { ...known, lag: follower.lag, replication: follower.state, condition };
  });
}
