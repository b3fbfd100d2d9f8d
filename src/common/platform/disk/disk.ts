import * as fs from 'node:fs';
import { mkdir } from 'node:fs/promises';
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
} from '../../base/index.ts';
import type { DirectoryClaim } from '../directory-lock/directory-claim.ts';
import { lockDirectory } from '../directory-lock/directory-lock.ts';
import { withKeys } from '../encryption/encrypted-disk.ts';
import { call, diskError, openFile, urgentCall } from '../files/file-call.ts';
import { RetryingDisk } from '../files/retrying-disk.ts';
import { systemClock } from '../timers/clock.ts';
import { RealDiskFile } from './real-disk-file.ts';

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR } = fs.constants;
const FLAGS = { read: O_RDONLY, write: O_RDWR, create: O_RDWR | O_CREAT | O_EXCL };

export interface DiskOptions {
  /** Receives warnings, such as about a lock that C dqlite does not see, or a file that another process holds. */
  readonly log?: Logger;
  /**
   * Set by tools that open a node's existing directory. A missing directory is then not created, and the files are not
   * switched to a newer encryption key. Default false.
   */
  readonly existing?: boolean;
  /** Text of a key file; undefined = the directory is not encrypted. */
  readonly encryptionKey?: string | undefined;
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
  const disk = new RetryingDisk(new RealDisk(path, log), systemClock, log);
  return await withKeys(disk, options.encryptionKey, options.existing);
}

/**
 * Creates a directory and its missing parents, making each durable before its children. Avoids `recursive`, with which
 * Node 20 retries for ever if the system answers ENOENT for an existing parent, as it does below /proc.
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
  await syncDirectoryAt(parent);
}

function statPath(path: string): Promise<fs.Stats> {
  return call(`stat ${path}`, (done) => fs.stat(path, done));
}

class RealDisk implements Disk {
  readonly path: string;
  readonly #log: Logger;
  /** The file that names this process as the directory's owner while it holds the lock. Checked before each write. */
  claim: DirectoryClaim | undefined;

  constructor(path: string, log: Logger) {
    this.path = path;
    this.#log = log;
  }

  #entries(): Promise<fs.Dirent[]> {
    return call(`list ${this.path}`, (done) =>
      fs.readdir(this.path, { withFileTypes: true }, done),
    );
  }

  async folders(): Promise<string[]> {
    return (await this.#entries()).filter((entry) => entry.isDirectory()).map(({ name }) => name);
  }

  async list(): Promise<FileInfo[]> {
    const files: FileInfo[] = [];
    for (const entry of await this.#entries()) {
      if (!entry.isFile()) continue;
      const info = await statPath(this.#at(entry.name)).catch(ignoreMissing);
      if (info !== undefined) files.push({ name: entry.name, sizeBytes: info.size });
    }
    return files;
  }

  async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const path = this.#at(name);
    if (mode === 'create') await this.claim?.check();
    return new RealDiskFile(path, await openFile(path, FLAGS[mode]), this);
  }

  async rename(from: string, to: string): Promise<void> {
    await this.claim?.check();
    const task = ['rename', this.#at(from), this.#at(to)] as const;
    await urgentCall(`rename ${this.#at(from)} to ${to}`, task);
  }

  async remove(name: string): Promise<void> {
    await this.claim?.check();
    await urgentCall(`remove ${this.#at(name)}`, ['unlink', this.#at(name)]).catch(ignoreMissing);
  }

  syncDirectory(): Promise<void> {
    return syncDirectoryAt(this.path);
  }

  /** Syncing the directory instead could commit the file system's journal, with the changes of all other files. */
  async probe(name: string): Promise<void> {
    // Windows syncs only files that are open for writing, which would keep other programs from reading them.
    if (process.platform === 'win32') return;
    const file = await this.open(name, 'read');
    await file.sync().finally(() => file.close());
  }

  async lock(lost: (error: DiskError) => void = () => undefined): Promise<DiskLock> {
    const lock = await lockDirectory(this.path, this.#log, lost);
    this.claim = lock.claim;
    return {
      release: () => {
        this.claim = undefined;
        return lock.release();
      },
    };
  }

  #at(name: string): string {
    assert(!name.includes('/') && name !== '' && name !== '..', () => `not a file name: ${name}`);
    return join(this.path, name);
  }
}

async function syncDirectoryAt(path: string): Promise<void> {
  // Windows has no way to sync a directory: NTFS journals its changes in order by itself.
  if (process.platform === 'win32') return;
  // Ignore EINVAL: some network file systems refuse to sync a directory, because they do not cache its entries.
  await urgentCall(`sync the directory ${path}`, ['syncDirectory', path]).catch(ignore('EINVAL'));
}
