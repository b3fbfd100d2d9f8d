import { type Connection, hangUp, type NodeId } from '../../../common/base/index.ts';
import {
  decodeClientRequest,
  encodeRaftConnect,
  MessageReader,
  NO_ADDRESS,
} from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import type { LeaderHint } from '../contract.ts';

/** Size limit for the leader's Connect, which has an id and an address. */
const CONNECT_BYTES = 4096;

export interface OfferingNode extends NodeContext {
  readonly streams: {
    accept(connection: Connection, id: NodeId, address: string, alreadyRead: Uint8Array): void;
    end(peer: NodeId): void;
  };
  readonly transport: { drop(): void };
}

/**
 * A replica's offer to one leader: an unused connection, which the leader takes in place of dialling the replica. The
 * leader then sends Connect and Raft messages, as on a connection of its own.
 */
export class ConnectionOffer {
  readonly leader: LeaderHint;
  readonly madeAt: number;
  readonly #node: OfferingNode;
  #unused: Connection | undefined;
  #isDialling = false;
  #isWithdrawn = false;

  constructor(node: OfferingNode, leader: LeaderHint) {
    this.#node = node;
    this.leader = leader;
    this.madeAt = node.options.clock.now();
  }

  /** Opens a connection, unless the leader has an unused one. A failure is not retried before the next call. */
  renew(): void {
    if (this.#isDialling || this.#unused !== undefined) return;
    this.#dial().catch((error: unknown) => this.#node.fatal(error));
  }

  /** Closes the unused connection. Those that the leader has taken stay open. */
  withdraw(): void {
    this.#isWithdrawn = true;
    this.#unused?.destroy();
  }

  async #dial(): Promise<void> {
    const { options, timers } = this.#node;
    this.#isDialling = true;
    const connection = await options.network
      .dial(this.leader.address, timers.electionTimeoutMs)
      .catch(() => undefined);
    this.#isDialling = false;
    if (connection === undefined) return;
    if (this.#isWithdrawn) hangUp(connection);
    else this.#offer(connection);
  }

  #offer(connection: Connection): void {
    const reader = new MessageReader(CONNECT_BYTES);
    this.#unused = connection;
    connection.start({
      data: (bytes) => {
        const sender = senderIn(reader, bytes);
        if (sender === 'malformed') connection.destroy();
        else if (sender !== undefined) this.#taken(connection, sender, reader.rest());
      },
      close: () => {
        this.#unused = undefined;
      },
    });
    connection.write(encodeRaftConnect(this.#node.options.id, NO_ADDRESS));
  }

  #taken(connection: Connection, { id, address }: LeaderHint, alreadyRead: Uint8Array): void {
    const { streams, transport } = this.#node;
    this.#unused = undefined;
    this.renew();
    // A leader also takes a new connection when it gets no answers. Their connection may be dead, which only it can notice.
    transport.drop();
    streams.accept(connection, id, address, alreadyRead);
  }
}

/** Reads further bytes of a Connect, and returns its sender; undefined = it is not complete yet. */
function senderIn(reader: MessageReader, bytes: Uint8Array): LeaderHint | 'malformed' | undefined {
  try {
    reader.push(bytes);
    const message = reader.next();
    if (message === undefined) return undefined;
    const request = decodeClientRequest(message.type, message.schema, message.body);
    return request.type === 'connect' ? request : 'malformed';
  } catch {
    return 'malformed';
  }
}
