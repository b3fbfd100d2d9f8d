import { constants, existsSync } from 'node:fs';
import { access, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, QuorateError } from '../../common/base/index.ts';
import { leavePlaceholder, realPath } from '../../common/platform/index.ts';
import { isLocked, SUFFIXES, stateOf } from '../files/file-state.ts';

/**
 * Moves an application's SQLite file into the database `name`. `restore` resolves to whether it has imported the file.
 * If so, a placeholder replaces the original, whose new path is returned.
 */
export async function moveFile(
  file: string,
  name: string,
  restore: () => Promise<boolean>,
): Promise<string | undefined> {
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
  return moved;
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
