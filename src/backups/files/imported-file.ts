import { realpath, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, QuorateError } from '../../common/base/index.ts';
import { makeTemporary } from '../../common/platform/index.ts';
import { systemTemporaryRoot } from '../storage/temporary-directory.ts';
import { convertedCopy, needsConversion } from './converted-copy.ts';
import { cannotRead, type DatabaseFile, notUsable, openDatabaseFile } from './database-file.ts';
import { isLocked, stateOf } from './file-state.ts';

/**
 * Like `openDatabaseFile`, for a file of any program. One that has a journal or another page size is read from a
 * converted copy, which `close` deletes. Errors name the original.
 */
export async function openImportedFile(
  name: string,
  path: string,
  read: (pages: number) => void,
  chunkPages?: number,
): Promise<DatabaseFile> {
  // Journals are beside the real file, not beside a link to it.
  const original = await realpath(path)
    .then((real) => (needsConversion(real) ? real : undefined))
    .catch((error: unknown) => Promise.reject(cannotRead(path, error)));
  if (original === undefined) return await openDatabaseFile(name, path, read, chunkPages);
  const inUse = () => notUsable(path, 'another process is using it; stop that, and try again');
  if (await isLocked(original)) throw inUse();
  const state = stateOf(original);
  const directory = await makeTemporary(dirname(original), '.quorate-').catch(() =>
    makeTemporary(systemTemporaryRoot(), 'quorate-import-'),
  );
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    const copy = await convertedCopy(original, directory).catch((error: unknown) => {
      if (error instanceof QuorateError) throw notUsable(path, error.message);
      const text = `${path} cannot be converted in ${dirname(directory)}: ${messageOf(error)}`;
      throw new QuorateError('FILE_FAILED', text, { cause: error });
    });
    if (stateOf(original) !== state) throw inUse();
    const file = await openDatabaseFile(name, path, read, chunkPages, copy);
    return { ...file, close: () => file.close().finally(remove) };
  } catch (error) {
    await remove();
    throw error;
  }
}
