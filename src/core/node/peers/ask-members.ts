import type { Member } from '../../../common/base/index.ts';
import { decodeClientResponse, encodeClientRequest } from '../../../common/wire/index.ts';
import { askNode, type ProbeTarget } from './probe.ts';

/**
 * Returns the members that the node lists; empty = it lists none, or did not answer. Unlike an identity request, this
 * also works with C dqlite and with every release. Never rejects.
 */
export async function askMembers(target: ProbeTarget): Promise<readonly Member[]> {
  try {
    const request = encodeClientRequest({ type: 'cluster', format: 1n });
    const { answer, connection } = await askNode(target, [request], ({ type, body }) => {
      const response = decodeClientResponse(type, body);
      return response.type === 'servers' ? response.servers : [];
    });
    connection.destroy();
    return (answer ?? []).map((member) => ({ ...member, role: member.role ?? 'spare' }));
  } catch {
    return [];
  }
}
