import { READ_LEASES } from '../../../common/wire/index.ts';
import type { MemberSoftware } from '../../machine/index.ts';
import type { ReadLease } from './read-lease.ts';
import type { ReadStateNode } from './read-state-writer.ts';

/** A denied lease is reported for this long, in ms, so that the status also shows it between occasional reads. */
const REPORTED_MS = 10_000;

/** Why a member that lacks `READ_LEASES` does so, and the remedy. */
const OBSTACLES: Readonly<Record<MemberSoftware['make'], string>> = {
  quorate: 'runs an older version of Quorate: upgrade it',
  c: 'runs C dqlite: replace it with a Quorate node',
  silent: 'hangs or runs an old version of C dqlite: restart or replace it',
  unknown: 'is unreachable and is not known to run Quorate: start or remove it',
};

interface LeasingNode extends ReadStateNode {
  readonly lease: Pick<ReadLease, 'deniedAt'>;
}

/** Returns why this node's recent `lease` reads got no lease; undefined = they got one, or there were none. */
export function noLeaseReason(node: LeasingNode): string | undefined {
  const { raft, lease, members, otherMembers, options } = node;
  const { deniedAt } = lease;
  if (deniedAt === undefined || options.clock.now() - deniedAt > REPORTED_MS) return undefined;
  if (raft.role === 'leader') {
    // A leader needs no grant: its read rounds give it a lease, unless a member may be a C node (M7).
    return obstacleAmong(otherMembers.programs.filter(({ make }) => make !== 'quorate'));
  }
  const role = members.find(({ id }) => id === raft.id)?.role;
  if (role !== undefined && role !== 'voter') return `a ${role} never holds one`;
  if (raft.leader === 0n) return 'no leader is known';
  if (raft.voters.length !== 3)
    return `with ${raft.voters.length} voters, only the leader holds one`;
  return (
    obstacleAmong(otherMembers.programs) ??
    'the leader has granted none. It grants none to a node that lags behind, or while it cannot identify a member'
  );
}

function obstacleAmong(members: readonly MemberSoftware[]): string | undefined {
  const lacking = members.find(({ abilities }) => (abilities & READ_LEASES) === 0n);
  return lacking && `member ${lacking.address} ${OBSTACLES[lacking.make]}`;
}
