import { constants, existsSync } from 'node:fs';
import { access, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, QuorateError } from '../../common/base/index.ts';
import { leavePlaceholder, realPath } from '../../common/platform/index.ts';
import { isLocked, SUFFIXES, stateOf } from '../files/file-state.ts';

export interface MovedFile {
  /** The new path of the original. */
  readonly path: string;
  /** What the operator must check, because an application may still have the file open; undefined = nothing. */
  readonly warning: string | undefined;
}

/**
 * Moves an application's SQLite file into the database `name`. `restore` resolves to whether it has imported the file.
 * If so, a placeholder replaces the original.
 */
export async function moveFile(
  file: string,
  name: string,
  restore: () => Promise<boolean>,
): Promise<MovedFile | undefined> {
  const path = realPath(file);
  const failure = (why: string) => new QuorateError('FILE_FAILED', `${path} ${why}`);
  if (await isLocked(path)) throw failure('is in use: stop the application, and try again');
  await access(dirname(path), constants.W_OK).catch(() => {
    throw failure(
      'cannot be renamed, because its directory is not writable: import it without --move, and then remove it from the deployment',
    );
  });
  const state = stateOf(path);
  if (!(await restore())) return undefined;
  if (stateOf(path) !== state)
    throw failure('has changed during the import: stop the application, and import the file again');
  const moved = await moveAway(path).catch((error: unknown) => {
    throw failure(`was imported, but you must move it away yourself: ${messageOf(error)}`);
  });
  leavePlaceholder(path, name);
  return { path: moved, warning: existsSync(`${moved}-shm`) ? mayBeOpen(path, moved) : undefined };
}

/**
 * A file in WAL mode has a -shm file while it is open, but also after its application has ended without closing it. Most
 * applications end that way, so the move is not refused.
 */
function mayBeOpen(path: string, moved: string): string {
  return (
    `cannot tell whether an application still has ${path} open: it has a -shm file, and a lock may be invisible from here, such as that of another container. ` +
    'Check that the application was stopped in all containers and on all hosts. If it was, nothing is missing. ' +
    `If it was not, its later commits are not in the cluster: stop it, and repeat this command without --move and with the file ${moved}. ` +
    'That replaces the database again, including anything that was written to it in the cluster meanwhile'
  );
}

/** The main file moves first, since without its journal it would pass for complete. */
async function moveAway(path: string): Promise<string> {
  const partsOf = (main: string): string[] =>
    SUFFIXES.filter((suffix) => existsSync(main + suffix));
  let moved = `${path}.imported`;
  for (let number = 2; partsOf(moved).length > 0; number++) moved = `${path}.imported-${number}`;
  for (const suffix of partsOf(path)) await rename(path + suffix, moved + suffix);
  return moved;
}
