import { type Connection, type Network, sameAddress } from '../../common/base/index.ts';
import { localPipe } from '../threads/pipe.ts';

/**
 * Returns a network on which a node's own address leads straight to its server. Behind a port mapping or a firewall, a
 * node may be unable to dial the address at which others reach it.
 */
export function withOwnServer(
  network: Network,
  ownAddress: string,
  accept: (connection: Connection) => void,
): Network {
  return {
    listen: (address, accepted) => network.listen(address, accepted),
    dial: async (address, timeoutMs, signal) => {
      if (!sameAddress(address, ownAddress)) return await network.dial(address, timeoutMs, signal);
      const [own, other] = localPipe();
      accept(other);
      return own;
    },
  };
}
