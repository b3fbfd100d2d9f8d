import {
  type Connection,
  hangUp,
  LIMITS,
  type Member,
  messageOf,
  sameAddress,
} from '../../../common/base/index.ts';
import { knownMembers } from '../../../common/cluster/index.ts';
import { type RelayRequest, relayHandshake } from '../../../common/wire/index.ts';
import { STOPPING } from '../extension/extension-call.ts';
import { NOT_ADMITTED, OUTPUT_HIGH_BYTES } from '../session-context.ts';
import { ALREADY_RELAYED, type Asker, cannotRelay, type RelayContext } from './relay-context.ts';

export interface RelayHost {
  /** Counts the connection to a member against the limits on clients, until the returned function is called. */
  admitOnward(client: Connection): (() => void) | undefined;
  /** Called when `count` has changed. */
  changed(): void;
}

/**
 * Passes the bytes of clients on to members that they cannot reach (docs/spec/protocol-extension.md, Relays). It never
 * adds a byte of its own (S22). Only the member knows what it has executed, so to the client a relay can only fail by losing
 * the connection.
 */
export class Relay {
  readonly #context: RelayContext;
  readonly #host: RelayHost;
  /** The open connections to members, one for each client. */
  readonly #open = new Map<Connection, Member>();
  #isStopping = false;

  constructor(context: RelayContext, host: RelayHost) {
    this.#context = context;
    this.#host = host;
  }

  get count(): number {
    return this.#open.size;
  }

  /** Connects the client to the member at `address`. Any other address is refused without being dialled (S23). */
  async serve(client: Asker, address: string): Promise<void> {
    const own = this.#context.services.status();
    const member = knownMembers(own).find((each) => sameAddress(each.address, address));
    if (client.connection.relay !== undefined) return client.refuse(ALREADY_RELAYED);
    if (this.#isStopping) return client.refuse(STOPPING);
    if (member === undefined)
      return client.refuse(cannotRelay(`${own.address} knows no member at ${address}`));
    const leave = client.admit() ? this.#host.admitOnward(client.connection) : undefined;
    if (leave === undefined) return client.refuse(NOT_ADMITTED);
    const { remoteAddress, certificate = '', isAnonymous = false } = client.connection;
    const origin = { by: own.id, remoteAddress, certificate, isAnonymous };
    let onward: Connection;
    try {
      onward = await this.#ask(member, { type: 'relayed', request: 1, ...origin });
    } catch (error) {
      leave();
      const why = `${own.address} cannot relay to ${member.address}: ${messageOf(error)}`;
      return client.refuse(cannotRelay(why));
    }
    if (this.#isStopping || client.isClosed()) {
      leave();
      hangUp(onward);
      return client.refuse(STOPPING);
    }
    this.#join(client, member, onward, leave);
  }

  #join(client: Asker, member: Member, onward: Connection, leave: () => void): void {
    const { connection } = client;
    client.accept();
    this.#open.set(onward, member);
    this.#host.changed();
    copy(connection, onward, () => client.release());
    copy(onward, connection, () => {
      leave();
      this.#open.delete(onward);
      this.#host.changed();
    });
  }

  /** Returns a connection on which the member, known by its id, has accepted the request. */
  async #ask({ id, address }: Member, request: RelayRequest): Promise<Connection> {
    const { network, clock } = this.#context;
    const connection = await network.dial(address, LIMITS.handshakeMs);
    await relayHandshake(connection, clock, { request, nodeId: id });
    return connection;
  }

  /** Before a planned stop: has the members end the relayed connections, since only they can tell the outcomes of writes. */
  recall(graceMs: number): void {
    this.#isStopping = true;
    const members = new Map([...this.#open.values()].map((member) => [member.id, member]));
    for (const member of members.values()) {
      const by = this.#context.services.status().id;
      const request = { type: 'recall', request: 1, by, graceMs: Math.floor(graceMs) } as const;
      this.#ask(member, request).then(hangUp, () => this.#giveUp(member));
    }
  }

  /** A member that does not answer must not delay the stop for its whole grace period. */
  #giveUp({ id }: Member): void {
    for (const [onward, member] of [...this.#open]) if (member.id === id) onward.destroy();
  }
}

/** Copies bytes in one direction, no faster than `to` takes them. The call for the other direction resumes `from`. */
function copy(from: Connection, to: Connection, closed: () => void): void {
  from.start({
    data: (bytes) => {
      to.write(bytes.slice());
      if (to.bufferedBytes >= OUTPUT_HIGH_BYTES) from.pause();
    },
    drain: () => to.resume(),
    close: () => {
      to.end();
      closed();
    },
  });
}
