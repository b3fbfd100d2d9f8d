import { ignore } from '../../common/base/index.ts';
import type { BackupSchedule } from '../options.ts';
import { MANIFEST, type Manifest, parseManifest } from './manifest.ts';
import { ignoreUnreadable } from './unreadable.ts';

export interface StorageOptions extends Pick<BackupSchedule, 'to' | 's3' | 'encryptionKey'> {
  /** See `S3ClientOptions.attempts`. */
  readonly attempts?: number | undefined;
  /** If true, a bucket opens in spite of `AWS_PROFILE`, and each request fails instead. */
  readonly defersRefusal?: boolean | undefined;
}

/** A subfolder of the backup directory or bucket. It may or may not be a backup. */
export interface BackupFolder {
  readonly name: string;
  /** Maps the folder's file names to sizes in bytes. Files of Raft entries may be listed with size 0, to save time. */
  readonly files: ReadonlyMap<string, number>;
  /** True if this user may not read the folder, so that its content is unknown. */
  readonly isForbidden?: boolean;
}

/** What a listing shows of a file's content. */
export interface FileVersion {
  readonly bytes: number;
  /** Changes whenever the file is written. */
  readonly version: string;
  /** True if the destination has checked this very version against a checksum when this process stored it. */
  readonly isAsWritten: boolean;
}

/** Where backups are kept: a directory, or a part of a bucket. Methods throw QuorateErrors that say what to do. */
export interface BackupStorage {
  /** Absolute path of the backup directory, or URL of the bucket. It never contains credentials. */
  readonly url: string;
  /** Text of the key file for the files of backups; undefined = they are not encrypted. */
  readonly encryptionKey: string | undefined;
  /** Returns the mount point of the disk with the backups. Only directories have this method, buckets do not. */
  mount?(): Promise<string>;
  /** Lists all folders in the backup directory or bucket. Files outside of a folder are ignored. */
  folders(signal?: AbortSignal): Promise<readonly BackupFolder[]>;
  /** Lists only the names of the folders, so its cost does not grow with the number of databases or log files. */
  folderNames(signal?: AbortSignal): Promise<readonly string[]>;
  /**
   * Lists the files of one backup folder; undefined = it does not exist. With `after`, the listing may be partial: it
   * need only contain the first of the Raft log files and the manifest whose names sort after `after`.
   */
  folder(name: string, signal?: AbortSignal, after?: string): Promise<BackupFolder | undefined>;
  /**
   * Stores a file of Raft entries in an existing backup folder. The file appears completely or not at all.
   * `encryptionKey` replaces the key of the storage.
   */
  write(
    folder: string,
    file: string,
    bytes: Uint8Array<ArrayBuffer>,
    signal?: AbortSignal,
    encryptionKey?: string,
  ): Promise<void>;
  /** Creates a folder that is no backup, with one small file, which is not encrypted and which every user may read. */
  addFolder(folder: string, file: string, text: string): Promise<void>;
  /** Lists the files of one backup folder with their versions; none if it does not exist. Slower than `folder`. */
  versions(folder: string, signal?: AbortSignal): Promise<ReadonlyMap<string, FileVersion>>;
  /** Reads a file of any size, which is not decrypted. */
  read(folder: string, file: string, signal?: AbortSignal): AsyncIterable<Uint8Array>;
  /** Reads a small text file. */
  text(folder: string, file: string, signal?: AbortSignal): Promise<string>;
  /** Returns a local path to the file, which is not decrypted. A remote file is first downloaded into `directory`. */
  local(folder: string, file: string, directory: string, signal?: AbortSignal): Promise<string>;
  /**
   * Creates an empty local directory in which a new backup is assembled, and returns its path. `key` identifies the
   * writer (cluster name, then node id). Directories that the same writer left behind earlier are removed.
   */
  stage(key: string): Promise<string>;
  /**
   * Moves a backup from the local directory in which it was assembled to its final name. It appears completely or not
   * at all. `confirm` is called just before the backup becomes visible, and can prevent that by throwing.
   */
  publish(
    staged: string,
    manifest: Manifest,
    confirm: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>;
  /** Removes files of a folder, in any order. Removes the folder too, if it is empty then. */
  remove(folder: string, files: readonly string[], signal?: AbortSignal): Promise<void>;
  /** Removes the directories of unfinished backups that `stage` created for one writer, or for a whole cluster. */
  removeStaged(keyOrCluster: string): Promise<void>;
}

/** Reads a backup's manifest. Throws BACKUP_DAMAGED if it is invalid, and the read errors of `storage`. */
export async function readManifest(
  storage: Pick<BackupStorage, 'text'>,
  folder: string,
  signal: AbortSignal | undefined,
): Promise<Manifest> {
  return parseManifest(await storage.text(folder, MANIFEST, signal), folder);
}

/** Like `readManifest`, but returns undefined if the manifest is damaged, or waiting would not make it readable. */
export function usableManifest(
  storage: BackupStorage,
  folder: string,
  signal: AbortSignal | undefined,
): Promise<Manifest | undefined> {
  const reading = readManifest(storage, folder, signal);
  return reading.catch(ignore('BACKUP_DAMAGED')).catch(ignoreUnreadable);
}

/** Whether a folder has its manifest. Unlike a listing of all its files, this is cheap. */
export async function isPublished(
  storage: BackupStorage,
  folder: string,
  signal: AbortSignal,
): Promise<boolean> {
  const listed = await storage.folder(folder, signal, MANIFEST.slice(0, -1));
  return listed?.files.has(MANIFEST) === true;
}

/** Like `readManifest`, but returns undefined if the storage does not have that backup. */
export async function findManifest(
  storage: BackupStorage,
  folder: string,
  signal: AbortSignal,
): Promise<Manifest | undefined> {
  const isThere = await isPublished(storage, folder, signal);
  return isThere ? await readManifest(storage, folder, signal) : undefined;
}
