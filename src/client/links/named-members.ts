import { BoundedCache, type NodeId } from '../../common/base/index.ts';
import type { LinkMember } from './link.ts';

const NAMED_MAX = 256;

/**
 * The members that the cluster has named to a client. An address alone does not identify one: on the client's host it
 * may lead to another node, as 127.0.0.1:9001 does at the near end of a tunnel.
 */
export class NamedMembers {
  readonly #ids = new BoundedCache<string, NodeId>(NAMED_MAX);

  note({ id, address }: LinkMember): void {
    if (id !== 0n) this.#ids.set(address, id);
  }

  /** Returns the member that should answer at an address, if the node `id` answers there in its place. */
  displacedBy(id: NodeId, address: string): NodeId | undefined {
    // C dqlite does not tell its id.
    const named = id === 0n ? undefined : this.#ids.get(address);
    return named === id ? undefined : named;
  }

  includes(id: NodeId): boolean {
    return this.#ids.entries().some(([, named]) => named === id);
  }
}
