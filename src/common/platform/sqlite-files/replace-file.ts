import { randomUUID } from 'node:crypto';
import { type Stats, statSync } from 'node:fs';
import { chmod, chown, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { cannotOpen, contentOf, notABackupFile, realPath } from './sqlite-file.ts';

/**
 * Replaces a SQLite file, or the target of a link, by the one that `write` creates. The old file stays until the new one
 * is complete.
 */
export async function replaceFile<T>(
  file: string,
  write: (path: string) => Promise<T>,
): Promise<T> {
  // Like SQLite, create no directory, and refuse to overwrite another kind of file.
  const path = realPath(file);
  const old = statSync(path, { throwIfNoEntry: false });
  if (old?.isFile() === false) throw cannotOpen();
  if (contentOf(path) === 'placeholder') throw notABackupFile(path);
  // The file's own name may leave no space for a suffix.
  const partial = join(dirname(path), `.quorate-${randomUUID()}`);
  try {
    const result = await write(partial);
    if (old !== undefined) await copyPermissions(old, partial);
    try {
      // SQLite would apply a journal of the old file to the new one.
      for (const suffix of ['-wal', '-shm', '-journal']) await rm(path + suffix, { force: true });
      await rename(partial, path);
    } catch {
      throw cannotOpen();
    }
    return result;
  } finally {
    await rm(partial, { force: true }).catch(() => undefined);
  }
}

/** Copies as much as is permitted: only root may change the owner, and some file systems have no modes. */
async function copyPermissions({ uid, gid, mode }: Stats, path: string): Promise<void> {
  await chown(path, -1, gid).catch(() => undefined);
  await chmod(path, mode & 0o777).catch(() => undefined);
  await chown(path, uid, -1).catch(() => undefined);
}
