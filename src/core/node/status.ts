import { logIndex } from '../../common/base/index.ts';
import type { NodeProfile } from '../../common/metrics/index.ts';
import type { StatusFields } from '../../common/wire/index.ts';
import type { Raft } from '../raft/index.ts';
import type { NodeStatus, ProgramReport } from './contract.ts';
import type { HealthMonitor } from './health/health-monitor.ts';
import type { NodeParts } from './node-parts.ts';
import { lagBehind } from './peers/lag.ts';
import { noLeaseReason } from './reads/no-lease-reason.ts';

/** Returns the status of a node. `program` and `profile` come from the application that runs the node. */
export function nodeStatus(
  parts: NodeParts,
  program: ProgramReport,
  profile: NodeProfile | undefined,
): NodeStatus & Omit<StatusFields, keyof NodeStatus> {
  const { raft, options } = parts;
  const { recorder, clock } = options;
  const log = parts.log.statistics();
  const { members } = raft.configurations.current;
  const role = members.find((member) => member.id === raft.id)?.role;
  return {
    id: raft.id,
    address: options.address,
    role: raft.role,
    memberRole: parts.isSpare ? 'spare' : role,
    term: raft.term,
    // Stand-bys also report the leader to Quorate clients; in plain dqlite only voters do.
    leader: parts.changes.isTransferring ? undefined : (parts.subscription ?? parts).leader,
    members,
    lastIndex: raft.log.lastIndex,
    lastTerm: raft.log.termOf(raft.log.lastIndex),
    stored: raft.durability.stored,
    commit: raft.commit,
    applied: parts.localData.applied.index,
    snapshotIndex: logIndex(log.snapshotIndex),
    databases: [...parts.localData.databases],
    quarantined: raft.quarantined,
    diskFull: parts.fullDisk.isFull(),
    space: parts.space.report(),
    logDowngrade: parts.downgrade?.state(program.backup) ?? 'off',
    convertedIndex: parts.downgrade?.convertedIndex,
    mismatch: parts.repair.report(),
    mismatchIndex: parts.mismatch.index || undefined,
    commitAheadMs: parts.logFormat.aheadMs,
    defectAgeMs: recorder.defects.recentAgeMs,
    health: parts.health.own(),
    unreachableVoters: parts.voterReach.unreachable(),
    noLeaseReason: noLeaseReason(parts),
    replica: parts.subscription?.report(),
    replicas: parts.subscribers.report(),
    memberAbilities: parts.otherMembers.abilities,
    textKeyTables: parts.otherMembers.textKeyTables,
    blockers: parts.router.context.activity.blockers(),
    longQueues: parts.router.context.activity.longQueues(),
    failingJobs: raft.role === 'leader' ? parts.failingJobs.list() : undefined,
    counters: { ...parts.counters, syncs: log.syncs, entriesWritten: log.entriesWritten },
    logBytes: log.bytes,
    work: recorder.work.list(),
    followers: followersOf(raft, parts.health, clock.now() - parts.timers.electionTimeoutMs),
    ...program,
    profile: profile && {
      ...profile,
      at: clock.wallMs(),
      commits: recorder.requests.commits.histogram(),
    },
  };
}

/** Returns each follower's replication state and lag. One that has not answered since `heardSince` is 'silent'. */
export function followersOf(
  { log, followers }: Pick<Raft, 'log' | 'followers'>,
  health: Pick<HealthMonitor, 'of'>,
  heardSince: number,
): NodeStatus['followers'] {
  return followers.map((follower) => {
    const { id, match, next, state, heardAt } = follower;
    const isHeard = heardAt !== undefined && heardAt >= heardSince;
    // A new leader's `match` is 0 until the member acknowledges an entry, which does not mean that it has none.
    const held = match === 0 && state === 'probe' ? Math.min(next, log.lastIndex) - 1 : match;
    const lag = lagBehind(log, held);
    return { id, match, state: isHeard ? state : 'silent', lag, health: health.of(follower) };
  });
}
