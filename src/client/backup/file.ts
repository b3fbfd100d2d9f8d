import { DiskError, isDiskFull, PAGE_SIZE_BYTES, QuorateError } from '../../common/base/index.ts';
import type { FileLocation, NewFile } from '../client-context.ts';

const RUN_PAGES = 64;
/** Number of pages that a write buffer holds at first. Many databases are no larger. */
const FIRST_PAGES = 4;
/** Back-pressure threshold: the download pauses while this many bytes wait to be written to disk. */
const HIGH_BYTES = 4 * 1024 * 1024;
/** Offsets of the two bytes in SQLite's file header that select WAL mode (value 2) or a rollback journal (value 1). */
const FORMAT_BYTES = [18, 19] as const;

/** Consecutive pages that are written together. */
interface PageRun {
  readonly first: number;
  images: Uint8Array;
  count: number;
}

/**
 * Writes a database into a file, page by page. The file gets its name only when it is complete and durable. Its header
 * selects a rollback journal, so the backup is a single file that can be read even in a read-only directory.
 */
export class BackupFile {
  readonly #location: FileLocation;
  #name: string;
  readonly #file: NewFile;
  #run: PageRun | undefined;
  #waitingBytes = 0;
  /** Number of pages written so far. A page that arrives twice is counted twice. */
  writtenPages = 0;
  #last: Promise<void> = Promise.resolve();
  #failure: QuorateError | undefined;

  private constructor(location: FileLocation, temporary: string, file: NewFile) {
    this.#location = location;
    this.#name = temporary;
    this.#file = file;
  }

  /** Creates the file under a temporary name, made unique by `suffix`. Throws FILE_EXISTS, DISK_FULL, FILE_FAILED. */
  static async create(location: FileLocation, suffix: string): Promise<BackupFile> {
    const { disk, name } = location;
    try {
      await refuseExisting(location);
      const temporary = `${name}.${suffix}.partial`;
      return new BackupFile(location, temporary, await disk.open(temporary, 'create'));
    } catch (error) {
      throw fileError(error, location);
    }
  }

  /** A promise that resolves when the queued pages are written; undefined if too few are queued to need a pause. */
  get backlog(): Promise<void> | undefined {
    return this.#waitingBytes < HIGH_BYTES ? undefined : this.#last;
  }

  /** Queues a page for writing. The caller may reuse `image`. Throws the error of an earlier write that failed. */
  add(pageNumber: number, image: Uint8Array): void {
    if (this.#failure !== undefined) throw this.#failure;
    let run = this.#run;
    if (run === undefined || run.count === RUN_PAGES || pageNumber !== run.first + run.count) {
      this.#flush();
      const images = new Uint8Array(FIRST_PAGES * PAGE_SIZE_BYTES);
      run = { first: pageNumber, images, count: 0 };
      this.#run = run;
    }
    const at = run.count * PAGE_SIZE_BYTES;
    if (at === run.images.length) {
      const larger = new Uint8Array(RUN_PAGES * PAGE_SIZE_BYTES);
      larger.set(run.images);
      run.images = larger;
    }
    run.images.set(image, at);
    if (pageNumber === 1) for (const offset of FORMAT_BYTES) run.images[at + offset] = 1;
    run.count++;
  }

  #flush(): void {
    const run = this.#run;
    this.#run = undefined;
    if (run === undefined || this.#failure !== undefined) return;
    const bytes = run.images.subarray(0, run.count * PAGE_SIZE_BYTES);
    this.#waitingBytes += bytes.length;
    this.#last = this.#file.write((run.first - 1) * PAGE_SIZE_BYTES, [bytes]).then(
      () => {
        this.#waitingBytes -= bytes.length;
        this.writtenPages += run.count;
      },
      (error: unknown) => {
        this.#failure ??= fileError(error, this.#location);
      },
    );
  }

  /** Syncs the file and gives it its final name, durably. Throws FILE_EXISTS, DISK_FULL, FILE_FAILED. */
  async finish(pages: number): Promise<void> {
    this.#flush();
    await this.#last;
    if (this.#failure !== undefined) throw this.#failure;
    const { disk, name } = this.#location;
    try {
      // Cut off surplus pages: the node sends a main file and then a WAL, which may have shrunk the database.
      await this.#file.truncate(pages * PAGE_SIZE_BYTES);
      await this.#file.sync();
      await this.#file.close();
      await refuseExisting(this.#location);
      if (!(await this.#location.publish(this.#name))) throw exists(this.#location, name);
      this.#name = name;
      await disk.syncDirectory();
    } catch (error) {
      throw fileError(error, this.#location);
    }
  }

  async discard(): Promise<void> {
    this.#run = undefined;
    await this.#file.close().catch(() => undefined);
    await this.#location.disk.remove(this.#name).catch(() => undefined);
  }
}

/** Throws FILE_EXISTS if the backup's file exists, or a leftover WAL or journal that SQLite would apply to it. */
async function refuseExisting(location: FileLocation): Promise<void> {
  const { name } = location;
  for (const taken of [name, `${name}-wal`, `${name}-journal`]) {
    if (await location.isTaken(taken)) throw exists(location, taken);
  }
}

function exists({ disk }: FileLocation, name: string): QuorateError {
  return new QuorateError(
    'FILE_EXISTS',
    `${name} already exists in ${disk.path}; choose another name for the backup`,
  );
}

function fileError(error: unknown, { disk, name }: FileLocation): QuorateError {
  if (error instanceof QuorateError) return error;
  if (!(error instanceof DiskError)) throw error;
  const isFull = isDiskFull(error);
  const why = isFull
    ? 'the disk is full; free some space, or write the backup to another disk'
    : error.message;
  return new QuorateError(
    isFull ? 'DISK_FULL' : 'FILE_FAILED',
    `${name} cannot be written in ${disk.path}: ${why}`,
    { cause: error },
  );
}
