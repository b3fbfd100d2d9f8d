import type { Cluster } from '../../client/index.ts';
import { type Clock, type Member, type NodeId, QuorateError } from '../../common/base/index.ts';
import { askNode } from '../../health/index.ts';
import type { Identity } from '../../host/index.ts';

/**
 * The member whose address a joining node claims counts as alive, or as gone, only once repeated checks have agreed for
 * this long. A killed process may have answered a moment ago, and a slow one may be about to answer.
 */
const CONFIRM_MS = 5_000;
const ASK_MS = 2_000;

/** The cluster will never accept this node. */
export class JoinRefused extends QuorateError {}

/**
 * The leader's contact with a member. A leader calls a member silent only after an election timeout, which may be longer
 * than `CONFIRM_MS`. Until then the contact is 'overdue', and shows neither that the member lives nor that it is gone.
 */
type Contact = 'recent' | 'overdue' | 'none' | 'no-leader';

/** Whether the member that had this node's address still lives. */
interface Finding {
  readonly evidence: 'alive' | 'gone' | 'unclear';
  readonly text: string;
}

/**
 * Decides whether a joining node may replace a member with the same address but another id, usually the same host
 * before it lost its disk. A mistyped address must not remove a healthy voter, so the member counts as gone only if
 * that address really leads to the joining node, and the leader has no contact with the member.
 */
export class FormerMember {
  readonly #cluster: Pick<Cluster, 'leader' | 'status'>;
  readonly #clock: Clock;
  readonly #own: Identity;
  #member: NodeId | undefined;
  #evidence: Finding['evidence'] = 'unclear';
  #since = 0;

  constructor(cluster: Pick<Cluster, 'leader' | 'status'>, clock: Clock, own: Identity) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#own = own;
  }

  /**
   * Resolves if the member is gone and may be removed. Throws JoinRefused (DUPLICATE_ADDRESS) if it is alive. While
   * neither is certain, throws a retryable QuorateError with the same code.
   */
  async checkGone(member: Member): Promise<void> {
    const { evidence, text } = await this.#probe(member);
    const now = this.#clock.now();
    if (evidence !== this.#evidence || member.id !== this.#member) this.#since = now;
    this.#evidence = evidence;
    this.#member = member.id;
    const isCertain = evidence !== 'unclear' && now - this.#since >= CONFIRM_MS;
    if (isCertain && evidence === 'gone') return;
    const reason = `${this.#own.address} is the address of member ${member.id}, and ${text}`;
    if (isCertain) throw new JoinRefused('DUPLICATE_ADDRESS', `not joining: ${reason}`);
    throw new QuorateError('DUPLICATE_ADDRESS', `not joining yet: ${reason}`, { retryable: true });
  }

  async #probe(member: Member): Promise<Finding> {
    const there = await askNode(this.#cluster, this.#own.address);
    if (there.kind !== 'state' && there.kind !== 'c') {
      return {
        evidence: 'unclear',
        text:
          'no node answers there. A new node can replace a member only if it is reachable at the same address: correct the address, ' +
          `or, if the member is permanently gone, remove it: quorate cluster remove ${member.id} -s OTHER-MEMBER`,
      };
    }
    const answering = there.kind === 'state' ? `node ${there.state.id}` : 'another node';
    if (answering !== `node ${this.#own.id}`) return alive(`${answering} answers there`);
    const contact = member.role === 'spare' ? 'none' : await this.#leaderContact(member.id);
    if (contact === 'no-leader')
      return {
        evidence: 'unclear',
        text: 'there is no leader that could tell whether that member is still running',
      };
    if (contact === 'overdue')
      return {
        evidence: 'unclear',
        text: 'the leader waits for an answer from that member until its election timeout has passed',
      };
    if (contact === 'recent') return alive('the leader is still in contact with that member');
    const text = `the leader cannot reach that member; this node takes over once the member has been unreachable for ${CONFIRM_MS / 1_000} s`;
    return { evidence: 'gone', text };
  }

  async #leaderContact(id: NodeId): Promise<Contact> {
    const leader = await this.#cluster.leader({ timeoutMs: ASK_MS }).catch(() => undefined);
    const answer = leader && (await askNode(this.#cluster, leader.address));
    // A C dqlite leader does not report its followers, so it must suffice that this node answers at the address.
    if (answer?.kind === 'c') return 'none';
    if (answer?.kind !== 'state' || answer.state.role !== 'leader') return 'no-leader';
    const follower = answer.state.followers.find((other) => other.id === id);
    if (follower === undefined || follower.state === 'silent') return 'none';
    return (follower.health?.roundTripAgeMs ?? 0) < CONFIRM_MS ? 'recent' : 'overdue';
  }
}

function alive(why: string): Finding {
  const text = `${why}. Give this node a different address, or stop the other node first`;
  return { evidence: 'alive', text };
}
