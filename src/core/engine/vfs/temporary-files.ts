import {
  DiskError,
  isDiskFull,
  must,
  type QuorateError,
  SQLITE,
  type TemporaryFile,
  THRESHOLDS,
  withAdvice,
} from '../../../common/base/index.ts';
import { type Allowance, TemporaryLimitError } from '../budgets/allowance.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import { type SqliteLibrary, sqliteError } from '../wasm/sqlite-library.ts';
import { OpenFiles } from './open-files.ts';

const SECTOR_BYTES = 4096;
const FIRST_BYTES = 16 * 1024;
/** Limit on the buffers that are kept for the next files. A buffer has up to twice the size of its content. */
const SPARE_BYTES = 4 * THRESHOLDS.temporaryBufferBytes.usual;
const NO_BYTES = new Uint8Array(0);

export type CreateFile = (() => TemporaryFile) | undefined;

/** Returns SQLite's error for a temporary file that the disk has refused, with a message that names the cause. */
export function temporaryFileError(error: DiskError): QuorateError {
  if (!isDiskFull(error)) {
    return sqliteError(SQLITE.IOERR, `disk I/O error in a temporary file: ${withAdvice(error)}`);
  }
  return sqliteError(
    SQLITE.FULL,
    "database or disk is full: the disk of the node's data directory has no space for a temporary file that the " +
      `statement needs. Free some disk space or enlarge the volume (${error.message})`,
  );
}

/**
 * A temporary file whose end is buffered in memory. A small file never reaches the disk, and a journal's many
 * short writes become a few long ones.
 */
export class BufferedFile {
  /** The buffers of closed or emptied files. One is not enough, since each open draft has a journal. */
  static readonly #spares: Uint8Array<ArrayBuffer>[] = [];
  static #spareBytes = 0;
  readonly #create: CreateFile;
  /** File on the disk with the content before offset `#start`; undefined until it is needed. */
  #file: TemporaryFile | undefined;
  /** Buffer with the content from offset `#start` on. */
  #tail = NO_BYTES;
  #start = 0;
  size = 0;

  constructor(create: CreateFile) {
    this.#create = create;
  }

  /** Returns the number of bytes read, which is short only at end of file. */
  read(offset: number, target: Uint8Array): number {
    if (offset < this.#start) {
      this.#flush();
      return must(this.#file, 'the temporary file was not created').read(offset, target);
    }
    const part = this.#tail.subarray(
      offset - this.#start,
      Math.min(this.size, offset + target.length) - this.#start,
    );
    target.set(part);
    return part.length;
  }

  /** Writes `count` bytes from address `from` of the WASM heap to the file at `offset`. */
  write(offset: number, heap: Uint8Array, from: number, count: number): void {
    const end = offset + count;
    const at = offset - this.#start;
    // Fast path for the 4-byte numbers that SQLite writes before and after each page of a journal.
    if (count === 4 && at >= 0 && at + 4 <= this.#tail.length && offset <= this.size) {
      const tail = this.#tail;
      tail[at] = heap[from];
      tail[at + 1] = heap[from + 1];
      tail[at + 2] = heap[from + 2];
      tail[at + 3] = heap[from + 3];
      if (end > this.size) this.size = end;
      return;
    }
    const bytes = heap.subarray(from, from + count);
    if (!this.#fits(offset, end)) this.#flush();
    if (this.#fits(offset, end)) {
      if (end - this.#start > this.#tail.length) this.#grow(end - this.#start);
      // This write leaves a hole after the end of the file. Zero it, as a reused buffer holds an earlier file's data.
      if (offset > this.size) this.#tail.fill(0, this.size - this.#start, offset - this.#start);
      this.#tail.set(bytes, offset - this.#start);
      this.size = Math.max(this.size, end);
    } else {
      must(this.#file, 'the temporary file was not created').write(offset, bytes);
      this.size = Math.max(this.size, end);
      this.#start = this.size;
    }
  }

  #fits(offset: number, end: number): boolean {
    if (offset < this.#start) return false;
    return (
      this.#create === undefined || !THRESHOLDS.temporaryBufferBytes.isExceededBy(end - this.#start)
    );
  }

  #grow(length: number): void {
    const before = this.#tail;
    const spare = BufferedFile.#spares.pop() ?? NO_BYTES;
    BufferedFile.#spareBytes -= spare.length;
    this.#tail = spare.length >= length ? spare : new Uint8Array(Math.max(FIRST_BYTES, 2 * length));
    if (before.length > 0) this.#tail.set(before.subarray(0, this.size - this.#start));
  }

  #flush(): void {
    if (this.#create === undefined) return;
    this.#file ??= this.#create();
    this.#file.write(this.#start, this.#tail.subarray(0, this.size - this.#start));
    this.#start = this.size;
  }

  truncate(size: number): void {
    if (size === 0) this.close();
    else if (size < this.#start) {
      this.#file?.truncate(size);
      this.#start = size;
    }
    this.size = size;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
    const { length } = this.#tail;
    if (length > 0 && BufferedFile.#spareBytes + length <= SPARE_BYTES) {
      BufferedFile.#spares.push(this.#tail);
      BufferedFile.#spareBytes += length;
    }
    this.#tail = NO_BYTES;
    this.#start = 0;
    this.size = 0;
  }
}

/** A temporary file that counts against a connection's allowance. */
class CountedFile extends BufferedFile {
  readonly #allowance: Allowance;
  #counted = 0;

  constructor(create: CreateFile, allowance: Allowance) {
    super(create);
    this.#allowance = allowance;
  }

  override write(offset: number, heap: Uint8Array, from: number, count: number): void {
    const growth = offset + count - this.size;
    if (growth > 0) this.#allowance.admitFileGrowth(growth);
    super.write(offset, heap, from, count);
    this.#count();
  }

  override truncate(size: number): void {
    super.truncate(size);
    this.#count();
  }

  override close(): void {
    super.close();
    this.#count();
  }

  #count(): void {
    this.#allowance.countFileGrowth(this.size - this.#counted);
    this.#counted = this.size;
  }
}

export type ByteFile = Readonly<
  Pick<BufferedFile, 'size' | 'read' | 'write' | 'truncate' | 'close'>
>;

/**
 * Files that SQLite opens for its own use: the old content of changed pages, parts of a sort, and temporary databases that
 * exceed their cache.
 */
export class TemporaryFiles {
  readonly #library: SqliteLibrary;
  readonly #create: CreateFile;
  readonly #files: OpenFiles<ByteFile>;
  readonly #methods: Pointer;

