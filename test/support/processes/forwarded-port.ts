import { once } from 'node:events';
import { createConnection, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { freePort } from './processes.ts';

export interface ForwardedPort {
  readonly address: string;
  /** Refuses new connections. Those that are open go on working. */
  stopAccepting(): void;
}

/** Forwards a port, by default a free one, to a loopback address until the test ends, as an SSH tunnel does. */
export async function forwardPort(target: string, given?: number): Promise<ForwardedPort> {
  const host = '127.0.0.1';
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (outer) => {
    const port = Number(target.split(':')[1]);
    const inner = createConnection({ host, port, noDelay: true });
    sockets.add(outer).add(inner);
    outer.on('error', () => inner.destroy()).pipe(inner);
    inner.on('error', () => outer.destroy()).pipe(outer);
  });
  const port = given ?? (await freePort());
  await once(server.listen(port, host), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { address: `${host}:${port}`, stopAccepting: () => void server.close() };
}
