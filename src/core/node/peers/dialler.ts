import type { Connection, NodeId } from '../../../common/base/index.ts';
import { encodeClientRequest, encodeRaftConnect } from '../../../common/wire/index.ts';
import type { ClusterName } from './cluster-name.ts';
import type { AskingNode, OtherMembers } from './other-members.ts';
import { askedAt, greet } from './probe.ts';

export interface DiallingNode extends AskingNode {
  readonly cluster: ClusterName;
  readonly otherMembers: OtherMembers;
}

/**
 * Opens connections for raft messages. The address of a peer may now belong to another node, even of another cluster,
 * so a connection carries nothing before the node at the other end has sent its id.
 */
export class PeerDialler {
  readonly #node: DiallingNode;
  /** Peers that have said who they are, with the addresses that they give themselves. */
  readonly greeted = new Map<NodeId, string>();

  constructor(node: DiallingNode) {
    this.#node = node;
  }

  /**
   * Opens a connection to the node `id`. If another node has its address, those of the other members are tried, since
   * two may have been exchanged. Rejects if the node is not found (M20).
   */
  async open(id: NodeId, address: string): Promise<Connection> {
    const { found, connection } = await this.#greet(id, address);
    if (found === id) return this.#introduce(connection);
    if (found === undefined) {
      connection.destroy();
      return this.#openUnasked(address);
    }
    const isMember = this.#node.isMember(id);
    const elsewhere = isMember ? await this.#search(id, address) : undefined;
    if (elsewhere === undefined && isMember && this.#warn(id, address, found)) {
      // The node there asks who considers it a member, and also warns.
      this.#introduce(connection).end();
    } else connection.destroy();
    if (elsewhere !== undefined) return elsewhere;
    throw new Error(`node ${found} answers at ${address}, not ${id}`);
  }

  /** Asks who answers at an address; undefined = the node does not say, or not in time. */
  async #greet(
    id: NodeId,
    address: string,
  ): Promise<{ readonly found: NodeId | undefined; readonly connection: Connection }> {
    const { timers, oldCopyCheck, otherMembers, cluster } = this.#node;
    const asked = askedAt(this.#node, address);
    // A node that does not answer soon counts as a C node, unless it has answered earlier.
    const answerMs = this.greeted.has(id) ? asked.answerMs : timers.heartbeatMs;
    const { answer, connection } = await greet({ ...asked, answerMs }, oldCopyCheck.question);
    const isOlder = otherMembers.met(address, answer);
    const who = answer.kind === 'quorate' ? answer.who : undefined;
    // A node with another id gets a warning that a member is expected at its address.
    const isForeign = who?.id === id && cluster.differs(who.cluster);
    if (isOlder || isForeign) {
      connection.destroy();
      const why = isForeign ? 'is in another cluster' : 'runs an older program than before';
      throw new Error(`the node at ${address} ${why}`);
    }
    const found = answer.kind === 'quorate' ? answer.id : undefined;
    if (answer.kind === 'quorate' && found === id) this.greeted.set(id, answer.address);
    else this.greeted.delete(id);
    return { found, connection };
  }

  async #search(id: NodeId, except: string): Promise<Connection | undefined> {
    for (const { address } of this.#node.members) {
      if (address === except) continue;
      const greeting = await this.#greet(id, address).catch(() => undefined);
      if (greeting?.found === id) return this.#introduce(greeting.connection);
      greeting?.connection.destroy();
    }
    return undefined;
  }

  #warn(id: NodeId, address: string, found: NodeId): boolean {
    return this.#node.notice.say(
      `node ${found} answers at ${address}, the address of member ${id}, so nothing is sent there. If the member lost its directory, that node takes its ` +
        `place by itself, where it was started with --join. If the address was given to another cluster, remove the member: quorate cluster remove ${id}`,
    );
  }

  #introduce(connection: Connection): Connection {
    const { id, address } = this.#node.options;
    connection.write(encodeClientRequest({ type: 'connect', id, address }));
    return connection;
  }

  /** C nodes do not send their ids, and may not continue a connection after an unknown question. */
  async #openUnasked(to: string): Promise<Connection> {
    const { options, timers } = this.#node;
    const { network, id, address } = options;
    const connection = await network.dial(to, timers.electionTimeoutMs);
    connection.write(encodeRaftConnect(id, address));
    return connection;
  }
}
