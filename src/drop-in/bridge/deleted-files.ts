import { lstatSync, type PathLike, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { isPlaceholder } from '../../common/platform/index.ts';

const deleted = new Set<string>();

/** Notes the placeholder at `path`, or those below it if `isRecursive`, which the program is about to delete. */
export function noteDeletion(path: PathLike, isRecursive: boolean): void {
  try {
    const found = lstatSync(path);
    if (found.isFile() && isPlaceholder(path)) deleted.add(realpathSync(path));
    if (!found.isDirectory() || !isRecursive) return;
    const directory = realpathSync(path);
    for (const name of readdirSync(directory)) noteDeletion(join(directory, name), true);
  } catch {
    // The deletion itself reports what is wrong with the path.
  }
}

/** Whether this thread has deleted the placeholder at a real path, and none has taken its place. */
export function isDeleted(path: string): boolean {
  return deleted.has(path) && !isPlaceholder(path);
}
