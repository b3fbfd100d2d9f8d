import type { Connection, ConnectionEvents } from '../../../src/common/base/index.ts';
import { EXTENSION_REQUEST, encodeClientResponse } from '../../../src/common/wire/index.ts';
import { overriding } from './overriding.ts';

/** Offset of the type of the first message, after the protocol version and the length. */
const TYPE_AT = 8 + 4;

/**
 * Returns a connection whose server refuses the Hello of our extension, as C does, or does not answer it, as C before
 * 1.12. It does not say which node it is.
 */
export function likeC(connection: Connection, isSilent = false): Connection {
  let received = 0;
  const start = (events: ConnectionEvents): void =>
    connection.start({
      drain: () => events.drain?.(),
      close: (reason) => events.close(reason),
      data: (bytes) => {
        const type = bytes[TYPE_AT - received];
        received += bytes.length;
        if (type !== EXTENSION_REQUEST.hello) events.data(bytes);
        else if (!isSilent)
          connection.write(encodeClientResponse({ type: 'failure', code: 1005, message: 'no' }));
      },
    });
  return overriding(connection, { start });
}
