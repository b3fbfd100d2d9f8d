// Free ports for tests, benchmarks and scripts.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import process from 'node:process';

/** Below the ports that systems give to outgoing connections: one of those could take a port before its server listens. */
const FIRST_PORT = 10_000;
/**
 * Each worker of Vitest has its own range, and all other programs share the first. A process comes back to a port as
 * late as it can, because a server may start long after its port was found, or restart.
 */
const PORTS_OF_WORKER = 2_000;
const firstOfWorker = FIRST_PORT + Number(process.env.VITEST_POOL_ID ?? 0) * PORTS_OF_WORKER;
let turn = randomInt(PORTS_OF_WORKER);

/**
 * Returns a port for a server on 127.0.0.1.
 * @returns {Promise<number>}
 */
export async function freePort() {
  for (;;) {
    turn = (turn + 1) % PORTS_OF_WORKER;
    const port = firstOfWorker + turn;
    const server = createServer().listen(port, '127.0.0.1');
    const isFree = await once(server, 'listening').then(
      () => true,
      () => false,
    );
    if (!isFree) continue;
    await once(server.close(), 'close');
    return port;
  }
}

/** @returns {Promise<string>} */
export async function freeAddress() {
  return `127.0.0.1:${await freePort()}`;
}

/**
 * @param {number} count
 * @returns {Promise<string[]>}
 */
export function freeAddresses(count) {
  return Promise.all(Array.from({ length: count }, freeAddress));
}
