import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import * as fs from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import {
  codeOf,
  ignore,
  isDiskFull,
  parseBackupName,
  QuorateError,
  settingNamed,
} from '../../common/base/index.ts';
import {
  type DiskSpace,
  diskSpace,
  removeFile,
  removeFolder,
  renamePath,
} from '../../common/platform/index.ts';
import { encryptedBytes } from './encrypted-files.ts';
import { isLogFile } from './log-files.ts';
import { backupName, MANIFEST, type Manifest } from './manifest.ts';
import { mistakenUrl } from './mistaken-url.ts';
import type { BackupFolder, BackupStorage, FileVersion } from './storage.ts';

const STAGED = '.partial';
/** The Finder of macOS leaves this file in each folder that somebody looks at. */
const FINDER_FILE = '.DS_Store';
const CHUNK_BYTES = 256 * 1024;
const GIGABYTE = 1024 ** 3;
/** Raft entries are backed up only while this much disk space stays free, or `FREE_FRACTION` of the disk if less. */
const FREE_BYTES = 10 * GIGABYTE;
const FREE_FRACTION = 0.1;

/** FILE_FAILED because the first backup has not created the directory yet. */
export class UnusedDirectory extends QuorateError {}

/** Backups in a directory that several nodes may share. */
export class DirectoryStorage implements BackupStorage {
  readonly url: string;
  readonly encryptionKey: string | undefined;
  readonly #mistakenUrl: string | undefined;

  constructor(path: string, encryptionKey?: string) {
    this.encryptionKey = encryptionKey;
    this.url = resolve(path);
    this.#mistakenUrl = mistakenUrl(path);
  }

  async mount(): Promise<string> {
    // Open the backup directory first, because an automounter mounts a disk only when its directory is read.
    const directory = await fs.opendir(this.url).catch(() => undefined);
    await directory?.close();
    let point = this.url;
    let device: number | undefined;
    for (let path = this.url; ; path = dirname(path)) {
      const { dev = device } = (await fs.stat(path).catch(() => undefined)) ?? {};
      if (device !== undefined && dev !== device) return point;
      device = dev;
      point = path;
      if (dirname(path) === path) return point;
    }
  }

