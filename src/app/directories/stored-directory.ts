import { stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { codeOf, DiskError, QuorateError } from '../../common/base/index.ts';
import { type DirectoryOptions, openDisk } from '../../common/platform/index.ts';
import { type DirectoryOwner, DirectoryView, loadAnyStarts } from '../../core/offline/index.ts';
import { type Identity, readFlags, readIdentity, refuseUnfinished } from '../../host/index.ts';
import { wasDqliteSpare } from '../dqlite/start/spare-directory.ts';

/** Called with the progress of reading a directory. The callback may throw to stop the reading. */
export type ReadProgress = (doneBytes: number, totalBytes: number) => void;

export interface StoredDirectory {
  readonly view: DirectoryView;
  /** If `info.yaml` is damaged, the id comes from the node's restart history, and the address is ''. */
  readonly owner: DirectoryOwner | undefined;
  readonly isIdentityDamaged: boolean;
}

/**
 * Calls `run` with a read-only view of a data directory, which is neither changed nor locked. Throws
 * DIRECTORY_UNUSABLE, DISK_FAILED.
 */
export async function withStoredDirectory<T>(
  { dir, encryptionKey }: DirectoryOptions,
  progress: ReadProgress | undefined,
  run: (directory: StoredDirectory) => Promise<T>,
): Promise<T> {
  const path = resolve(dir);
  await checkDirectory(path);
  let view: DirectoryView | undefined;
  try {
    view = await DirectoryView.take(await openDisk(path, { existing: true, encryptionKey }));
    const total = view.openBytes;
    let done = 0;
    view.onRead = (bytes) => {
      // Never report more bytes than the directory has, although files are read more than once.
      done = Math.min(total, done + bytes);
      progress?.(done, total);
    };
    const { identity, isIdentityDamaged } = await findIdentity(view);
    if (identity === undefined) await refuseUnfinished(view);
    const { joining, fresh } = await readFlags(view);
    const isSpare = identity !== undefined && (await wasDqliteSpare(view, identity.id));
    const owner = identity && { ...identity, isWaiting: joining || fresh || isSpare };
    return await run({ view, owner, isIdentityDamaged });
  } catch (error) {
    if (error instanceof DiskError) throw unreadable(path, error);
    throw error;
  } finally {
    await view?.close();
  }
}

async function findIdentity(
  view: DirectoryView,
): Promise<{ readonly identity: Identity | undefined; readonly isIdentityDamaged: boolean }> {
  try {
    return { identity: await readIdentity(view), isIdentityDamaged: false };
  } catch (error) {
    if (codeOf(error) !== 'IDENTITY_DAMAGED') throw error;
    const starts = await loadAnyStarts(view);
    return { identity: starts && { id: starts.owner, address: '' }, isIdentityDamaged: true };
  }
}

async function checkDirectory(path: string): Promise<void> {
  const found = await stat(path).catch((error: unknown) => {
    const reason = codeOf(error) || String(error);
    if (reason !== 'ENOENT') throw unreadable(path, new DiskError(reason, String(error)));
  });
  if (found?.isDirectory() === true) return;
  throw new QuorateError(
    'DIRECTORY_UNUSABLE',
    found === undefined
      ? `there is no directory ${path}. Pass the data directory that the node was started with (--dir)`
      : `${path} is a file, not a data directory${found.isFile() ? `: pass the directory that contains it, ${dirname(path)}` : ''}`,
  );
}

function unreadable(path: string, cause: DiskError): QuorateError {
  const isForbidden = cause.code === 'EACCES' || cause.code === 'EPERM';
  const advice = isForbidden ? '. Run this command as the user that runs the node, or as root' : '';
  const message = `${path} cannot be read: ${cause.message}${advice}`;
  return new QuorateError('DIRECTORY_UNUSABLE', message, { cause });
}
