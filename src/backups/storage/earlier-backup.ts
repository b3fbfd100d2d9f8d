import { sameAddress } from '../../common/base/index.ts';
import { UnusedDirectory } from './directory-storage.ts';
import { MANIFEST, parseBackupName } from './manifest.ts';
import { type BackupStorage, readManifest } from './storage.ts';

/**
 * Returns the name of the newest backup that a node at one of these addresses has taken; undefined = there is none.
 * Throws the errors of `storage`, and BACKUP_DAMAGED, if that is unknown.
 */
export async function backupTakenBy(
  storage: BackupStorage,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const folders = await storage.folders(signal).catch((error: unknown) => {
    if (error instanceof UnusedDirectory) return [];
    throw error;
  });
  const names = folders
    .filter(
      ({ name, files, isForbidden }) =>
        parseBackupName(name) && (files.has(MANIFEST) || isForbidden),
    )
    .map(({ name }) => name);
  let failure: unknown;
  for (const name of names.sort().reverse()) {
    signal.throwIfAborted();
    try {
      const { node } = await readManifest(storage, name, signal);
      if (addresses.some((address) => sameAddress(address, node))) return name;
    } catch (error) {
      // An older backup may still give the answer.
      failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  return undefined;
}
