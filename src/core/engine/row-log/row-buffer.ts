import { DiskError } from '../../../common/base/index.ts';
import { BufferedFile, type CreateFile, temporaryFileError } from '../vfs/temporary-files.ts';

/** A record begins with three 32-bit numbers: the table, and the lengths of the old and the new row (0 = no row). */
const HEADER_BYTES = 12;
/** Records are encoded in, and read back through, a buffer of this size, unless they are larger. */
const WINDOW_BYTES = 64 * 1024;
/** The newest changes stay strings up to this total length, so that small statements need no file at all. */
const RECENT_LENGTH = 16 * 1024;

/** A changed row: the number of its table, and the encoded old and new row. */
export type BufferedChange = readonly [table: number, old: string | null, fresh: string | null];

/**
 * The rows that a statement has changed, until they are appended to the row log. At most 1 MiB stays in memory, and the
 * rest goes into a temporary file. Methods throw SQLITE_FULL or SQLITE_IOERR if the disk fails.
 */
export class RowBuffer {
  /** Shared by all buffers of a thread, since no method leaves anything in it. */
  static readonly #window = Buffer.allocUnsafe(WINDOW_BYTES);
  readonly #file: BufferedFile;
  /** End of the last record. The file may be longer after `cutBackTo`. */
  #size = 0;
  /** The changes that follow those in the file. */
  #recent: BufferedChange[] = [];
  #recentLength = 0;

  constructor(create: CreateFile) {
    this.#file = new BufferedFile(create);
  }

  get isEmpty(): boolean {
    return this.#size === 0 && this.#recent.length === 0;
  }

  add(change: BufferedChange): void {
    const [, old, fresh] = change;
    this.#recent.push(change);
    this.#recentLength += (old?.length ?? 0) + (fresh?.length ?? 0);
    if (this.#recentLength > RECENT_LENGTH) this.#flush();
  }

  /** Returns the present end of the buffer, for `cutBackTo`. */
  mark(): number {
    this.#flush();
    return this.#size;
  }

  #flush(): void {
    for (const change of this.#recent) this.#write(change);
    this.#dropRecent();
  }

  #dropRecent(): void {
    this.#recent = [];
    this.#recentLength = 0;
  }

  #write([table, old, fresh]: BufferedChange): void {
    const oldBytes = Buffer.byteLength(old ?? '');
    const freshBytes = Buffer.byteLength(fresh ?? '');
    const length = HEADER_BYTES + oldBytes + freshBytes;
    const record = length > WINDOW_BYTES ? Buffer.allocUnsafe(length) : RowBuffer.#window;
    record.writeUInt32LE(table, 0);
    record.writeUInt32LE(oldBytes, 4);
    record.writeUInt32LE(freshBytes, 8);
    if (old !== null) record.write(old, HEADER_BYTES);
    if (fresh !== null) record.write(fresh, HEADER_BYTES + oldBytes);
    onDisk(() => this.#file.write(this.#size, record, 0, length));
    this.#size += length;
  }

  /** Discards the changes that were added after a `mark`. */
  cutBackTo(mark: number): void {
    this.#dropRecent();
    this.#size = Math.min(this.#size, mark);
  }

  /** Yields the changes in the order in which they were added. */
  *changes(): Generator<BufferedChange, void, undefined> {
    for (let offset = 0; offset < this.#size;) {
      const { changes, bytes } = this.#readSome(offset, RowBuffer.#window);
      yield* changes;
      offset += bytes;
    }
    yield* this.#recent;
  }

  /** Decodes the records from `offset` on that fit into `space`, but at least one. */
  #readSome(offset: number, space: Buffer): { changes: BufferedChange[]; bytes: number } {
    const end = Math.min(space.length, this.#size - offset);
    onDisk(() => this.#file.read(offset, space.subarray(0, end)));
    const text = (from: number, to: number): string | null =>
      from === to ? null : space.toString('utf8', from, to);
    const changes: BufferedChange[] = [];
    let at = 0;
    while (at + HEADER_BYTES <= end) {
      const old = at + HEADER_BYTES;
      const fresh = old + space.readUInt32LE(at + 4);
      const next = fresh + space.readUInt32LE(at + 8);
      if (next > end && at === 0) return this.#readSome(offset, Buffer.allocUnsafe(next));
      if (next > end) break;
      changes.push([space.readUInt32LE(at), text(old, fresh), text(fresh, next)]);
      at = next;
    }
    return { changes, bytes: at };
  }

  /** Discards all changes, and frees the memory and the file. The buffer can be used again. */
  clear(): void {
    this.cutBackTo(0);
    this.#file.close();
  }
}

function onDisk(action: () => void): void {
  try {
    action();
  } catch (error) {
    throw error instanceof DiskError ? temporaryFileError(error) : error;
  }
}
