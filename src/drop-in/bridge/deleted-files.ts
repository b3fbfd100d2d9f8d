import { lstatSync, type PathLike, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { QuorateError } from '../../common/base/index.ts';
import { isPlaceholder } from '../../common/platform/index.ts';
import { Bridge } from './bridge.ts';
import { hasOpened } from './opened-flag.ts';

const deleted = new Set<string>();

/**
 * Notes the placeholder at `path`, or those below it if `isRecursive`, which the program is about to delete. Throws
 * QuorateError if the cluster cannot record that, since the old rows would return after a restart.
 */
export function noteDeletion(path: PathLike, isRecursive: boolean): void {
  for (const placeholder of placeholdersAt(path, isRecursive)) {
    if (hasOpened()) record(placeholder);
    deleted.add(placeholder);
  }
}

function record(path: string): void {
  const { failure } = Bridge.get().exchange('recordDeletion', [path]);
  if (failure === undefined) return;
  const text = `${path} was not deleted, because the cluster must record that first: ${failure.message}`;
  throw new QuorateError(failure.code, text, failure);
}

/** Returns real paths. */
function placeholdersAt(path: PathLike, isRecursive: boolean): string[] {
  try {
    const found = lstatSync(path);
    if (found.isFile() && isPlaceholder(path)) return [realpathSync(path)];
    if (!found.isDirectory() || !isRecursive) return [];
    const directory = realpathSync(path);
    return readdirSync(directory).flatMap((name) => placeholdersAt(join(directory, name), true));
  } catch {
    // The deletion itself reports what is wrong with the path.
    return [];
  }
}

/** Whether this thread has deleted the placeholder at a real path, and none has taken its place. */
export function isDeleted(path: string): boolean {
  return deleted.has(path) && !isPlaceholder(path);
}
