import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/**
 * Listens on a local socket only to show that this process is alive. Returns a function that stops listening. Rejects
 * with the system's error.
 */
export async function holdSocket(path: string): Promise<() => Promise<void>> {
  const server = createServer((socket) => socket.destroy());
  // In a worker of node:cluster, the socket would otherwise belong to the primary process, and outlive this one.
  await once(server.listen({ path, exclusive: true }), 'listening');
  // Ignore errors from accepting a connection: the server keeps listening after them.
  server.on('error', () => undefined).unref();
  return () => new Promise((resolve) => server.close(() => resolve()));
}

/** Whether a process listens on the local socket at `path`; undefined = unknown, as when the path does not exist. */
export async function isHeld(path: string): Promise<boolean | undefined> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    socket.destroy();
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED' ? false : undefined;
  }
}
