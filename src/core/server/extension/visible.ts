/* What a token may see of the answers that are about all databases. */
import type { DatabaseChanges } from '../../../common/cluster/index.ts';
import { coversDatabase, type Rights, whyForbidden } from '../../../common/rights/index.ts';
import type { NodeServices, NodeStatus } from '../../node/index.ts';

type NodeActivity = Awaited<ReturnType<NodeServices['activity']>>;

/** Lists the fields to keep, so that a new field is hidden until somebody has checked that it names no database. */
export function visibleStatus(status: NodeStatus, rights: Rights): NodeStatus {
  if (whyForbidden(rights, 'monitor') === undefined) return status;
  return {
    id: status.id,
    address: status.address,
    role: status.role,
    memberRole: status.memberRole,
    replica: status.replica,
    term: status.term,
    leader: status.leader,
    members: status.members,
    membersAtLeader: status.membersAtLeader,
    lastIndex: status.lastIndex,
    stored: status.stored,
    commit: status.commit,
    applied: status.applied,
    snapshotIndex: status.snapshotIndex,
    databases: status.databases.filter((name) => coversDatabase(rights, name)),
    quarantined: status.quarantined,
    diskFull: status.diskFull,
    health: status.health,
    textKeyTables: status.textKeyTables && own(status.textKeyTables, rights),
    blockers: status.blockers && own(status.blockers, rights),
    longQueues: status.longQueues && own(status.longQueues, rights),
    failingJobs: status.failingJobs && own(status.failingJobs, rights),
    counters: status.counters,
    logBytes: status.logBytes,
    work: [],
    followers: status.followers,
  };
}

export function visibleActivity(
  { entries, conflicts, migrations }: NodeActivity,
  rights: Rights,
): NodeActivity {
  return {
    entries: own(entries, rights),
    conflicts: own(conflicts, rights),
    migrations: own(migrations, rights),
  };
}

export function visibleChanges(changes: DatabaseChanges, rights: Rights): DatabaseChanges {
  const databases = changes.databases.filter((name) => coversDatabase(rights, name));
  return { ...changes, databases };
}

function own<T extends { readonly database: string }>(
  entries: readonly T[],
  rights: Rights,
): readonly T[] {
  return entries.filter(({ database }) => coversDatabase(rights, database));
}