  constructor(library: SqliteLibrary, create: CreateFile, sectorBytes: number = SECTOR_BYTES) {
    this.#library = library;
    this.#create = create;
    this.#files = new OpenFiles(library);
    this.#methods = library.allocateStruct([
      1,
      library.guardedFunction('ii', (at) => {
        this.#files.close(at).close();
        return SQLITE.OK;
      }),
      this.#function('iiiik', (file, target, count, offset) => {
        const done = file.read(offset, library.bytes.subarray(target, target + count));
        library.bytes.fill(0, target + done, target + count);
        return done < count ? SQLITE.IOERR_SHORT_READ : SQLITE.OK;
      }),
      this.#function('iiiik', (file, source, count, offset) => {
        file.write(offset, library.bytes, source, count);
        return SQLITE.OK;
      }),
      this.#function('iik', (file, size) => {
        file.truncate(size);
        return SQLITE.OK;
      }),
      library.tableFunction('iii', () => SQLITE.OK),
      this.#function('iii', ({ size }, out) => {
        library.words[out >> 2] = size | 0;
        library.words[(out + 4) >> 2] = Math.floor(size / 2 ** 32);
        return SQLITE.OK;
      }),
      library.tableFunction('iii', () => SQLITE.OK),
      library.tableFunction('iii', () => SQLITE.OK),
      library.tableFunction('iii', () => SQLITE.OK),
      library.tableFunction('iiii', () => SQLITE.NOTFOUND),
      library.tableFunction('ii', () => sectorBytes),
      library.tableFunction('ii', () => 0),
    ]);
  }

  /** Initializes the sqlite3_file struct at address `at`, by default as a new temporary file. */
  open(at: Pointer, file: ByteFile = new BufferedFile(this.#create)): number {
    this.#files.open(at, this.#methods, file);
    return SQLITE.OK;
  }

  /** Like `open`, for a file that counts against the allowance of the running statement's connection. */
  openCounted(at: Pointer): number {
    const { allowance } = this.#library;
    return this.open(at, allowance && new CountedFile(this.#create, allowance));
  }

  /** Closes the files of an instance that can no longer do so itself. */
  closeAll(): void {
    for (const file of this.#files.closeAll()) file.close();
  }

  /** Wraps a file method. A full or failing disk fails only the statement, because these files hold nothing durable. */
  #function(
    signature: string,
    run: (file: ByteFile, a: number, b: number, c: number) => number,
  ): number {
    return this.#library.guardedFunction(signature, (at, a, b, c) => {
      try {
        return run(this.#files.get(at), a, b, c);
      } catch (error) {
        if (!(error instanceof DiskError || error instanceof TemporaryLimitError)) throw error;
        const failure = error instanceof DiskError ? temporaryFileError(error) : error;
        this.#library.temporaryFileError = failure;
        return must(failure.rawCode);
      }
    });
  }
}
