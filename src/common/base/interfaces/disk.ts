import { codeOf } from '../errors/system-errors.ts';

/** A failed disk operation. `code` is the operating system's name: ENOSPC, EIO, EACCES, ENOENT, … */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: string;
  constructor(code: string, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

/** For `catch`: a missing file gives undefined, and any other error is thrown again. */
export function ignoreMissing(error: unknown): undefined {
  if (!(error instanceof DiskError && error.code === 'ENOENT')) throw error;
}

/**
 * Whether a call may have failed only because another process has the file open; it then had no effect. Windows answers
 * EBUSY if that process does not share the file, and EPERM to a rename onto an open file or of a folder that has one.
 */
export function isHeldFile(error: unknown): boolean {
  const code = codeOf(error);
  return code === 'EBUSY' || code === 'EPERM';
}

export interface FileInfo {
  readonly name: string;
  readonly sizeBytes: number;
}

/** How `Disk.open` treats the file. */
export type OpenMode =
  /** Opens an existing file for reading only. */
  | 'read'
  /** Opens an existing file for reading and writing, without truncating it. */
  | 'write'
  /** Creates a file, which must not exist yet, for reading and writing. */
  | 'create';

/** One open file. Operations on one file run in the order in which they were called. */
export interface DiskFile {
  /** Fills `target` from `offset`. Resolves to the number of bytes read, which is short only at end of file. */
  read(offset: number, target: Uint8Array): Promise<number>;
  /** Writes all chunks one after another from `offset`. They are durable only after `sync`. */
  write(offset: number, chunks: readonly Uint8Array[]): Promise<void>;
  /** Does the same as `write`, and resolves when data and size are durable; with one system call if possible. */
  writeDurable(offset: number, chunks: readonly Uint8Array[]): Promise<void>;
  /** fdatasync: everything written to this file is durable when it resolves. */
  sync(): Promise<void>;
  /** Fills the file with zeroes up to `sizeBytes`, so that a full disk fails here and not in `write`. */
  allocate(sizeBytes: number): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  close(): Promise<void>;
}

/** What another thread of this process needs to read an open temporary file. */
export interface SharedFile {
  readonly descriptor: number;
  /** Key of the file if it is encrypted. The key is not stored anywhere else. */
  readonly secret?: Uint8Array | undefined;
}

/**
 * A file for data that does not fit in memory: SQLite's intermediate data for sorting or rewriting a table, and pages
 * of large transactions. Deleted after use. Synchronous, because SQLite is. Every failure is a DiskError.
 */
export interface TemporaryFile {
  readonly shared: SharedFile;
  /** Returns the number of bytes read, which is short only at end of file. */
  read(offset: number, target: Uint8Array): number;
  write(offset: number, bytes: Uint8Array): void;
  truncate(sizeBytes: number): void;
  size(): number;
  close(): void;
}

export interface DiskLock {
  release(): Promise<void>;
}

/** One flat directory: names have no path. Every failure is a DiskError. */
export interface Disk {
  /** Path of the directory, for messages. */
  readonly path: string;
  list(): Promise<FileInfo[]>;
  /** Returns the names of the subdirectories, which `list` leaves out. A disk that cannot have any lacks this method. */
  folders?(): Promise<string[]>;
  open(name: string, mode: OpenMode): Promise<DiskFile>;
  /** `waitMs` limits the wait for another process that holds one of the files; default: 30 s. */
  rename(from: string, to: string, waitMs?: number): Promise<void>;
  /** Removes a file; no error if it does not exist. `waitMs` is as for `rename`. */
  remove(name: string, waitMs?: number): Promise<void>;
  /** Makes creations, renames and removals durable. */
  syncDirectory(): Promise<void>;
  /** Waits for the device without writing, by syncing a file that never changes. Only a real disk has this method. */
  probe?(name: string): Promise<void>;
  /**
   * Takes the exclusive lock `dqlite-lock` (disk-format.md §10). Throws DiskError ELOCKED if another process holds it.
   * `lost` is called once if another process takes over the directory, which can happen while this process is frozen.
   * From then on, every change to the directory fails.
   */
  lock(lost?: (error: DiskError) => void): Promise<DiskLock>;
}

/** Base class for disks that wrap another disk. Forwards every call unless a subclass overrides it. */
export class DiskLayer implements Disk {
  readonly path: string;
  protected readonly disk: Disk;

  constructor(disk: Disk) {
    this.path = disk.path;
    this.disk = disk;
  }

  list(): Promise<FileInfo[]> {
    return this.disk.list();
  }

  folders(): Promise<string[]> {
    return this.disk.folders?.() ?? Promise.resolve([]);
  }

  open(name: string, mode: OpenMode): Promise<DiskFile> {
    return this.disk.open(name, mode);
  }

  rename(from: string, to: string, waitMs?: number): Promise<void> {
    return this.disk.rename(from, to, waitMs);
  }

  remove(name: string, waitMs?: number): Promise<void> {
    return this.disk.remove(name, waitMs);
  }

  syncDirectory(): Promise<void> {
    return this.disk.syncDirectory();
  }

  probe(name: string): Promise<void> {
    return this.disk.probe?.(name) ?? this.disk.syncDirectory();
  }

  lock(lost?: (error: DiskError) => void): Promise<DiskLock> {
    return this.disk.lock(lost);
  }
}
