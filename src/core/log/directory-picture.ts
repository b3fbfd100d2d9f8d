import {
  CHECKPOINT_NAME,
  type Disk,
  DiskError,
  type DiskFile,
  type FileInfo,
  ignoreMissing,
  type OpenMode,
} from '../../common/base/index.ts';
import { type DirectoryListing, sortListing, totalBytes } from './file-names.ts';
import { FLOOR_FILE } from './floor-file.ts';
import { withFile } from './whole-file.ts';

/** Small files, which may be replaced or written in place. Other files of the directory are ignored. */
const SMALL =
  /^(metadata[12]|quorate-(floor|commit|start|members|cluster|fresh|recovery)|info\.yaml|cluster\.yaml|join)$|^snapshot-.*\.meta$/;
const SMALL_BYTES = 2 * 1024 * 1024;
const PIECE_BYTES = 256 * 1024;
/** A node renames or removes files every few seconds at most, and a picture takes milliseconds. */
const ATTEMPTS = 50;

function refuse(): Promise<never> {
  return Promise.reject(new DiskError('EROFS', 'a picture of a directory cannot be changed'));
}

const READ_ONLY = {
  write: refuse,
  writeDurable: refuse,
  sync: refuse,
  allocate: refuse,
  truncate: refuse,
  close: () => Promise.resolve(),
} as const;

/**
 * A data directory as it is at one moment, to be read while a node writes to it. Files that are written in place are
 * kept in memory. The others stay open, so they can be read even after they were removed.
 */
export class DirectoryPicture implements Disk {
  readonly path: string;
  #files: readonly FileInfo[] = [];
  readonly #contents = new Map<string, Uint8Array>();
  readonly #open = new Map<string, DiskFile>();
  /** Receives the number of bytes of segments and snapshots that were read. */
  onRead: (bytes: number) => void = () => undefined;

  private constructor(path: string) {
    this.path = path;
  }

  /** Close the picture after use. Throws DiskError; EBUSY if the directory changes all the time. */
  static async take(disk: Disk): Promise<DirectoryPicture> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const picture = new DirectoryPicture(disk.path);
      try {
        if (await picture.#fill(disk).catch(ignoreMissing)) return picture;
      } catch (error) {
        await picture.close();
        throw error;
      }
      await picture.close();
    }
    throw new DiskError('EBUSY', `${disk.path} changes too fast to be read; try again`);
  }

  /** Returns false if files were added or removed meanwhile. */
  async #fill(disk: Disk): Promise<boolean> {
    this.#files = await disk.list();
    const listing = sortListing(this.#files);
    for (const { name, sizeBytes } of inPlace(this.#files, listing)) {
      this.#contents.set(name, await readBackwards(disk, name, sizeBytes));
    }
    const stable = [...listing.closed, ...listing.snapshots].map(nameOf);
    if (listing.sizes.has(CHECKPOINT_NAME)) stable.push(CHECKPOINT_NAME);
    for (const name of stable) this.#open.set(name, await disk.open(name, 'read'));
    return logFiles(sortListing(await disk.list())) === logFiles(listing);
  }

  /** Length of the files that stay open: closed segments, snapshots and the checkpoint. */
  get openBytes(): number {
    return totalBytes(this.#files.filter(({ name }) => this.#open.has(name)));
  }

  list(): Promise<FileInfo[]> {
    return Promise.resolve([...this.#files]);
  }

  async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const content = this.#contents.get(name);
    if (mode !== 'read') return refuse();
    if (content !== undefined) return inMemory(content);
    const file = this.#open.get(name);
    if (file === undefined) throw new DiskError('ENOENT', `${this.path}/${name} was not read`);
    // The file is closed with the picture.
    const read = async (offset: number, target: Uint8Array): Promise<number> => {
      const count = await file.read(offset, target);
      this.onRead(count);
      return count;
    };
    return { ...READ_ONLY, read };
  }

  readonly rename = refuse;
  readonly remove = refuse;
  readonly syncDirectory = refuse;
  readonly lock = refuse;

  /** Never throws. */
  async close(): Promise<void> {
    for (const file of this.#open.values()) await file.close().catch(() => undefined);
  }
}

function inMemory(content: Uint8Array): DiskFile {
  const read = async (offset: number, target: Uint8Array): Promise<number> => {
    const part = content.subarray(offset, offset + target.length);
    target.set(part);
    return part.length;
  };
  return { ...READ_ONLY, read };
}

/**
 * Returns the files that a node writes in place, in the order of reading. The floor vouches for term, vote and log, so
 * it must not be newer. An open segment was written after everything in those before it.
 */
function inPlace(files: readonly FileInfo[], listing: DirectoryListing): FileInfo[] {
  const small = files.filter(({ name, sizeBytes }) => SMALL.test(name) && sizeBytes <= SMALL_BYTES);
  const metadata = small.filter(({ name }) => /^metadata[12]$/.test(name));
  const others = small.filter((file) => file.name !== FLOOR_FILE.name && !metadata.includes(file));
  const floor = small.filter(({ name }) => name === FLOOR_FILE.name);
  return [...others, ...floor, ...metadata, ...listing.open.toReversed()];
}

/** Reads a growing file from its end, so that everything before what is found is there too. The rest is zeroes. */
function readBackwards(disk: Disk, name: string, sizeBytes: number): Promise<Uint8Array> {
  return withFile(disk, name, 'read', async (file) => {
    const bytes = new Uint8Array(sizeBytes);
    const last = Math.floor(Math.max(0, sizeBytes - 1) / PIECE_BYTES) * PIECE_BYTES;
    for (let at = last; at >= 0; at -= PIECE_BYTES) {
      await file.read(at, bytes.subarray(at, at + PIECE_BYTES));
    }
    return bytes;
  });
}

function logFiles({ closed, open, snapshots }: DirectoryListing): string {
  return [...closed, ...open, ...snapshots].map(nameOf).join();
}

function nameOf({ name }: { readonly name: string }): string {
  return name;
}
