import { messageOf, parseBackupName, sameAddress } from '../../common/base/index.ts';
import { oldestFirst } from './catalogue.ts';
import { UnusedDirectory } from './directory-storage.ts';
import { MANIFEST } from './manifest.ts';
import { type BackupStorage, readManifest } from './storage.ts';

export interface EarlierBackup {
  readonly name: string;
  /** Why it is unknown which node has taken it. */
  readonly problem?: string;
  /** The address of the node that has taken it, if that is none of the given ones. */
  readonly otherNode?: string;
}

/**
 * Returns the newest backup that a node at one of these addresses has taken, or else one that another node has taken, or
 * else one that cannot be read; undefined = there is none. Throws if `storage` cannot be listed, or `signal` aborts.
 */
export async function earlierBackup(
  storage: BackupStorage,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<EarlierBackup | undefined> {
  const folders = await storage.folders(signal).catch((error: unknown) => {
    if (error instanceof UnusedDirectory) return [];
    throw error;
  });
  const names = oldestFirst(folders)
    .filter(
      ({ name, files, isForbidden }) =>
        parseBackupName(name) && (files.has(MANIFEST) || isForbidden),
    )
    .map(({ name }) => name);
  let unreadable: EarlierBackup | undefined;
  let foreign: EarlierBackup | undefined;
  for (const name of names.reverse()) {
    signal.throwIfAborted();
    try {
      const { node } = await readManifest(storage, name, signal);
      if (addresses.some((address) => sameAddress(address, node))) return { name };
      foreign ??= { name, otherNode: node };
    } catch (error) {
      // An older backup may still give the answer.
      unreadable ??= { name, problem: messageOf(error) };
    }
  }
  return foreign ?? unreadable;
}
