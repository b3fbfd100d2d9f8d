import {
  type Disk,
  DiskError,
  type DiskFile,
  DiskLayer,
  type DiskLock,
  type FileInfo,
  FLAG_TERMS,
  ignoreMissing,
  type OpenMode,
  type Terms,
} from '../../base/index.ts';
import { EncryptedFile, sizeOfContent } from './encrypted-file.ts';
import { FileCipher, HEADER_BYTES, keyIdIn, SEALED_BYTES } from './file-cipher.ts';
import { type FileKey, parseFileKeys } from './file-keys.ts';

/** Empty file that marks an encrypted directory. It is created first, and needs the same key as the other files. */
export const ENCRYPTION_NAME = 'quorate-encryption';
/** Prefix of the encrypted copies that `encryptInPlace` makes. A node removes `tmp-` files when it starts. */
export const COPY_PREFIX = 'tmp-encrypted-';
/** Files that show that a directory contains the data of a node. */
const DATA = /^(metadata\d|info\.yaml|\d{16}-\d{16}|open-\d+)$/;
/** Lock files stay plain, since other processes read them without the key. */
const LOCKS = /^(dqlite|quorate)-lock/;

/** A directory in which all files are encrypted, except its locks. */
export class EncryptedDisk extends DiskLayer {
  readonly #keys: readonly FileKey[];
  readonly #makeCipher: () => FileCipher;

  /** `makeCipher` lets a simulation choose the random keys of files, so that a seed always gives the same bytes. */
  constructor(disk: Disk, keys: readonly FileKey[], makeCipher = () => new FileCipher()) {
    super(disk);
    this.#keys = keys;
    this.#makeCipher = makeCipher;
  }

  override async list(): Promise<FileInfo[]> {
    const files = await this.disk.list();
    return files.map(({ name, sizeBytes }) => ({ name, sizeBytes: sizeOfContent(sizeBytes) }));
  }

