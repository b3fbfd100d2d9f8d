import { type Member, type Role, sameAddress } from '../../../common/base/index.ts';
import { decodeClientResponse, encodeClientRequest } from '../../../common/wire/index.ts';
import type { Peer } from '../../raft/index.ts';
import type { DiallingNode } from './dialler.ts';
import { type Asked, askedAt, askNode } from './probe.ts';

/**
 * Asks the node `whom` for the role of this node in its cluster. 'none' = it has none, another node answers, or one that
 * cannot be the rightful leader; undefined = no answer. Never rejects (M20).
 */
export async function askRole(node: DiallingNode, whom: Peer): Promise<Role | 'none' | undefined> {
  const { otherMembers, cluster, raft, options } = node;
  const answer = await otherMembers.ask(whom.address);
  if (answer.kind === 'unreachable') return undefined;
  // C nodes and older releases at least list their members.
  if (answer.kind !== 'quorate' || answer.who === undefined) {
    const members = await askMembers(askedAt(node, whom.address));
    // A C node does not send its id. If another node has its address now, only the list of members shows that.
    return isTaken(members, whom) ? 'none' : roleAmong(members, options);
  }
  const { who } = answer;
  // The intended node was there before.
  if (answer.id !== whom.id || cluster.differs(who.cluster)) return 'none';
  if (who.configurationIndex < raft.configurations.committedIndex) return 'none';
  return roleAmong(who.configuration.members, options);
}

/** Returns the members that the node lists; none = it lists none, or did not answer. Never rejects. */
async function askMembers(asked: Asked): Promise<readonly Member[]> {
  try {
    const request = encodeClientRequest({ type: 'cluster', format: 1n });
    const { answer, connection } = await askNode(asked, [request], ({ type, body }) => {
      const response = decodeClientResponse(type, body);
      return response.type === 'servers' ? response.servers : [];
    });
    connection.destroy();
    return (answer ?? []).map((member) => ({ ...member, role: member.role ?? 'spare' }));
  } catch {
    return [];
  }
}

/** Returns undefined for an empty list: no leader has contacted that node yet. */
function roleAmong(members: readonly Member[], own: Peer): Role | 'none' | undefined {
  if (members.length === 0) return undefined;
  if (isTaken(members, own)) return 'none';
  return members.find(({ id }) => id === own.id)?.role ?? 'none';
}

function isTaken(members: readonly Member[], { id, address }: Peer): boolean {
  return members.some((member) => sameAddress(member.address, address) && member.id !== id);
}
