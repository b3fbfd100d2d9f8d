/* Finds the node that runs on a directory. The stored address is not enough: a copy of a project has the original's. */
import { type Network, objectOf, optional, text } from '../../common/base/index.ts';
import {
  type DirectoryOptions,
  directoryId,
  directoryUser,
  systemClock,
} from '../../common/platform/index.ts';
import { askStatus } from '../../core/node/index.ts';
import { directoryAddress } from '../../host/index.ts';

type Dialer = Pick<Network, 'dial'>;

const ASK_MS = 2_000;
const STATUS = objectOf({ profile: objectOf({ directoryId: optional(text()) }) });

/** Asks the node at an address whether it has this directory; undefined = no answer. Never rejects. */
export async function hasDirectory(
  network: Dialer,
  address: string,
  dir: string,
): Promise<boolean | undefined> {
  const target = { network, clock: systemClock, address, dialMs: ASK_MS, answerMs: ASK_MS };
  const profile = (await askStatus(target, STATUS))?.profile;
  if (profile === undefined) return undefined;
  // A node whose directory cannot be identified does not say.
  if (profile.directoryId === undefined) return (await directoryUser(dir)) !== undefined;
  return profile.directoryId === (await directoryId(dir));
}

/** Returns the address of a directory's node, if that answers. Throws the errors of `directoryAddress`. */
export async function findNode(
  network: Dialer,
  { dir, encryptionKey }: DirectoryOptions,
): Promise<string | undefined> {
  const address = await directoryAddress(dir, encryptionKey);
  return address !== undefined && (await hasDirectory(network, address, dir)) ? address : undefined;
}

/**
 * Returns a network on which every address leads to a directory's node. It looks for that node at each connection, since
 * a node that restarts may lose its port, even to the node of another copy of the project.
 */
export function toNodeOf(directory: DirectoryOptions, network: Dialer): Dialer {
  return {
    async dial(_, timeoutMs, signal) {
      const address = await findNode(network, directory);
      if (address === undefined) throw new Error(`no node answers for ${directory.dir}`);
      return await network.dial(address, timeoutMs, signal);
    },
  };
}