  override async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.disk.open(name, mode);
    try {
      const header = new Uint8Array(HEADER_BYTES);
      if (mode !== 'create') await file.read(0, header);
      const found = this.#cipherOf(name, header);
      // A file without a readable header decrypts to noise, which the file's checksums detect. If such a file is opened
      // for writing, its old content is no longer needed, so it gets a new header.
      const cipher = found ?? this.#makeCipher();
      if (found === undefined && mode !== 'read') {
        header.fill(0);
        header.set(cipher.sealedWith(this.#keys[0]));
        // Sync the header now: a later sync cannot make up for a failed one, and the file is unreadable without it.
        await file.writeDurable(0, [header]);
      }
      return new EncryptedFile(file, cipher, mode === 'create');
    } catch (error) {
      await file.close().catch(() => undefined);
      if (mode === 'create') await this.disk.remove(name).catch(() => undefined);
      throw error;
    }
  }

  /** Locks the directory, and rotates keys: each file's own key is encrypted with the first key of the key file. */
  override async lock(lost?: (error: DiskError) => void): Promise<DiskLock> {
    const lock = await this.disk.lock(lost);
    try {
      await finishEncryption(this.disk);
      const names = (await this.disk.list()).map(({ name }) => name);
      const files = names.filter((name) => name !== ENCRYPTION_NAME && !LOCKS.test(name));
      for (const name of files) await this.#rotate(name);
      // The marker file, which shows that the directory is encrypted, gets the new key last, so that it needs the old
      // key as long as any other file does. In a new directory it must be durable before any other file exists.
      const mode = names.includes(ENCRYPTION_NAME) ? 'write' : 'create';
      const marker = await this.open(ENCRYPTION_NAME, mode);
      await marker.sync().finally(() => marker.close());
      await this.disk.syncDirectory();
      await this.#rotate(ENCRYPTION_NAME);
      return lock;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  async #rotate(name: string): Promise<void> {
    const cipher = this.#cipherOf(name, await readHeader(this.disk, name));
    // During a key rotation (the key file has several keys), rewrite even a header that already has the new key: after
    // a failed write, the system's cache may return a header that never reached the disk.
    if (cipher === undefined || this.#keys.length === 1) return;
    const file = await this.disk.open(name, 'write');
    // The new header fits into one sector, so a crash leaves the old or the new one.
    await file.writeDurable(0, [cipher.sealedWith(this.#keys[0])]).finally(() => file.close());
  }

  /**
   * Returns undefined if the header is damaged. Throws DiskError ENOKEY if the file needs another key, as after an
   * interrupted key rotation, so that the file is not treated as damaged or overwritten.
   */
  #cipherOf(name: string, header: Uint8Array): FileCipher | undefined {
    const cipher = FileCipher.open(header, this.#keys);
    const needed = keyIdIn(header);
    if (cipher !== undefined || needed === undefined) return cipher;
    if (this.#keys.some(({ id }) => id === needed)) return undefined;
    throw missingKey(`${this.path}/${name}`, needed, this.#keys);
  }
}

/**
 * Wraps the disk in an EncryptedDisk if `text`, a key file's content, is given. With `keepsKey`, files are not switched
 * to the first key in `text`. Throws DiskError ENOKEY if the directory needs another key, or has unencrypted data.
 */
export async function withKeys(
  disk: Disk,
  text: string | undefined,
  keepsKey = false,
  terms: Terms = FLAG_TERMS,
): Promise<Disk> {
  const keys = text === undefined ? [] : parseFileKeys(text);
  const isGiven = keys.length > 0;
  const marker = await readHeader(disk, ENCRYPTION_NAME).catch(ignoreMissing);
  // A node finishes an interrupted encryption when it takes the lock. A tool would read the unencrypted files as noise.
  if (keepsKey && marker !== undefined && (await copiesIn(disk)).length > 0) {
    const remedy = 'start the node with the same key to complete it';
    throw new DiskError('ENOKEY', `the encryption of ${disk.path} was interrupted: ${remedy}`);
  }
  // A copied directory may lack the file that marks it as encrypted, so fall back to the header of info.yaml.
  const header = marker ?? (await readHeader(disk, 'info.yaml').catch(ignoreMissing));
  const needed = header && keyIdIn(header);
  if (header === undefined || (marker === undefined && needed === undefined)) {
    if (!isGiven) return disk;
    if (!(await disk.list()).some(({ name }) => DATA.test(name)))
      return new EncryptedDisk(disk, keys);
    const remedy = `omit the key, or start the node with ${terms.setting('--encrypt')} to encrypt its data`;
    throw new DiskError('ENOKEY', `${disk.path} is not encrypted, but a key was given: ${remedy}`);
  }
  // If the directory's encryption marker file is damaged, accept the key: opening the other files will check it.
  const fits =
    needed === undefined ||
    keys.some(({ id }) => id === needed) ||
    FileCipher.open(header, keys) !== undefined;
  if (!isGiven || !fits) throw missingKey(disk.path, needed, keys, terms);
  const isOwn = ({ id }: FileKey): boolean => keepsKey && id === needed;
  return new EncryptedDisk(disk, [...keys.filter(isOwn), ...keys.filter((key) => !isOwn(key))]);
}

/** Returns the names of the encrypted copies that `encryptInPlace` has made. */
export async function copiesIn(disk: Disk): Promise<readonly string[]> {
  return (await disk.list()).map(({ name }) => name).filter((name) => name.startsWith(COPY_PREFIX));
}

/** Replaces the files by their encrypted copies, if `encryptInPlace` has committed them by creating the marker file. */
export async function finishEncryption(disk: Disk): Promise<void> {
  const copies = await copiesIn(disk);
  if (copies.length === 0) return;
  if (!(await disk.list()).some(({ name }) => name === ENCRYPTION_NAME)) return;
  // Also after a kill: the marker must be durable before the first original is replaced.
  await disk.syncDirectory();
  for (const name of copies) await disk.rename(name, name.slice(COPY_PREFIX.length));
  await disk.syncDirectory();
}

function missingKey(
  path: string,
  needed: string | undefined,
  keys: readonly FileKey[],
  terms: Terms = FLAG_TERMS,
): DiskError {
  const encrypted = needed === undefined ? 'encrypted' : `encrypted with key ${needed}`;
  const given = keys.map(({ id }) => id).join(' and ');
  return new DiskError(
    'ENOKEY',
    `${path} is ${encrypted}, but ${given === '' ? 'no key was given' : `the given key is ${given}`}: pass the right key in ${terms.option('encryptionKey', '--key-file')}. If the key is lost, nobody ` +
      'can read this directory, but a cluster member can rejoin with a new directory and copy all data from the other members (docs/operate/lost-key.md)',
  );
}

async function readHeader(disk: Disk, name: string): Promise<Uint8Array> {
  const file = await disk.open(name, 'read');
  const header = new Uint8Array(SEALED_BYTES);
  await file.read(0, header).finally(() => file.close());
  return header;
}
