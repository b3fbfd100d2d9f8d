import type { Connection, ConnectionEvents } from '../../../src/common/base/index.ts';
import { overriding } from './overriding.ts';

/**
 * Returns a connection that carries only `bytes` more, in both directions together, even if that ends in the middle of a
 * message. It then calls `ended` once, and drops all that follows.
 */
export function endsAtByte(connection: Connection, bytes: number, ended: () => void): Connection {
  let left = bytes;
  const pass = (chunk: Uint8Array, on: (part: Uint8Array) => void): void => {
    if (left <= 0) return;
    const part = chunk.subarray(0, left);
    left -= part.length;
    const isLast = left === 0;
    on(part);
    if (isLast) ended();
  };
  const write = (chunk: Uint8Array): void => pass(chunk, (part) => connection.write(part));
  const start = (events: ConnectionEvents): void =>
    connection.start({
      data: (chunk) => pass(chunk, (part) => events.data(part)),
      drain: () => events.drain?.(),
      close: (reason) => events.close(reason),
    });
  return overriding(connection, { start, write, writeAll: (chunks) => chunks.forEach(write) });
}
