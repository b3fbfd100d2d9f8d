import { existsSync, type Stats } from 'node:fs';
import { type FileHandle, open, realpath, stat } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import {
  type BackupChoice,
  damageRefusal,
  MANIFEST,
  type RestoreSource,
  withRestoreSource,
  workingCopy,
} from '../../backups/index.ts';
import type { FileLocation } from '../../client/index.ts';
import {
  DiskError,
  ignore,
  isDiskFull,
  isSystemError,
  messageOf,
  must,
  PAGE_SIZE_BYTES,
  QuorateError,
} from '../../common/base/index.ts';
import { checkAborted, renamePath } from '../../common/platform/index.ts';
import { backupDestination } from './backup-destination.ts';

/** The bytes of SQLite's header that select a rollback journal, with which the file can be read in a read-only directory. */
const JOURNAL_FORMAT = { offset: 18, bytes: Uint8Array.of(1, 1) } as const;
const PERMISSION_BITS = 0o777;

export interface FileRestoreOptions extends BackupChoice {
  /** A directory or `s3://BUCKET/PREFIX` with backups, or a single backup. */
  readonly from: string;
  readonly file: string;
  /** Whether an existing file is replaced. */
  readonly replace: boolean;
  /** Whether a database that fails its integrity check is written all the same. */
  readonly allowUnusable: boolean;
}

export interface RestoredFile extends Pick<RestoreSource, 'backup' | 'loggedTo' | 'notes'> {
  readonly pages: number;
}

/**
 * Writes a database of a backup to a plain SQLite file, which appears complete or not at all. It is built beside its
 * final place, so that it is written only once. Throws FILE_EXISTS, and the errors of `withRestoreSource`.
 */
export async function restoreToFile(options: FileRestoreOptions): Promise<RestoredFile> {
  const { from, file, database, replace, signal, buildProgress } = options;
  try {
    // A link stays a link to the new file.
    const path = (await realpath(file).catch(ignore('ENOENT'))) ?? file;
    const location = await backupDestination(path)();
    const directory = dirname(resolve(path));
    await checkVacant(location, path, replace);
    const wanted = { ...options, only: [database], temporaryRoot: directory };
    return await withRestoreSource(from, wanted, async (source) => {
      const finding = source.damaged?.get(database);
      if (finding !== undefined && !options.allowUnusable) throw damageRefusal(finding);
      const work = { temporary: must(source.temporary), signal, progress: buildProgress };
      const built = await workingCopy(source.databases[database], work);
      buildProgress?.(() => `syncing ${file}`);
      const pages = await complete(built, await checkVacant(location, path, replace));
      checkAborted(signal, 'the restore');
      if (replace) await renamePath(built, path);
      else if (!(await location.publish(relative(directory, built)))) throw exists(path);
      await location.disk.syncDirectory();
      const { backup, loggedTo, notes } = source;
      const damage =
        finding === undefined ? [] : [`warning: ${finding}, and ${file} has that damage`];
      return { pages, backup, loggedTo, notes: [...notes, ...damage] };
    });
  } catch (error) {
    throw fileError(error, file);
  }
}

/** Returns the file that is going to be replaced, if there is one. Throws FILE_EXISTS. */
async function checkVacant(
  location: FileLocation,
  path: string,
  replace: boolean,
): Promise<Stats | undefined> {
  const old = await stat(path).catch(ignore('ENOENT'));
  if (old?.isFile() === false)
    throw new QuorateError(
      'FILE_EXISTS',
      `${path} exists, and is not a file: name a file to write`,
    );
  if (old !== undefined && existsSync(join(dirname(path), MANIFEST))) {
    throw new QuorateError(
      'FILE_EXISTS',
      `${path} exists in the folder of a backup, where no file is replaced, since the backup may need it: write the file to another folder`,
    );
  }
  if (!replace && (await location.isTaken(location.name))) throw exists(path);
  for (const suffix of ['-wal', '-journal']) {
    if (!(await location.isTaken(location.name + suffix))) continue;
    throw new QuorateError(
      'FILE_EXISTS',
      `${path}${suffix} exists, and SQLite would apply it to the new file. Close the application that writes to ${path}, and remove ${path}${suffix} if it is still there, or choose another name`,
    );
  }
  return old;
}

/** Makes the file durable and independent of a write-ahead log. Resolves to its size in pages. */
async function complete(path: string, replaced: Stats | undefined): Promise<number> {
  const file = await open(path, 'r+');
  try {
    const { bytes, offset } = JOURNAL_FORMAT;
    await file.write(bytes, 0, bytes.length, offset);
    if (replaced !== undefined) await keepAccess(file, replaced);
    await file.sync();
    return (await file.stat()).size / PAGE_SIZE_BYTES;
  } finally {
    await file.close();
  }
}

/** Whoever could read the replaced file can read the new one. Only root may give a file to another owner. */
async function keepAccess(file: FileHandle, { uid, gid, mode }: Stats): Promise<void> {
  await file
    .chown(uid, gid)
    .catch(() => file.chown(-1, gid))
    .catch(ignore('EPERM', 'EINVAL'));
  await file.chmod(mode & PERMISSION_BITS);
}

function exists(path: string): QuorateError {
  return new QuorateError(
    'FILE_EXISTS',
    `${path} already exists: choose another name, or overwrite it with --replace`,
  );
}

function fileError(error: unknown, file: string): unknown {
  const isOurs = error instanceof QuorateError;
  // The general advice for a full disk is to set TMPDIR, which does not move these files.
  if (isDiskFull(isOurs ? error.cause : error)) {
    const text = `${file} cannot be written, because its disk is full: free some space, or write the file to another disk`;
    return new QuorateError('DISK_FULL', text, { cause: error });
  }
  if (isOurs || !(error instanceof DiskError || isSystemError(error))) return error;
  return new QuorateError('FILE_FAILED', `${file} cannot be written: ${messageOf(error)}`, {
    cause: error,
  });
}
