import {
  decodeClientRequest,
  decodeExtensionRequest,
  EXTENSION_REQUEST,
  HANDSHAKE,
  MessageReader,
  REQUEST,
} from '../../common/wire/index.ts';

const GREETING_BYTES = 64 * 1024;

/** Returns the address with which a node introduces itself in the first bytes of a connection; undefined = none does. */
export function callerIn(bytes: Uint8Array): string | undefined {
  try {
    const reader = new MessageReader(GREETING_BYTES);
    reader.push(bytes.subarray(HANDSHAKE.length));
    for (let message = reader.next(); message !== undefined; message = reader.next()) {
      const { type, schema, body } = message;
      if (type !== EXTENSION_REQUEST.who && type !== REQUEST.connect) continue;
      const request =
        type === REQUEST.connect
          ? decodeClientRequest(type, schema, body)
          : decodeExtensionRequest(type, body);
      if (request.type === 'who' || request.type === 'connect') return request.address;
    }
  } catch {
    // These are not the bytes of a node.
  }
  return undefined;
}
