import { link, lstat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { FileLocation } from '../../client/index.ts';
import { codeOf, DiskError, ignore, messageOf, QuorateError } from '../../common/base/index.ts';
import { openDisk, removeFile, renamePath } from '../../common/platform/index.ts';

/** Error codes of file systems without hard links. */
const WITHOUT_LINKS: ReadonlySet<string> = new Set(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']);

/**
 * Returns a function that opens the directory into which a backup file will be written, creating it if needed. A
 * relative `path` is resolved at once, not at that later call. Both functions throw FILE_FAILED.
 */
export function backupDestination(path: string): () => Promise<FileLocation> {
  if (/[/\\]$/.test(path))
    throw cannotWrite(path, new Error('the path is a directory, not a file'));
  const whole = resolve(path);
  const directory = dirname(whole);
  return async () => ({
    disk: await openDisk(directory).catch((error: unknown) => {
      throw error instanceof DiskError ? cannotWrite(path, error) : error;
    }),
    name: basename(whole),
    isTaken: (other) => exists(join(directory, other)).catch(failWithDiskError),
    publish: (from) => publish(join(directory, from), whole).catch(failWithDiskError),
  });
}

/** Whether anything has this name, including a device, a pipe or a link. */
async function exists(path: string): Promise<boolean> {
  return (await lstat(path).catch(ignore('ENOENT'))) !== undefined;
}

/** Moves a file by a hard link, which fails if the name was taken meanwhile. A rename would replace that file. */
async function publish(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    await removeFile(from);
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    if (!WITHOUT_LINKS.has(codeOf(error))) throw error;
  }
  if (await exists(to)) return false;
  await renamePath(from, to);
  return true;
}

function failWithDiskError(error: unknown): never {
  throw new DiskError(codeOf(error), messageOf(error), error);
}

function cannotWrite(path: string, cause: Error): QuorateError {
  return new QuorateError('FILE_FAILED', `${path} cannot be written: ${cause.message}`, { cause });
}
