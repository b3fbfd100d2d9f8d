import { join } from 'node:path';
import {
  DamagedPage,
  isShortage,
  isSystemError,
  messageOf,
  PAGE_SIZE_BYTES,
  QuorateError,
  withAdvice,
} from '../../base/index.ts';
import { CHECKPOINT_NAME, PAGES_NAME, type ReadStoredPage } from '../../cluster/index.ts';
import { crc32 } from '../../wire/index.ts';
import { type DirectoryOptions, StoredFile } from './stored-file.ts';
import { type SyncFiles, systemFiles } from './sync-files.ts';
import { readShared } from './temporary-file.ts';

const PAUSE_MS = 20;

/**
 * Synchronously reads database pages from the node's page file or a temporary file. A damaged page stops the node and
 * deletes the checkpoint that describes the page file, so the next start rebuilds all pages from snapshot and log.
 *
 * The file stays open until the node's thread ends, so that reads work even when connections have used up all file
 * descriptors. Asynchronous reads (`fs.read`) on the Raft thread reach only 0.4 to 0.75 times the throughput.
 */
export class PageFileReader {
  readonly #directory: DirectoryOptions;
  readonly #path: string;
  readonly #waits: boolean;
  readonly #files: SyncFiles;
  #file: StoredFile | undefined;

  /**
   * During a shortage, as of file descriptors, a read throws OVERLOADED. With `waits` it blocks instead, which suits a
   * thread that must apply each entry, and that does not run the code that could end the shortage.
   */
  constructor(directory: DirectoryOptions, { waits = false, files = systemFiles } = {}) {
    this.#waits = waits;
    this.#files = files;
    this.#directory = directory;
    this.#path = join(directory.dir, PAGES_NAME);
    try {
      this.#file = this.#open();
    } catch {
      // The file is missing, or all descriptors are taken. The first page read tries to open the file again.
    }
  }

  readonly read: ReadStoredPage = (place, checksum, target, offset, file) => {
    for (;;) {
      try {
        return this.#readOnce(place, checksum, target, offset, file);
      } catch (cause) {
        if (!isShortage(cause)) throw cause;
        const message = `a page of the database cannot be read at the moment: ${withAdvice(cause)}`;
        if (!this.#waits) throw new QuorateError('OVERLOADED', message, { retryable: true, cause });
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
      }
    }
  };

  readonly #readOnce: ReadStoredPage = (place, checksum, target, offset, file) => {
    const image = target.subarray(offset, offset + PAGE_SIZE_BYTES);
    if (file !== undefined) {
      const reason = damageOf(() => {
        readShared(this.#files, file, place * PAGE_SIZE_BYTES, image);
        return crc32(image) === checksum;
      });
      if (reason === undefined) return;
      throw new DamagedPage(
        `a page of a temporary file in ${this.#directory.dir} is damaged or unreadable: ${reason}`,
      );
    }
    const reason = damageOf(() => {
      if (this.#readChecked(place, checksum, image)) return true;
      // Wrong checksum: reopen and retry, because another node may have replaced the file since it was opened.
      this.close();
      return this.#readChecked(place, checksum, image);
    });
    if (reason === undefined) return;
    const checkpoint = join(this.#directory.dir, CHECKPOINT_NAME);
    let remedy = 'Restart the node';
    try {
      this.#files.remove(checkpoint);
    } catch {
      remedy = `Delete ${checkpoint} and restart the node`;
    }
    throw new DamagedPage(
      `page ${place} of ${this.#path} is damaged or unreadable: ${reason}. ${remedy}, which then rebuilds ` +
        'this file from its snapshot and log',
    );
  };

  #readChecked(place: number, checksum: number, image: Uint8Array): boolean {
    this.#file ??= this.#open();
    this.#file.read(place * PAGE_SIZE_BYTES, image);
    return crc32(image) === checksum;
  }

  /** Opens the file that has the name now. If that throws, the earlier one stays open. */
  reopen(): void {
    const file = this.#open();
    this.close();
    this.#file = file;
  }

  #open(): StoredFile {
    return new StoredFile(this.#path, this.#directory.encryptionKey, this.#files);
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}

/**
 * Calls `read`, which returns whether the checksum is right. Returns why the page counts as damaged; undefined = it is
 * intact. A shortage and a defect say nothing about the disk, and are thrown again.
 */
function damageOf(read: () => boolean): string | undefined {
  try {
    return read() ? undefined : 'it has a wrong checksum';
  } catch (error) {
    if (isShortage(error) || !isSystemError(error)) throw error;
    return messageOf(error);
  }
}
