import { basename, join } from 'node:path';
import { type FileInfo, newestBackup, QuorateError } from '../../common/base/index.ts';
import { inParallel } from '../../common/platform/index.ts';
import { encryptedBytes } from './encrypted-files.ts';
import { backupName, MANIFEST, type Manifest, manifestText, UPLOAD_PLAN } from './manifest.ts';
import { NO_TAG, type S3Client, type S3Object } from './s3-client.ts';
import type { Staging } from './staging.ts';
import {
  type BackupFolder,
  type BackupStorage,
  type FileVersion,
  isPublished,
  type StorageOptions,
} from './storage.ts';

/** Small files are sent in parallel, since they mostly wait for the server. Large ones would take too much memory. */
const PARALLEL = 8;
const SMALL_BYTES = 1024 * 1024;

/** Stores backups in an S3 bucket, under a key prefix. */
export class S3Storage implements BackupStorage {
  readonly url: string;
  readonly #client: S3Client;
  readonly #staging: Staging;
  /** The tags that the server gave the objects which this process has stored, by key. They save paid downloads. */
  readonly #written = new Map<string, string>();
  readonly encryptionKey: string | undefined;

  constructor({ to, encryptionKey }: StorageOptions, client: S3Client, staging: Staging) {
    this.encryptionKey = encryptionKey;
    this.url = to;
    this.#staging = staging;
    this.#client = client;
  }

  async folders(signal?: AbortSignal): Promise<readonly BackupFolder[]> {
    return foldersOf(await this.#client.list(signal));
  }

  folderNames(signal?: AbortSignal): Promise<readonly string[]> {
    return this.#client.listFolders(signal);
  }

  async folder(
    name: string,
    signal?: AbortSignal,
    after?: string,
  ): Promise<BackupFolder | undefined> {
    const from = after === undefined ? undefined : `${name}/${after}`;
    return foldersOf(await this.#client.list(signal, `${name}/`, from))[0];
  }

  async write(
    folder: string,
    file: string,
    bytes: Uint8Array<ArrayBuffer>,
    signal?: AbortSignal,
    encryptionKey: string | undefined = this.encryptionKey,
  ): Promise<void> {
    const key = `${folder}/${file}`;
    this.#written.set(
      key,
      await this.#client.put(key, encryptedBytes(bytes, encryptionKey), signal),
    );
  }

  async addFolder(folder: string, file: string, text: string): Promise<void> {
    await this.#client.put(`${folder}/${file}`, Buffer.from(text));
  }

  async versions(folder: string, signal?: AbortSignal): Promise<ReadonlyMap<string, FileVersion>> {
    // Only the newest backup is verified. The next one may be being uploaded.
    for (const key of this.#written.keys()) {
      const [owner] = key.split('/');
      if (owner !== folder && newestBackup([owner, folder]) === folder) this.#written.delete(key);
    }
    const files = new Map<string, FileVersion>();
    for (const { key, bytes, tag } of await this.#client.list(signal, `${folder}/`)) {
      const isAsWritten = tag !== NO_TAG && tag === this.#written.get(key);
      files.set(key.slice(folder.length + 1), { bytes, version: `${bytes} ${tag}`, isAsWritten });
    }
    return files;
  }

  read(folder: string, file: string, signal?: AbortSignal): AsyncIterable<Uint8Array> {
    return this.#client.read(`${folder}/${file}`, signal);
  }

  text(folder: string, file: string, signal?: AbortSignal): Promise<string> {
    return this.#client.get(`${folder}/${file}`, signal);
  }

  async local(
    folder: string,
    file: string,
    directory: string,
    signal?: AbortSignal,
  ): Promise<string> {
    const path = join(directory, file);
    await this.#client.download(`${folder}/${file}`, path, signal);
    return path;
  }

  async stage(key: string): Promise<string> {
    await this.removeStaged(key);
    return await this.#staging.create(stagedPrefix(key));
  }

  /** Uploads a finished backup. The manifest is sent last, since a folder without one does not count as a backup. */
  async publish(
    staged: string,
    manifest: Manifest,
    confirm: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const name = backupName(manifest);
    // A host that is reverted with its clock can arrive at the same name again. The bucket may refuse listings.
    if (await isPublished(this, name, signal).catch(() => false))
      throw new QuorateError(
        'ABORTED',
        `the backup ${name} exists already, as after a revert to a snapshot`,
      );
    const disk = await this.#staging.open(staged);
    const upload = async ({ name: file, sizeBytes }: FileInfo): Promise<void> => {
      const source = await disk.open(file, 'read');
      const uploading = this.#client.upload(`${name}/${file}`, source, sizeBytes, signal);
      this.#written.set(`${name}/${file}`, await uploading.finally(() => source.close()));
    };
    const sent = new Set([MANIFEST]);
    const send = async (): Promise<void> => {
      const small: FileInfo[] = [];
      for (const file of await disk.list()) {
        if (sent.has(file.name) || file.name.endsWith('.partial')) continue;
        sent.add(file.name);
        if (file.sizeBytes <= SMALL_BYTES) small.push(file);
        else await upload(file);
      }
      await inParallel(small, PARALLEL, upload);
    };
    const text = Buffer.from(manifestText(manifest));
    await this.#client.put(`${name}/${UPLOAD_PLAN}`, text, signal);
    await send();
    // Uploading may take hours. Fail if another member has taken the backup over, since it deletes these uploads.
    await confirm();
    // Upload the files of Raft entries that were added to the backup during the first round of uploads.
    await send();
    await this.#client.put(`${name}/${MANIFEST}`, text, signal);
    // If the plan cannot be deleted now, it is deleted with the backup.
    await this.#client.delete(`${name}/${UPLOAD_PLAN}`, signal).catch(() => undefined);
    await this.#staging.remove(basename(staged));
  }

  async remove(folder: string, files: readonly string[], signal?: AbortSignal): Promise<void> {
    for (const file of files) this.#written.delete(`${folder}/${file}`);
    await inParallel(files, PARALLEL, (file) => this.#client.delete(`${folder}/${file}`, signal));
  }

  removeStaged(key: string): Promise<void> {
    return this.#staging.remove(stagedPrefix(key));
  }
}

function stagedPrefix(key: string): string {
  return `quorate-backup-${key}-`;
}

function foldersOf(objects: readonly S3Object[]): readonly BackupFolder[] {
  const folders = new Map<string, Map<string, number>>();
  for (const { key, bytes } of objects) {
    const at = key.indexOf('/');
    if (at < 1) continue;
    const name = key.slice(0, at);
    const files = folders.get(name) ?? new Map<string, number>();
    folders.set(name, files.set(key.slice(at + 1), bytes));
  }
  return [...folders].map(([name, files]) => ({ name, files }));
}
