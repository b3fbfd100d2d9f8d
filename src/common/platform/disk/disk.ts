import * as fs from 'node:fs';
import { mkdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import process from 'node:process';
import {
  assert,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskLock,
  type FileInfo,
  ignore,
  ignoreMissing,
  type Logger,
  type OpenMode,
  silent,
  type Terms,
} from '../../base/index.ts';
import type { DirectoryClaim } from '../directory-lock/directory-claim.ts';
import { lockDirectory } from '../directory-lock/directory-lock.ts';
import { withKeys } from '../encryption/encrypted-disk.ts';
import { closeFile, diskError, fileCall, openFile, urgentCall } from '../files/file-call.ts';
import { RetryingDisk } from '../files/retrying-disk.ts';
import { Shortages } from '../files/shortages.ts';
import { systemClock } from '../timers/clock.ts';
import { RealDiskFile } from './real-disk-file.ts';
import { UnsyncedDisk } from './unsynced-disk.ts';

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR, S_IFDIR, S_IFMT, S_IFREG } = fs.constants;
const FLAGS = { read: O_RDONLY, write: O_RDWR, create: O_RDWR | O_CREAT | O_EXCL };

export interface DiskOptions {
  /** Names the key's setting in errors. */
  readonly terms?: Terms | undefined;
  /** Receives warnings, such as about a lock that C dqlite does not see, or a call that has to wait. */
  readonly log?: Logger;
  /**
   * Set by tools that open a node's existing directory. A missing directory is then not created, and the files are not
   * switched to a newer encryption key. Default false.
   */
  readonly existing?: boolean;
  /** Text of a key file; undefined = the directory is not encrypted. */
  readonly encryptionKey?: string | undefined;
  /** True if the files need not survive this process. */
  readonly skipsSyncs?: boolean | undefined;
  /** True if the caller retries a lock that is taken, so that `lock` need not. */
  readonly triesLockOnce?: boolean | undefined;
}

/**
 * Opens a data directory of the real file system, and creates it (mode 0700) if it is missing. No call blocks the event
 * loop. Throws DiskError with the system's code, and ENOKEY if the directory needs another key.
 */
export async function openDisk(path: string, options: DiskOptions = {}): Promise<Disk> {
  if (options.existing !== true) await makeDirectory(path);
  const info = await statPath(path);
  if (!info.isDirectory()) throw new DiskError('ENOTDIR', `${path} is not a directory`);
  const { log = silent } = options;
  const disk = new RetryingDisk(new RealDisk(path, log, options.triesLockOnce), systemClock, log);
  return await withKeys(
    options.skipsSyncs ? new UnsyncedDisk(disk) : disk,
    options.encryptionKey,
    options.existing,
    options.terms,
  );
}

/**
 * Creates a directory and its missing parents, making each durable before its children, which `mkdir` with
 * `recursive` does not.
 */
async function makeDirectory(path: string): Promise<void> {
  const parent = dirname(path);
  if (parent !== path) await statPath(parent).catch(() => makeDirectory(parent));
  try {
    await mkdir(path, { mode: 0o700 });
  } catch (error) {
    // Another process that started at the same moment may have created the directory.
    if ((await statPath(path).catch(() => undefined))?.isDirectory()) return;
    throw diskError(error, `create the directory ${path}`);
  }
  await new RealDisk(parent, silent).syncDirectory();
}

function statPath(path: string): Promise<fs.Stats> {
  return stat(path).catch((error: unknown) => {
    throw diskError(error, `stat ${path}`);
  });
}

class RealDisk implements Disk {
  readonly path: string;
  readonly #log: Logger;
  readonly #triesLockOnce: boolean;
  /** The file that names this process as the directory's owner while it holds the lock. Checked before each write. */
  claim: DirectoryClaim | undefined;
  readonly shortages: Shortages;

  constructor(path: string, log: Logger, triesLockOnce = false) {
    this.path = path;
    this.#log = log;
    this.#triesLockOnce = triesLockOnce;
    this.shortages = new Shortages(log);
  }

  /** Returns the entries of one type, such as S_IFREG. */
  async #entries(type: number): Promise<FileInfo[]> {
    const { path, shortages } = this;
    const names = await shortages.outlast(() =>
      fileCall<string[]>(`list ${path}`, ['readdir', path]),
    );
    const entries: FileInfo[] = [];
    for (const name of names) {
      const at = this.#at(name);
      const info = await shortages
        .outlast(() => fileCall<Pick<fs.Stats, 'mode' | 'size'>>(`stat ${at}`, ['lstat', at]))
        .catch(ignoreMissing);
      if (info !== undefined && (info.mode & S_IFMT) === type)
        entries.push({ name, sizeBytes: info.size });
    }
    return entries;
  }

  async folders(): Promise<string[]> {
    return (await this.#entries(S_IFDIR)).map(({ name }) => name);
  }

  list(): Promise<FileInfo[]> {
    return this.#entries(S_IFREG);
  }

  async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const path = this.#at(name);
    const descriptor = await this.shortages.outlast(async () => {
      if (mode === 'create') await this.claim?.check();
      return await openFile(path, FLAGS[mode]);
    });
    return new RealDiskFile(path, descriptor, this);
  }

  rename(from: string, to: string): Promise<void> {
    return this.shortages.outlast(async () => {
      await this.claim?.check();
      const task = ['rename', this.#at(from), this.#at(to)] as const;
      await fileCall(`rename ${this.#at(from)} to ${to}`, task);
    });
  }

  remove(name: string): Promise<void> {
    return this.shortages.outlast(async () => {
      await this.claim?.check();
      await fileCall(`remove ${this.#at(name)}`, ['unlink', this.#at(name)]).catch(ignoreMissing);
    });
  }

  async syncDirectory(): Promise<void> {
    // Windows has no way to sync a directory: NTFS journals its changes in order by itself.
    if (process.platform === 'win32') return;
    const { path } = this;
    const descriptor = await this.shortages.outlast(() => openFile(path, O_RDONLY));
    await fileCall(`sync the directory ${path}`, ['fsync', descriptor])
      // Some network file systems refuse to sync a directory, because they do not cache its entries.
      .catch(ignore('EINVAL'))
      .finally(() => closeFile(path, descriptor).catch(() => undefined));
  }

  /** Syncing the directory instead could commit the file system's journal, with the changes of all other files. */
  async probe(name: string): Promise<void> {
    // Windows syncs only files that are open for writing, which would keep other programs from reading them.
    if (process.platform === 'win32') return;
    const path = this.#at(name);
    const descriptor = await this.shortages.outlast(() => openFile(path, O_RDONLY));
    await urgentCall(`sync ${path}`, ['fdatasync', descriptor]).finally(() =>
      closeFile(path, descriptor),
    );
  }

  async lock(lost: (error: DiskError) => void = () => undefined): Promise<DiskLock> {
    const lock = await lockDirectory(this.path, this.#log, lost, this.#triesLockOnce);
    this.claim = lock.claim;
    this.shortages.isEndless = true;
    return {
      release: () => {
        this.claim = undefined;
        this.shortages.isEndless = false;
        return lock.release();
      },
    };
  }

  #at(name: string): string {
    assert(!name.includes('/') && name !== '' && name !== '..', () => `not a file name: ${name}`);
    return join(this.path, name);
  }
}
