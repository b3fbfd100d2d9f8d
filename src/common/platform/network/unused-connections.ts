import type { Server, Socket } from 'node:net';
import type { Clock } from '../../base/index.ts';

/** A client that has just connected gets this long for its first request, which it would not send again. */
const FIRST_REQUEST_MS = 1_000;

/**
 * Follows the connections of an HTTP server from now on. Returns a function that begins to close those on which nothing
 * has arrived, such as a browser's preconnect or a proxy's spare one. Node's `closeIdleConnections` leaves them open.
 */
export function followUnusedConnections(server: Server, clock: Clock): () => void {
  const openedAt = new Map<Socket, number>();
  let isClosing = false;
  const closeIfUnused = (socket: Socket, since: number): void => {
    const close = (): void => {
      if (socket.bytesRead === 0) socket.destroy();
    };
    clock.after(Math.max(0, since + FIRST_REQUEST_MS - clock.now()), close).unref?.();
  };
  const follow = (socket: Socket): void => {
    openedAt.set(socket, clock.now());
    socket.once('close', () => openedAt.delete(socket));
    if (isClosing) closeIfUnused(socket, clock.now());
  };
  // With TLS, the first socket counts the bytes of the handshake too, and the second only those of requests.
  server.on('connection', follow).on('secureConnection', follow);
  return () => {
    isClosing = true;
    for (const [socket, since] of openedAt) closeIfUnused(socket, since);
  };
}
