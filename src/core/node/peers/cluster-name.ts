import { ByteWriter, hexadecimal, type NodeId, randomId } from '../../../common/base/index.ts';
import { CLUSTER_NAMES, type WhoAnswer } from '../../../common/wire/index.ts';
import { storeClusterName } from '../../log/index.ts';
import type { NodeContext } from '../context.ts';
import type { LeaderHint } from '../contract.ts';
import type { OtherMembers } from './other-members.ts';

/** Length of a barrier without a name, as C writes it. */
const PLAIN_BYTES = 8;
const PLAIN = new Uint8Array(PLAIN_BYTES);
const NAMED_BYTES = PLAIN_BYTES + 16;

interface NamedNode extends NodeContext {
  readonly otherMembers: OtherMembers;
}

/**
 * The name by which nodes of different clusters recognise each other. It comes from the first committed barrier with
 * one. Without a name, a leader begins with such a barrier once all members are known to understand it. No snapshot
 * covers this barrier before the name is in a file, so no leader ever creates a second (M20).
 */
export class ClusterName {
  readonly #node: NamedNode;
  /** 32 hexadecimal digits; '' = none is known, which proves nothing. */
  name: string;
  #isStored: boolean;
  #storing: Promise<void> | undefined;
  #isOffered = false;

  constructor(node: NamedNode, name: string) {
    this.#node = node;
    this.name = name;
    this.#isStored = name !== '';
  }

  differs(other: string): boolean {
    return this.name !== '' && other !== '' && other !== this.name;
  }

  /** Whether the node with a member's id has said that it is in another cluster. */
  isForeign(id: NodeId): boolean {
    return this.differs(this.#node.otherMembers.last(id)?.who?.cluster ?? '');
  }

  /** Called when a barrier with this content was committed. */
  committed(barrier: Uint8Array): void {
    if (barrier.length === NAMED_BYTES) this.learn(hexadecimal(barrier.subarray(PLAIN_BYTES)));
  }

  /** Only the first name counts. */
  learn(name: string): void {
    if (this.name !== '' || name === '') return;
    this.name = name;
    this.offer();
  }

  /** Throws if a Quorate leader does not answer, since the name may be in the log that its snapshot covers. */
  async ask(leader: LeaderHint): Promise<void> {
    if (this.name !== '') return;
    const { otherMembers, members } = this.#node;
    const answer = await otherMembers.ask(leader.address);
    // A joining node does not know yet what program its leader runs, so silence is allowed. The node has no old
    // information either: it creates no name before all members have said that they have none.
    const mayBeSilent = members.length === 0 || otherMembers.isC(leader.id);
    if (answer.kind === 'unreachable' || (answer.kind === 'silent' && !mayBeSilent)) {
      throw new Error('the leader does not tell the name of the cluster');
    }
    if (answer.kind === 'quorate' && answer.who) this.learn(answer.who.cluster);
  }

  /** Resolves when a known name is durable. Throws DISK_FULL, DISK_FAILED. */
  async store(): Promise<void> {
    if (this.#isStored || this.name === '') return;
    // A snapshot may arrive while another one is taken. With two writes at the same time, one would miss its temporary
    // file.
    this.#storing ??= storeClusterName(this.#node.options.disk, this.name).finally(() => {
      this.#storing = undefined;
    });
    await this.#storing;
    this.#isStored = true;
  }

  /**
   * Prepares a name for this node's next leadership, or withdraws it. Call this when a member has identified itself.
   */
  offer(): void {
    const { options, members, otherMembers, consensus } = this.#node;
    const { id, random } = options;
    const others = members.filter((member) => member.id !== id);
    const isWanted =
      this.name === '' &&
      members.length > 0 &&
      others.every((member) => {
        const who = otherMembers.last(member.id)?.who;
        return who?.cluster === '' && (who.abilities & CLUSTER_NAMES) !== 0n;
      });
    if (isWanted === this.#isOffered) return;
    this.#isOffered = isWanted;
    const barrier = new ByteWriter(NAMED_BYTES).raw(PLAIN);
    if (isWanted) barrier.u64(randomId(random)).u64(randomId(random));
    consensus.step({ kind: 'barrier', data: barrier.finish() });
  }
}

export function foreignMember({ id, cluster }: WhoAnswer, address: string): string {
  return (
    `the node at ${address} has the id of member ${id} and belongs to another cluster (${cluster}): it is neither heard nor sent anything. Give it an ` +
    `empty directory and --join if it is to be that member, or remove the member: quorate cluster remove ${id}`
  );
}
