import type { Connection } from '../../base/index.ts';
import { HANDSHAKE, MessageReader, type WireMessage } from '../message.ts';

/** Size limit for an answer. A node's description of itself is small, however many members there are. */
const ANSWER_BYTES = 1024 * 1024;

/**
 * Starts the client protocol on a connection, sends `requests`, and passes the answers to `read`. Calls `ended` when
 * the connection has closed. A malformed answer, or an exception from `read`, closes the connection.
 */
export function startProtocol(
  connection: Connection,
  requests: readonly Uint8Array[],
  read: (message: WireMessage) => void,
  ended: () => void,
): void {
  const reader = new MessageReader(ANSWER_BYTES);
  const data = (bytes: Uint8Array): void => {
    try {
      reader.push(bytes);
      for (let message = reader.next(); message !== undefined; message = reader.next())
        read(message);
    } catch {
      connection.destroy();
    }
  };
  connection.start({ data, close: ended });
  connection.writeAll([HANDSHAKE, ...requests]);
}
