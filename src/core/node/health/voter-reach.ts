import type { Member, NodeId } from '../../../common/base/index.ts';
import type { WhoRequest } from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import type { OtherMembers } from '../peers/other-members.ts';
import { probePeer, probeTarget } from '../peers/probe.ts';
import { askWhetherHeard } from './ask-health.ts';

/** Pause between questions to a voter. If the link to it seems broken, it is asked again at the next check. */
const ASK_AGAIN_MS = 4_000;
/** A voter counts as unreachable after this many questions in a row without an answer, while it answers the leader. */
const FAILURES_MAX = 3;

interface Contact {
  askAt: number;
  failures: number;
}

interface ReachingNode extends NodeContext {
  readonly otherMembers: OtherMembers;
  readonly oldCopyCheck: { readonly question: WhoRequest };
}

/**
 * Finds out whether a voting follower reaches the other ones. Raft sends nothing between them until the leader fails, so
 * a wrong firewall rule would otherwise show only when it prevents that election. Stand-bys ask too, so that the answer
 * is known when they are promoted.
 */
export class VoterReach {
  readonly #node: ReachingNode;
  readonly #contacts = new Map<NodeId, Contact>();

  constructor(node: ReachingNode) {
    this.#node = node;
  }

  unreachable(): NodeId[] {
    return [...this.#contacts].flatMap(([id, { failures }]) => (failures < FAILURES_MAX ? [] : id));
  }

  /** Call this about once a second. */
  check(): void {
    const now = this.#node.options.clock.now();
    const voters = this.#otherFollowers();
    for (const id of this.#contacts.keys()) {
      if (!voters.some((voter) => voter.id === id)) this.#contacts.delete(id);
    }
    for (const voter of voters) {
      const contact = this.#contacts.get(voter.id) ?? { askAt: now + ASK_AGAIN_MS, failures: 0 };
      this.#contacts.set(voter.id, contact);
      if (contact.askAt <= now) void this.#ask(voter, contact);
    }
  }

  #otherFollowers(): readonly Member[] {
    const { raft, members, otherMembers } = this.#node;
    const hasLog = members.some(({ id, role }) => id === raft.id && role !== 'spare');
    if (raft.role === 'leader' || !hasLog) return [];
    // Old versions of C dqlite never answer the question.
    return members.filter(
      ({ id, role }) =>
        role === 'voter' && id !== raft.id && id !== raft.leader && !otherMembers.isC(id),
    );
  }

  async #ask({ id, address }: Member, contact: Contact): Promise<void> {
    const { oldCopyCheck, options } = this.#node;
    contact.askAt = Number.POSITIVE_INFINITY;
    const answer = await probePeer(probeTarget(this.#node, address), oldCopyCheck.question);
    const isReached = answer.kind === 'quorate' && answer.id === id;
    // If the leader does not hear the voter either, the fault is that voter's, and this node must stay ready.
    const isLinkBroken = !isReached && (await this.#isHeardByLeader(id));
    if (isLinkBroken !== undefined) contact.failures = isLinkBroken ? contact.failures + 1 : 0;
    contact.askAt = options.clock.now() + (contact.failures === 0 ? ASK_AGAIN_MS : 0);
  }

  /** Undefined = unknown, as under a C dqlite leader. */
  async #isHeardByLeader(id: NodeId): Promise<boolean | undefined> {
    const { leader, otherMembers, stopping } = this.#node;
    if (stopping || leader === undefined || otherMembers.isC(leader.id)) return undefined;
    return askWhetherHeard(probeTarget(this.#node, leader.address), id);
  }
}
