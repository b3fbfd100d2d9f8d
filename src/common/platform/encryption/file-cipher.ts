import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { utf8 } from '../../base/index.ts';
import type { FileKey } from './file-keys.ts';

/** The header takes a whole page, so that the content keeps its alignment to the disk's sectors and pages. */
export const HEADER_BYTES = 4096;
/**
 * An encrypted file's header starts with this magic string, whose last character is the format version. Next come the
 * id of a key from the key file, and the file's own key encrypted with that key. The rest is zero.
 */
const MAGIC = utf8('QUORENC1');
const ID_END = MAGIC.length + 16;
export const SEALED_BYTES = ID_END + 72;
/** AES key wrap (RFC 3394), which encrypts each file's own key. Decrypting with a wrong key fails. */
const WRAP = 'id-aes256-wrap';
const WRAP_IV = Buffer.alloc(8, 0xa6);
const CIPHER = 'aes-256-xts';
const SECRET_BYTES = 64;
export const BLOCK_BYTES = 16;
/** One cipher call encrypts at most this many bytes. Each call has a fixed overhead of 5 µs. */
const UNIT_BYTES = 16 * 1024;
const ZEROS = new Uint8Array(UNIT_BYTES);
/** Input of a cipher call that begins inside a unit. A new buffer for each page would cause garbage collections. */
const SHIFTED = new Uint8Array(UNIT_BYTES);

/**
 * Encrypts one file with AES-256-XTS and a random key that only this file has.
 *
 * XTS encrypts each block of 16 bytes separately, depending on its position. So blocks can be written in any order and
 * overwritten, and a torn write damages only its own blocks. There is no nonce that must not repeat after a crash or in
 * a copied directory: two copies of a file only show which blocks differ. XTS does not authenticate. A changed block
 * decrypts to noise, which the checksums of the file formats detect.
 *
 * A block of zeroes on the disk reads as zeroes, because that is what allocated space contains before the first write.
 */
export class FileCipher {
  readonly secret: Uint8Array;
  readonly #key: KeyObject;
  readonly #unitBytes: number;

  /** `unitBytes` may be less than the default only for a file that ends with the process, as it changes the format. */
  constructor(secret: Uint8Array = randomBytes(SECRET_BYTES), unitBytes = UNIT_BYTES) {
    this.secret = secret;
    this.#unitBytes = unitBytes;
    this.#key = createSecretKey(secret);
  }

  /** Reads a header. Returns undefined if no key fits or the header is damaged. */
  static open(header: Uint8Array, keys: readonly FileKey[]): FileCipher | undefined {
    for (const { secret } of keys) {
      try {
        const unwrap = createDecipheriv(WRAP, secret, WRAP_IV);
        return new FileCipher(unwrap.update(header.subarray(ID_END, SEALED_BYTES)));
      } catch {
        // Wrong key: try the next one.
      }
    }
    return undefined;
  }

  /** Returns the file header without its zero padding. It contains the file's own key, encrypted with the given key. */
  sealedWith({ id, secret }: FileKey): Uint8Array {
    const wrapped = createCipheriv(WRAP, secret, WRAP_IV).update(this.secret);
    return Buffer.concat([MAGIC, utf8(id), wrapped]);
  }

  /** Encrypts whole cipher blocks in place. `offset` is their position in the file's content. */
  encrypt(offset: number, bytes: Uint8Array): void {
    for (const [at, unit] of units(offset, bytes, this.#unitBytes))
      unit.set(this.#run(createCipheriv, at, unit));
  }

  /** Decrypts whole cipher blocks in place. `offset` is their position in the file's content. */
  decrypt(offset: number, bytes: Uint8Array): void {
    for (const [at, unit] of units(offset, bytes, this.#unitBytes)) {
      if (Buffer.compare(unit, ZEROS.subarray(0, unit.length)) === 0) continue;
      const plain = this.#run(createDecipheriv, at, unit);
      for (let block = 0; block < unit.length; block += BLOCK_BYTES) {
        if (isUnwritten(unit, block)) plain.fill(0, block, block + BLOCK_BYTES);
      }
      unit.set(plain);
    }
  }

  /**
   * Runs the cipher on `bytes`. OpenSSL can only start at the beginning of an XTS data unit, so bytes from the
   * middle of a unit are prefixed with arbitrary blocks, whose output is dropped.
   */
  #run(
    make: typeof createCipheriv | typeof createDecipheriv,
    offset: number,
    bytes: Uint8Array,
  ): Uint8Array {
    const number = new DataView(new ArrayBuffer(BLOCK_BYTES));
    number.setBigUint64(0, BigInt(Math.floor(offset / this.#unitBytes)), true);
    const before = offset % this.#unitBytes;
    if (before > 0) SHIFTED.set(bytes, before);
    const input = before === 0 ? bytes : SHIFTED.subarray(0, before + bytes.length);
    return make(CIPHER, this.#key, number).update(input).subarray(before);
  }
}

/** Returns the id of the key that a file needs; undefined if it is not encrypted or its header is damaged. */
export function keyIdIn(header: Uint8Array): string | undefined {
  const isEncrypted = Buffer.compare(header.subarray(0, MAGIC.length), MAGIC) === 0;
  const id = String.fromCharCode(...header.subarray(MAGIC.length, ID_END));
  return isEncrypted && /^[0-9a-f]{16}$/.test(id) ? id : undefined;
}

/** Whether the block at `start` is all zeroes. It reads single bytes, since SQLite's buffers have any alignment. */
function isUnwritten(bytes: Uint8Array, start: number): boolean {
  for (let at = start; at < start + BLOCK_BYTES; at++) {
    if (bytes[at] !== 0) return false;
  }
  return true;
}

/** Splits bytes at the boundaries of XTS units. */
function units(
  offset: number,
  bytes: Uint8Array,
  size: number,
): [offset: number, unit: Uint8Array][] {
  const parts: [number, Uint8Array][] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + size - ((offset + at) % size);
    parts.push([offset + at, bytes.subarray(at, end)]);
    at = end;
  }
  return parts;
}
