// A TCP proxy: node proxy.mjs HOST:PORT TARGET...
// It passes each connection to the next target in turn, and skips those that refuse it, as a load balancer does.
import { once } from 'node:events';
import { createConnection, createServer } from 'node:net';
import process from 'node:process';

const SOCKET_OPTIONS = { noDelay: true, allowHalfOpen: true };

const [listen, ...targets] = process.argv.slice(2).map((address) => {
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address);
  return { host, port: Number(port) };
});
let turn = 0;

/** Returns a connection to the first target that accepts one; undefined = all have refused. */
async function dialNext() {
  const first = turn++;
  for (let offset = 0; offset < targets.length; offset++) {
    const target = targets[(first + offset) % targets.length];
    const socket = createConnection({ ...target, ...SOCKET_OPTIONS });
    try {
      await once(socket, 'connect');
      return socket;
    } catch {
      socket.destroy();
    }
  }
  return undefined;
}

async function pass(client) {
  client.on('error', () => client.destroy());
  const server = await dialNext();
  if (server === undefined || client.destroyed) {
    client.destroy();
    server?.destroy();
    return;
  }
  client.on('error', () => server.destroy());
  server.on('error', () => client.destroy());
  client.pipe(server).pipe(client);
}

createServer(SOCKET_OPTIONS, pass).listen(listen, () => console.log('listens'));
