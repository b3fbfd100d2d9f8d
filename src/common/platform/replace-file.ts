import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { cannotOpen, contentOf } from './sqlite-file.ts';

/** Replaces a SQLite file by the one that `write` creates. The old file stays until the new one is complete. */
export async function replaceFile<T>(
  file: string,
  write: (path: string) => Promise<T>,
): Promise<T> {
  const path = resolve(file);
  // Like SQLite, create no directory, and refuse to overwrite another kind of file.
  if (!existsSync(dirname(path))) throw cannotOpen();
  if (contentOf(path) === 'placeholder') {
    throw cannotOpen(
      `${path} stands for a Quorate database, which a backup to that file would not change: use another file, and quorate restore to replace the database`,
    );
  }
  const partial = `${path}.${randomUUID()}`;
  try {
    const result = await write(partial);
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
