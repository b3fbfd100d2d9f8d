import { type Member, type NodeId, QuorateError } from '../../../common/base/index.ts';
import { memberReleaseMismatch, releaseMismatch } from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import type { IdentityAnswer } from './probe.ts';

/** Returns the error with which a node stops because of the member at `address`. */
export function unsupportedMember(address: string, release: number): QuorateError {
  return new QuorateError('RELEASE_UNSUPPORTED', memberReleaseMismatch(address, release));
}

/**
 * The members that run a release with which this one does not work. This node exchanges no Raft messages with them, so
 * they count as down, and a stray process cannot stop a healthy cluster. The node stops only if the other voters are no
 * majority, since it can then neither follow nor lead.
 */
export class UnsupportedMembers {
  readonly #node: NodeContext;
  readonly #ids = new Set<NodeId>();

  constructor(node: NodeContext) {
    this.#node = node;
  }

  has(id: NodeId): boolean {
    return this.#ids.has(id);
  }

  /** Call this with each answer from the address of a member. */
  heard({ id, address }: Member, answer: IdentityAnswer): void {
    if (answer.kind !== 'unsupported' || answer.id !== id) {
      this.#ids.delete(id);
      return;
    }
    this.#ids.add(id);
    const voters = this.#node.members.filter(({ role }) => role === 'voter');
    const supported = voters.filter((voter) => !this.has(voter.id));
    if (2 * supported.length <= voters.length)
      this.#node.fatal(unsupportedMember(address, answer.release));
    else this.#node.notice.log(ignoring(address, answer.release), { id }, 'error');
  }
}

function ignoring(address: string, release: number): string {
  return `${releaseMismatch(`the member at ${address}`, release)}, so this node treats it as down. Restart that member with this node's release, or remove it`;
}
