import { createSocket } from 'node:dgram';
import type { LookupAddress } from 'node:dns';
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
const ALL_IPV4 = '0.0.0.0';
const ALL_INTERFACES = [ALL_IPV4, '::'];

/**
 * Returns the address of a replica that was given none: the IP address from which this host reaches the members, and the
 * port of `bind`, or 0 for a free one. Waits until the name of a member resolves. Throws the reason of `signal`.
 */
export async function replicaAddress(
  { join = [], bind = '[::]:0', signal }: Pick<StartOptions, 'join' | 'bind' | 'signal'>,
  log: Logger,
  resolve: (host: string) => Promise<LookupAddress[]> = (host) => lookup(host, { all: true }),
): Promise<string> {
  const { host, port } = parseAddress(bind);
  if (!ALL_INTERFACES.includes(host)) return bind;
  const notice = new Notice(systemClock, log);
  for (;;) {
    const failures: string[] = [];
    const failed = (error: unknown): undefined => void failures.push(messageOf(error));
    let hasRoute = false;
    for (const member of join.map((each) => parseAddress(each))) {
      for (const remote of (await resolve(member.host).catch(failed)) ?? []) {
        const ip = await localIpFor(remote, member.port).catch(failed);
        if (ip === undefined) continue;
        if (host !== ALL_IPV4 || remote.family === 4) return formatAddress(ip, port);
        hasRoute = true;
      }
    }
    // The members have only IPv6 addresses, and the replica listens on none of that family.
    if (hasRoute) return formatAddress('127.0.0.1', port);
    notice.log(`waiting for a route to a member of the cluster: ${failures.join(', ')}`);
    await sleep(systemClock, RETRY_MS);
    signal?.throwIfAborted();
  }
}

/** Connecting a UDP socket makes the system choose a route, and sends nothing. */
async function localIpFor({ address, family }: LookupAddress, port: number): Promise<string> {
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
