import { type Clock, type Connection, LIMITS } from '../../common/base/index.ts';
import { HANDSHAKE, isExtensionRequest, REQUEST } from '../../common/wire/index.ts';
import { AnonymousConnections } from './tokens/anonymous-connections.ts';

/** Byte offset of the first message's type on a new connection, after the protocol version and the message length. */
const FIRST_TYPE_AT = 12;
/** A client that connects and sends nothing is disconnected after this time, in ms. */
const SILENT_MS = 1_000;
/** How long a client is kept waiting for a starting node, in ms. Clients that know other nodes then try those. */
const EARLY_MS = 3_000;
const EARLY_MAX = 256;
const RECEIVED_BYTES_MAX = 64 * 1024;

/**
 * Holds clients of dqlite's own protocol that connect while the node is starting, until the node can answer. C nodes do
 * not listen while they start, so these clients would treat a closed connection as a failure.
 */
export class EarlyClients {
  readonly #clock: Clock;
  /** Waiting connections, each with a function that cancels its timeout and returns the bytes received so far. */
  readonly #waiting = new Map<Connection, () => Uint8Array>();
  readonly #anonymous: AnonymousConnections;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#anonymous = new AnonymousConnections(clock, LIMITS);
  }

  /** Keeps a plain dqlite client waiting. For other connections, calls `others`, which must close them. */
  accept(connection: Connection, others: (bytes: Uint8Array) => void): void {
    if (connection.isAnonymous) {
      // No token can be checked yet.
      this.#anonymous.add(connection);
      connection.start({ data: () => undefined, close: () => undefined });
      connection.end();
      return;
    }
    let received = new Uint8Array(0);
    let timeout = this.#clock.after(SILENT_MS, () => connection.destroy());
    connection.start({
      data: (bytes) => {
        received = new Uint8Array(Buffer.concat([received, bytes]));
        if (this.#waiting.has(connection) && received.length <= RECEIVED_BYTES_MAX) return;
        if (received.length <= FIRST_TYPE_AT && isGreeting(received)) return;
        timeout.cancel();
        // A client that was already waiting gets here only by sending more than `RECEIVED_BYTES_MAX`. It is turned away.
        const isFull = this.#waiting.delete(connection) || this.#waiting.size >= EARLY_MAX;
        if (isFull || !isGreeting(received) || !isPlain(received[FIRST_TYPE_AT])) {
          others(received);
          return;
        }
        timeout = this.#clock.after(EARLY_MS, () => connection.destroy());
        this.#waiting.set(connection, () => {
          timeout.cancel();
          return received;
        });
      },
      close: () => {
        timeout.cancel();
        this.#waiting.delete(connection);
      },
    });
  }

  /** Hands all waiting connections to `accept`. Called once the node can answer. */
  serve(accept: (connection: Connection, received: Uint8Array) => void): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const [connection, leave] of waiting) accept(connection, leave());
  }
}

function isGreeting(bytes: Uint8Array): boolean {
  return HANDSHAKE.every((byte, i) => byte === (bytes[i] ?? byte));
}

/** Whether a connection's first message type is that of a plain dqlite client, not a node or a Quorate client. */
function isPlain(type: number): boolean {
  return type !== REQUEST.connect && !isExtensionRequest(type);
}