  async folders(): Promise<readonly BackupFolder[]> {
    return await this.#run('read', async () => {
      const folders: BackupFolder[] = [];
      // Folders are read one at a time. Each call to a hanging storage server blocks one of the four threads of libuv's
      // pool, which also writes this node's Raft log.
      for (const name of await this.folderNames()) {
        // Do not read folders that are not named like backups: they may belong to other programs and be huge.
        const isBackup = parseBackupName(name) !== undefined;
        folders.push(isBackup ? await this.#folder(name) : { name, files: new Map() });
      }
      return folders;
    });
  }

  async folderNames(): Promise<readonly string[]> {
    const entries = await this.#run('read', () => fs.readdir(this.url, { withFileTypes: true }));
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  }

  async folder(
    name: string,
    _signal?: AbortSignal,
    after?: string,
  ): Promise<BackupFolder | undefined> {
    return await this.#run('read', async () => {
      const isThere = (await fs.stat(join(this.url, name)).catch(ignore('ENOENT')))?.isDirectory();
      return isThere === true ? await this.#folder(name, after !== undefined) : undefined;
    });
  }

  async write(
    folder: string,
    file: string,
    bytes: Uint8Array<ArrayBuffer>,
    _signal?: AbortSignal,
    encryptionKey: string | undefined = this.encryptionKey,
  ): Promise<void> {
    await this.#run('written', () =>
      writeLogFile(join(this.url, folder), file, encryptedBytes(bytes, encryptionKey)),
    );
  }

  async addFolder(folder: string, file: string, text: string): Promise<void> {
    const path = join(this.url, folder);
    await this.#run('written', async () => {
      await fs.mkdir(path);
      await writeDurable(join(path, file), Buffer.from(text));
      // The nodes may run as another user than this command.
      await fs.chmod(join(path, file), 0o644);
      await fs.chmod(path, 0o755);
      await syncDirectory(path);
      await syncDirectory(this.url);
    });
  }

  async #folder(name: string, isLogOnly = false): Promise<BackupFolder> {
    const files = new Map<string, number>();
    let isForbidden = false;
    // Ignore folders that another member is removing or this user may not read, so the others are still listed.
    const pass = (error: unknown): undefined => {
      if (!['EACCES', 'EPERM'].includes(codeOf(error))) return ignore('ENOENT')(error);
      isForbidden = true;
    };
    const path = join(this.url, name);
    for (const entry of (await fs.readdir(path, { withFileTypes: true }).catch(pass)) ?? []) {
      const file = entry.name;
      // Record the size of log files as 0, without a `stat`: there may be thousands, and every member lists them.
      if (entry.isFile() && isLogFile(file)) {
        files.set(file, 0);
        continue;
      }
      if (isLogOnly && file !== MANIFEST) continue;
      // A file that has disappeared meanwhile, such as a journal of SQLite, is ignored.
      const info = await fs.stat(join(path, file)).catch(pass);
      // Only files count, because storage servers put subfolders of their own into every folder.
      if (info?.isFile() === true) files.set(file, info.size);
    }
    return { name, files, isForbidden };
  }

  async versions(folder: string): Promise<ReadonlyMap<string, FileVersion>> {
    const path = join(this.url, folder);
    return await this.#run('read', async () => {
      const files = new Map<string, FileVersion>();
      for (const file of (await fs.readdir(path).catch(ignore('ENOENT'))) ?? []) {
        const info = await fs.stat(join(path, file)).catch(ignore('ENOENT'));
        if (info?.isFile() !== true) continue;
        const version = `${info.size} ${info.mtimeMs} ${info.ctimeMs}`;
        files.set(file, { bytes: info.size, version, isAsWritten: false });
      }
      return files;
    });
  }

  read(folder: string, file: string): AsyncIterable<Uint8Array> {
    return createReadStream(join(this.url, folder, file), { highWaterMark: CHUNK_BYTES });
  }

  text(folder: string, file: string): Promise<string> {
    return this.#run('read', () => fs.readFile(join(this.url, folder, file), 'utf8'));
  }

  local(folder: string, file: string): Promise<string> {
    return Promise.resolve(join(this.url, folder, file));
  }

  async stage(key: string): Promise<string> {
    const staged = join(this.url, `${key}${STAGED}`);
    await this.#run('written', async () => {
      await this.#make();
      await removeFolder(staged);
      await fs.mkdir(staged, { mode: 0o700 });
    });
    return staged;
  }

  /**
   * Creates only the directory itself, never its parents. If they are missing, the disk is probably not mounted, and
   * backups would fill the wrong disk.
   */
  async #make(): Promise<void> {
    try {
      await fs.mkdir(this.url, { mode: 0o700 });
    } catch (error) {
      if (codeOf(error) === 'EEXIST') return;
      if (codeOf(error) !== 'ENOENT') throw error;
      throw new QuorateError(
        'FILE_FAILED',
        this.#mistakenUrl ??
          `the backup directory ${this.url} cannot be created, because its parent ${dirname(this.url)} does not exist: mount the backup disk, or create the parent directory`,
      );
    }
  }

  async publish(staged: string, manifest: Manifest, confirm: () => Promise<void>): Promise<void> {
    const name = backupName(manifest);
    await this.#run('written', async () => {
      await confirm();
      await syncDirectory(staged);
      // This cannot overwrite another backup, because renaming onto a non-empty folder fails.
      await renamePath(staged, join(this.url, name));
      await syncDirectory(this.url);
    });
  }

  async remove(folder: string, files: readonly string[]): Promise<void> {
    const path = join(this.url, folder);
    await this.#run('written', async () => {
      // Delete file by file, never recursively, so that files which the caller has not named are left alone.
      for (const file of [...files, FINDER_FILE])
        await removeFile(join(path, file)).catch(ignore('ENOENT'));
      await fs.rmdir(path).catch(ignore('ENOENT', 'ENOTEMPTY', 'EEXIST'));
    });
  }

  async removeStaged(key: string): Promise<void> {
    await this.#run('written', async () => {
      for (const name of await fs.readdir(this.url).catch(() => [])) {
        const isOfCluster = name.startsWith(`${key}-`) && name.endsWith(STAGED);
        if (isOfCluster || name === `${key}${STAGED}`) await removeFolder(join(this.url, name));
      }
    });
  }

  /** Whether the backup directory is missing although its parent exists, as it is before the first backup. */
  async #hasOnlyParent(): Promise<boolean> {
    const exists = (path: string): Promise<boolean> =>
      fs.access(path).then(
        () => true,
        () => false,
      );
    return !(await exists(this.url)) && (await exists(dirname(this.url)));
  }

  async #run<T>(doing: 'read' | 'written', work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (error instanceof QuorateError) throw error;
      const code = isDiskFull(error) ? 'DISK_FULL' : 'FILE_FAILED';
      const isUnused =
        doing === 'read' && codeOf(error) === 'ENOENT' && (await this.#hasOnlyParent());
      if (!isUnused && codeOf(error) === 'ENOENT' && this.#mistakenUrl !== undefined)
        throw new QuorateError(code, this.#mistakenUrl, { cause: error });
      const why = isUnused ? NOT_CREATED : (REMEDIES[codeOf(error)] ?? String(error));
      const Failure = isUnused ? UnusedDirectory : QuorateError;
      throw new Failure(code, `${this.url} cannot be ${doing}: ${why}`, { cause: error });
    }
  }
}

