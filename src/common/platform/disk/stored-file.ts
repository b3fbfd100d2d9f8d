import * as fs from 'node:fs';
import { sizeOfContent } from '../encryption/encrypted-file.ts';
import { FileCipher, HEADER_BYTES, keyIdIn, SEALED_BYTES } from '../encryption/file-cipher.ts';
import { parseFileKeys } from '../encryption/file-keys.ts';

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
  readonly #file: number;
  readonly #cipher: FileCipher | undefined;

  constructor(path: string, encryptionKey?: string) {
    this.#file = fs.openSync(path, 'r');
    const header = new Uint8Array(SEALED_BYTES);
    fs.readSync(this.#file, header, 0, header.length, 0);
    const needed = keyIdIn(header);
    const { size } = fs.fstatSync(this.#file);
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
    const count = fs.readSync(this.#file, target, 0, target.length, before + offset);
    this.#cipher?.decrypt(offset, target);
    return Math.min(count, Math.max(0, this.sizeBytes - offset));
  }

  close(): void {
    fs.closeSync(this.#file);
  }
}
