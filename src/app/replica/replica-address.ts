import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import {
  formatAddress,
  type Logger,
  messageOf,
  Notice,
  parseAddress,
} from '../../common/base/index.ts';
import { sleep, systemClock } from '../../common/platform/index.ts';
import type { StartOptions } from '../options.ts';

const RETRY_MS = 250;
const ALL_INTERFACES = ['0.0.0.0', '::'];

/**
 * Returns the address of a replica that was given none: the IP address from which this host reaches the members, and the
 * port of `bind`, or 0 for a free one. Waits until the name of a member resolves. Throws the reason of `signal`.
 */
export async function replicaAddress(
  { join = [], bind = '0.0.0.0:0', signal }: StartOptions,
  log: Logger,
): Promise<string> {
  const { host, port } = parseAddress(bind);
  if (!ALL_INTERFACES.includes(host)) return bind;
  const notice = new Notice(systemClock, log);
  for (;;) {
    const failures: string[] = [];
    for (const member of join) {
      try {
        return formatAddress(await localIpFor(member), port);
      } catch (error) {
        failures.push(messageOf(error));
      }
    }
    notice.log(`waiting for a route to a member of the cluster: ${failures.join(', ')}`);
    await sleep(systemClock, RETRY_MS);
    signal?.throwIfAborted();
  }
}

/** Connecting a UDP socket makes the system choose a route, and sends nothing. */
async function localIpFor(member: string): Promise<string> {
  const { host, port } = parseAddress(member);
  const { address, family } = await lookup(host);
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  try {
    // Without `exclusive`, the workers of node:cluster would share one socket.
    await once(socket.bind({ exclusive: true }), 'listening');
    socket.connect(port, address);
    await once(socket, 'connect');
    return socket.address().address;
  } finally {
    socket.close();
  }
}