const NOT_CREATED =
  'it does not exist. The first backup creates it, and a cluster takes no backup until it has a database. If you expect backups here, check that the path is right and the disk is mounted, and run quorate status';

const REMEDIES: Readonly<Record<string, string>> = {
  ENOSPC: 'its disk is full; free some space, or keep fewer backups',
  EDQUOT: 'its disk is full; free some space, or keep fewer backups',
  ENOENT: 'it does not exist; check whether its disk is mounted',
  ENOTDIR: 'it is not a directory; pass the path of a directory',
  EACCES: 'permission denied; run as the user who owns the directory, or change its owner',
  EPERM: 'permission denied; run as the user who owns the directory, or change its owner',
  EROFS: 'its file system is read-only; mount it read-write, or choose another directory',
};

/** Whether a disk still has enough free space after a log file of `bytes` is written to it. */
export function leavesFreeSpace({ freeBytes, diskBytes }: DiskSpace, bytes: number): boolean {
  return freeBytes - bytes >= Math.min(FREE_BYTES, diskBytes * FREE_FRACTION);
}

/** Writes a file of Raft entries into a backup: under a temporary name first, then renamed once it is durable. */
export async function writeLogFile(
  directory: string,
  name: string,
  bytes: Uint8Array,
): Promise<void> {
  if (!leavesFreeSpace(await diskSpace(directory), bytes.length)) {
    throw new QuorateError(
      'DISK_FULL',
      `log archiving to ${directory} is paused, because the disk is nearly full and the remaining space is reserved for other data; free some space, keep fewer backups, or turn log archiving off with ${settingNamed('--backup-log', 'backup.log')}`,
    );
  }
  const path = join(directory, name);
  const partial = `${path}.${randomBytes(4).toString('hex')}${STAGED}`;
  try {
    await writeDurable(partial, bytes);
    await renamePath(partial, path);
  } catch (error) {
    await fs.unlink(partial).catch(() => undefined);
    throw error;
  }
  await syncDirectory(directory);
}

/** Writes a new file and syncs its content. Its name is durable only after the caller syncs the directory. */
async function writeDurable(path: string, content: Uint8Array): Promise<void> {
  const file = await fs.open(path, 'wx', 0o600);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Makes the names in a directory durable, if the system can. */
async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const directory = await fs.open(path, 'r');
  try {
    await directory.sync();
  } catch (error) {
    // Some network file systems sync directories by themselves and refuse the call.
    ignore('EINVAL', 'ENOTSUP')(error);
  } finally {
    await directory.close();
  }
}
