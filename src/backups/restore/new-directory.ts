import { existsSync } from 'node:fs';
import { readdir, rmdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { type Disk, randomId } from '../../common/base/index.ts';
import {
  type DirectoryOptions,
  ENCRYPTION_NAME,
  LOCK_NAME,
  makeTemporary,
  removeFile,
  removeFolder,
  SystemRandom,
} from '../../common/platform/index.ts';
import {
  checkReachable,
  diskFailure,
  type Identity,
  IGNORE_FILE,
  LockedDisk,
  openDirectory,
  restoreInto,
  restoreOwnership,
} from '../../host/index.ts';
import { temporaryRoot } from '../storage/temporary-directory.ts';

/** Prefix of the directory for large temporary files of a restore. */
const TEMPORARY = 'quorate-restore-';

/** A new data directory into which a restore is writing databases. */
export interface NewDirectory {
  readonly disk: Disk;
  readonly identity: Identity;
  /** Directory for temporary files. */
  readonly temporary: string;
}

/**
 * Creates a data directory for a new node, and locks it while `fill` runs. After an error nothing is left of it; after
 * a kill the next call starts again. Throws BAD_ADDRESS, ALREADY_BOOTSTRAPPED, DIRECTORY_LOCKED, DIRECTORY_UNUSABLE.
 */
export async function fillNewDirectory<T>(
  node: DirectoryOptions & { readonly address: string; readonly id?: bigint | undefined },
  fill: (directory: NewDirectory) => Promise<T>,
): Promise<T> {
  const { address, encryptionKey, id = randomId(new SystemRandom()) } = node;
  checkReachable(address, 'address');
  const dir = resolve(node.dir);
  const isNew = !existsSync(dir);
  const disk = await LockedDisk.hold(await openDirectory({ dir, encryptionKey }));
  try {
    // First delete the temporary files of an earlier restore that was killed, since they may be filling the disk.
    for (const name of await readdir(dir)) {
      if (name.startsWith(TEMPORARY)) await removeFolder(join(dir, name));
    }
    return await restoreInto(disk, { id, address }, async () => {
      const temporary = await makeTemporary(temporaryRoot(dir), TEMPORARY);
      try {
        return await fill({ disk, identity: { id, address }, temporary });
      } finally {
        await removeFolder(temporary);
      }
    });
  } catch (error) {
    throw diskFailure(error, 'restore');
  } finally {
    await restoreOwnership(dir).finally(() => disk.release());
    if (isNew) await removeUnused(dir);
  }
}

/** Files that opening a data directory creates. A directory with only these holds no data and can be removed. */
const UNUSED: readonly string[] = [LOCK_NAME, ENCRYPTION_NAME, IGNORE_FILE];

/** Removes a newly created directory if no data was put into it. */
async function removeUnused(dir: string): Promise<void> {
  const names = await readdir(dir);
  if (!names.every((name) => UNUSED.includes(name))) return;
  for (const name of names) await removeFile(join(dir, name));
  await rmdir(dir);
}
