import {
  type Disk,
  DiskError,
  type DiskFile,
  type FileInfo,
  ignoreMissing,
  type OpenMode,
} from '../../../common/base/index.ts';
import { CHECKPOINT_NAME, PAGES_NAME } from '../../../common/cluster/index.ts';
import { type DirectoryListing, sortListing, totalBytes } from '../files/file-names.ts';
import { withFile } from '../files/whole-file.ts';
import { FLOOR_FILE } from '../state-files/floor-file.ts';

/** Matches the small files that a node may replace or write in place. Unrelated files are ignored. */
const SMALL =
  /^(metadata[12]|quorate-(floor|commit|start|members|cluster|fresh|recovery)|info\.yaml|cluster\.yaml|join)$|^snapshot-.*\.meta$/;
const SMALL_BYTES = 2 * 1024 * 1024;
const PIECE_BYTES = 256 * 1024;
/** Maximum number of attempts to capture a directory. Each takes milliseconds, and renames are seconds apart. */
const ATTEMPTS = 50;

function refuse(): Promise<never> {
  return Promise.reject(new DiskError('EROFS', 'this view of the data directory is read-only'));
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
 * A read-only view of a data directory at one moment, for reading while a node writes to it. Files that are written in
 * place are copied into memory. The others are kept open, so they stay readable even after they are removed.
 */
export class DirectoryView implements Disk {
  readonly path: string;
  #files: readonly FileInfo[] = [];
  readonly #contents = new Map<string, Uint8Array>();
  readonly #open = new Map<string, DiskFile>();
  /** Progress callback, called with the byte count of each read from a segment or snapshot. */
  onRead: (bytes: number) => void = () => undefined;

  private constructor(path: string) {
    this.path = path;
  }

  /** Captures the directory; close the result after use. Throws DiskError, with EBUSY if it keeps changing. */
  static async take(disk: Disk): Promise<DirectoryView> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const view = new DirectoryView(disk.path);
      try {
        if (await view.#fill(disk).catch(ignoreMissing)) return view;
      } catch (error) {
        await view.close();
        throw error;
      }
      await view.close();
    }
    throw new DiskError(
      'EBUSY',
      `the files in ${disk.path} change too fast to be read consistently; try again`,
    );
  }

  /** Reads or opens the files. Returns false if segments or snapshots were added or removed meanwhile. */
  async #fill(disk: Disk): Promise<boolean> {
    this.#files = await disk.list();
    const listing = sortListing(this.#files);
    for (const { name, sizeBytes } of inPlace(this.#files, listing)) {
      this.#contents.set(name, await readBackwards(disk, name, sizeBytes));
    }
    const stable = [...listing.closed, ...listing.snapshots].map(nameOf);
    // The page file is written in place, but the checkpoint's checksums show which pages have changed since.
    stable.push(...[CHECKPOINT_NAME, PAGES_NAME].filter((name) => listing.sizes.has(name)));
    stable.push(...listing.leftovers.filter((name) => name.startsWith('snapshot-')));
    for (const name of stable) this.#open.set(name, await disk.open(name, 'read'));
    return logFiles(sortListing(await disk.list())) === logFiles(listing);
  }

  /** Length of the files that stay open: closed segments, snapshots, the checkpoint and the page file. */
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
    if (file === undefined)
      throw new DiskError(
        'ENOENT',
        `${this.path}/${name} is not in this read-only view of the directory`,
      );
    // Closing the returned handle does nothing: the real file stays open until this whole directory view is closed.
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

  /** Closes the files that were kept open. Never throws. */
  async close(): Promise<void> {
    for (const file of this.#open.values()) await file.close().catch(() => undefined);
    this.#open.clear();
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
 * Returns the files that a node writes in place, in a safe reading order. `quorate-floor` records what was durable, so
 * it must not be newer than the metadata and log read after it. Open segments come newest first, to avoid gaps.
 */
function inPlace(files: readonly FileInfo[], listing: DirectoryListing): FileInfo[] {
  const small = files.filter(({ name, sizeBytes }) => SMALL.test(name) && sizeBytes <= SMALL_BYTES);
  const metadata = small.filter(({ name }) => /^metadata[12]$/.test(name));
  const others = small.filter((file) => file.name !== FLOOR_FILE.name && !metadata.includes(file));
  const floor = small.filter(({ name }) => name === FLOOR_FILE.name);
  return [...others, ...floor, ...metadata, ...listing.open.toReversed()];
}

/** Reads a file that is being appended to from back to front, so the data has no holes. Unwritten bytes are 0. */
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
