import { ByteWriter, type Clock, type Connection } from '../../common/base/index.ts';
import { isExtensionRequest, PROTOCOL_VERSION, REQUEST } from '../../common/wire/index.ts';

const GREETING = new ByteWriter(8).u64(PROTOCOL_VERSION).finish();
/** Byte offset of the first message's type on a new connection, after the protocol version and the message length. */
const FIRST_TYPE_AT = 12;
/** A client that connects and sends nothing is disconnected after this time, in ms. */
const SILENT_MS = 1_000;
/** How long a client is kept waiting for a starting node, in ms. Clients that know other nodes then try those. */
const EARLY_MS = 3_000;
const EARLY_MAX = 256;
const HEARD_BYTES = 64 * 1024;

/**
 * Holds clients of dqlite's own protocol that connect while the node is starting, until the node can answer. C nodes do
 * not listen while they start, so these clients would treat a closed connection as a failure.
 */
export class EarlyClients {
  readonly #clock: Clock;
  /** Waiting connections, each with a function that cancels its timeout and returns the bytes received so far. */
  readonly #waiting = new Map<Connection, () => Uint8Array>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Keeps a plain dqlite client waiting. For other connections, calls `others`, which must close them. */
  accept(connection: Connection, others: (bytes: Uint8Array) => void): void {
    let heard = new Uint8Array(0);
    let patience = this.#clock.after(SILENT_MS, () => connection.destroy());
    connection.start({
      data: (bytes) => {
        heard = new Uint8Array(Buffer.concat([heard, bytes]));
        if (this.#waiting.has(connection) && heard.length <= HEARD_BYTES) return;
        if (heard.length <= FIRST_TYPE_AT && isGreeting(heard)) return;
        patience.cancel();
        // A client that was already waiting gets here only by sending more than `HEARD_BYTES`. It is turned away.
        const isFull = this.#waiting.delete(connection) || this.#waiting.size >= EARLY_MAX;
        if (isFull || !isGreeting(heard) || !isPlain(heard[FIRST_TYPE_AT])) {
          others(heard);
          return;
        }
        patience = this.#clock.after(EARLY_MS, () => connection.destroy());
        this.#waiting.set(connection, () => {
          patience.cancel();
          return heard;
        });
      },
      close: () => {
        patience.cancel();
        this.#waiting.delete(connection);
      },
    });
  }

  /** Hands all waiting connections to `accept`. Called once the node can answer. */
  serve(accept: (connection: Connection, heard: Uint8Array) => void): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const [connection, leave] of waiting) accept(connection, leave());
  }
}

function isGreeting(bytes: Uint8Array): boolean {
  return GREETING.every((byte, i) => byte === (bytes[i] ?? byte));
}

/** Whether a connection's first message type is that of a plain dqlite client, not a node or a Quorate client. */
function isPlain(type: number): boolean {
  return type !== REQUEST.connect && !isExtensionRequest(type);
}
