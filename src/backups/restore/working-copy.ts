import { chmod, constants, copyFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { StoredFile } from '../../common/platform/index.ts';
import { piecesOf } from '../storage/encrypted-files.ts';
import { writingStep } from './build-progress.ts';
import type { LoggedBackup } from './read-log.ts';

const PRIVATE = 0o600;

/** Returns a file in the temporary directory that may be changed: `path` if it is there already, and otherwise a copy. */
export async function workingCopy(
  path: string,
  { temporary, signal, progress }: Pick<LoggedBackup, 'temporary' | 'signal' | 'progress'>,
): Promise<string> {
  const copy = join(temporary, basename(path));
  if (copy === path) return path;
  try {
    await copyFile(path, copy, constants.COPYFILE_FICLONE_FORCE);
    await chmod(copy, PRIVATE);
    return copy;
  } catch {
    // The file system cannot share the blocks. `copyFile` would copy them too, but Ctrl-C could not stop it.
  }
  const source = new StoredFile(path, undefined);
  try {
    progress?.(writingStep(`copying ${basename(path)}`, [copy], source.sizeBytes));
    await writeFile(copy, piecesOf(source), { mode: PRIVATE, signal });
    return copy;
  } finally {
    source.close();
  }
}
