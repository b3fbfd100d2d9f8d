import { sizeOfContent } from '../encryption/encrypted-file.ts';
import { FileCipher, HEADER_BYTES, keyIdIn, SEALED_BYTES } from '../encryption/file-cipher.ts';
import { parseFileKeys } from '../encryption/file-keys.ts';
import { type SyncFiles, systemFiles } from './sync-files.ts';

/** The data directory of a node, and the text of its key file if it is encrypted. */
export interface DirectoryOptions {
  readonly dir: string;
  readonly encryptionKey?: string | undefined;
}

/** Reads a file that may be encrypted, synchronously. Offsets and lengths must be multiples of 16. */
export class StoredFile {
  readonly sizeBytes: number;
  /** Id of the key that is needed to read the file and was not given. */
  readonly missingKey: string | undefined;
  readonly isEncrypted: boolean;
  readonly #files: SyncFiles;
  readonly #descriptor: number;
  readonly #cipher: FileCipher | undefined;

  constructor(path: string, encryptionKey?: string, files = systemFiles) {
    this.#files = files;
    this.#descriptor = files.open(path, 'read');
    const header = new Uint8Array(SEALED_BYTES);
    files.read(this.#descriptor, 0, header);
    const needed = keyIdIn(header);
    const size = files.size(this.#descriptor);
    this.isEncrypted = needed !== undefined;
    this.sizeBytes = this.isEncrypted ? sizeOfContent(size) : size;
    const keys = encryptionKey === undefined ? [] : parseFileKeys(encryptionKey);
    if (this.isEncrypted) this.#cipher = FileCipher.open(header, keys);
    // If the key that the header names was given but fails to decrypt it, the header is damaged: no key is missing.
    const isThere = this.#cipher !== undefined || keys.some(({ id }) => id === needed);
    this.missingKey = isThere ? undefined : needed;
  }

  read(offset: number, target: Uint8Array): number {
    const before = this.#cipher === undefined ? 0 : HEADER_BYTES;
    const count = this.#files.read(this.#descriptor, before + offset, target);
    this.#cipher?.decrypt(offset, target);
    return Math.min(count, Math.max(0, this.sizeBytes - offset));
  }

  close(): void {
    this.#files.close(this.#descriptor);
  }
}
