import { once } from 'node:events';
import { createServer, isIP } from 'node:net';
import {
  type Clock,
  codeOf,
  formatAddress,
  isLoopback,
  type Logger,
  Notice,
  parseAddress,
  termsOf,
} from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import type { StartOptions } from '../options.ts';
import { cannotListen } from './listen.ts';
import { othersToJoin } from './start-plan.ts';

const RETRY_MS = 250;
/** A node without other nodes gives up after this long, since its name is then more likely mistyped than new. */
const ALONE_MS = 5_000;

/** Why a name may be unusable in the first seconds of a host or pod, by error code. */
const NOT_YET: Readonly<Record<string, string | undefined>> = {
  ENOTFOUND: 'does not resolve',
  EAI_AGAIN: 'does not resolve',
  EADDRNOTAVAIL: 'resolves to an IP address that this host does not have',
};

type Options = Pick<StartOptions, 'address' | 'bind' | 'join' | 'signal' | 'naming'>;

/**
 * Waits until the node's own name resolves to this host, and returns the address to listen on. Warns if other hosts
 * cannot reach that address. Throws CANNOT_LISTEN, and the reason of `signal`.
 */
export async function listeningAddress(
  options: Options,
  clock: Clock,
  log: Logger,
  localIp = bindBriefly,
): Promise<string> {
  const address = options.bind ?? options.address;
  const { host, port } = parseAddress(address);
  const others = othersToJoin(options);
  const giveUpAt = others.length === 0 ? clock.now() + ALONE_MS : Number.POSITIVE_INFINITY;
  const notice = new Notice(clock, log);
  let ip = isIP(host) !== 0 || isLoopback(host) ? host : undefined;
  while (ip === undefined) {
    try {
      ip = await localIp(host);
    } catch (error) {
      const code = codeOf(error);
      if (NOT_YET[code] === undefined || clock.now() >= giveUpAt)
        throw cannotListen(address, error);
      notice.log(
        `waiting for this node's own name: ${host} ${NOT_YET[code]} (${code}). ` +
          `If that does not change, correct the name, or listen on all interfaces with ${termsOf(options).setting('--bind', `0.0.0.0:${port}`)}`,
      );
      await sleep(clock, RETRY_MS);
    }
    options.signal?.throwIfAborted();
  }
  if (isLoopback(ip) && others.some((other) => !isLoopback(parseAddress(other).host))) {
    log('warn', onlyLoopback(options, ip));
  }
  // Listen on the IP address, since a second lookup may reach a DNS server that does not know the name yet.
  return ip === host ? address : formatAddress(ip, port);
}

/** Returns the IP address on which a server for `host` listens. Rejects unless that is an address of this host. */
async function bindBriefly(host: string): Promise<string> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen({ host, port: 0, exclusive: true }), 'listening');
  const bound = server.address();
  server.close();
  return typeof bound === 'object' && bound !== null ? bound.address : host;
}

function onlyLoopback(options: Options, ip: string): string {
  const { address, bind } = options;
  const { host, port } = parseAddress(address);
  const problem = `nodes on other hosts cannot reach this node, because it listens on the loopback address ${ip} only`;
  if (isLoopback(host))
    return `${problem}. Give ${termsOf(options).setting('--address')} a name of this host that they can reach`;
  const cause = bind === undefined ? `: ${host} resolves to it, usually through /etc/hosts` : '';
  return `${problem}${cause}. Start it with ${termsOf(options).setting('--bind', `0.0.0.0:${port}`)}`;
}
