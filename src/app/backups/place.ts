import type { BackupSchedule } from '../options.ts';
import { MANIFEST, type Manifest, parseManifest } from './manifest.ts';

export type PlaceOptions = Pick<BackupSchedule, 'to' | 's3' | 'encryptionKey'>;

/** A subfolder of the backup directory or bucket. It may or may not be a backup. */
export interface BackupFolder {
  readonly name: string;
  /** Names of its files with their sizes in bytes. Files of the log may have the size 0 here. */
  readonly files: ReadonlyMap<string, number>;
  /** True if this user may not read the folder, so that its content is unknown. */
  readonly isForbidden?: boolean;
}

/** Where backups are kept: a directory, or a part of a bucket. Methods throw QuorateErrors that say what to do. */
export interface BackupPlace {
  /** Absolute address without secrets. */
  readonly url: string;
  /** Text of the key file for the files of backups; undefined = they are not encrypted. */
  readonly encryptionKey: string | undefined;
  /** Returns the mount point of the place's disk. Missing if the place is not a directory. */
  mount?(): Promise<string>;
  /** Lists all folders in the place, and ignores other files. */
  folders(signal?: AbortSignal): Promise<readonly BackupFolder[]>;
  /**
   * Lists one folder; undefined = it does not exist. `after` is a hint that the caller needs only log files whose names
   * sort after it. The result may then omit other files, and may be cut short.
   */
  folder(name: string, signal?: AbortSignal, after?: string): Promise<BackupFolder | undefined>;
  /** Writes a file of the log into an existing folder. The file appears completely or not at all. */
  write(
    folder: string,
    file: string,
    bytes: Uint8Array<ArrayBuffer>,
    signal?: AbortSignal,
  ): Promise<void>;
  /** Reads a small text file. */
  text(folder: string, file: string, signal?: AbortSignal): Promise<string>;
  /** Returns a local path to the file, which is not decrypted. A remote file is first downloaded into `directory`. */
  local(folder: string, file: string, directory: string, signal?: AbortSignal): Promise<string>;
  /**
   * Creates an empty local staging directory for a new backup, after removing leftovers with the same key. The key
   * identifies the writer, and begins with the name of the cluster.
   */
  stage(key: string): Promise<string>;
  /**
   * Publishes a staged backup under its final name. The backup appears completely or not at all. `confirm` is called
   * just before the backup becomes visible, and cancels the publication by throwing.
   */
  publish(
    staged: string,
    manifest: Manifest,
    confirm: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>;
  /** Removes the files of a folder, the manifest first. Removes the folder too, unless it contains other files. */
  remove(folder: BackupFolder, signal?: AbortSignal): Promise<void>;
  /** Removes the staging directories of unpublished backups whose keys begin with `keyPrefix`. */
  removeStaged(keyPrefix: string): Promise<void>;
}

/** Reads a backup's manifest. Throws BACKUP_DAMAGED if it is invalid, and the read errors of `place`. */
export async function readManifest(
  place: Pick<BackupPlace, 'text'>,
  folder: string,
  signal: AbortSignal | undefined,
): Promise<Manifest> {
  return parseManifest(await place.text(folder, MANIFEST, signal), folder);
}

/** Orders the files of a folder for their removal. Without its manifest, the rest no longer counts as a backup. */
export function manifestFirst(files: BackupFolder['files']): readonly string[] {
  const others = [...files.keys()].filter((name) => name !== MANIFEST);
  return files.has(MANIFEST) ? [MANIFEST, ...others] : others;
}
