import { DecodeError, must, type OpenMode, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import {
  type CommandOutline,
  decodeCommand,
  type FramesCommand,
  frameImage,
  outlineOf,
} from '../../common/wire/index.ts';
import type { LogRun } from '../log/index.ts';
import { headerPages, sizeAfterUpdate } from '../pages/index.ts';
import { type PagedFile, WriteBackCache } from './write-back-cache.ts';

// Names of working files. They cannot clash with a backup's database files, which end in `.sqlite`.

/** File for the pages of unfinished transactions, which may not fit in memory. */
const WAITING = 'unfinished-transaction';
/** Prefix of the numbered files for databases that the log creates. */
const CREATED = 'created-database-';

/** The part of a `Disk` that a `LogApplier` needs. */
export interface ApplierDisk {
  open(name: string, mode: OpenMode): Promise<PagedFile>;
}

interface DatabaseFile {
  readonly fileName: string;
  readonly file: PagedFile;
  /** The last log entry that the file contained at first. */
  readonly index: number;
  pages: number;
}

/** Applies log entries in place to database files (fsm.md §4), for restores and for the offline tools. */
export class LogApplier {
  readonly #disk: ApplierDisk;
  readonly #isLeftOut: (name: string) => boolean;
  readonly #isKept: (name: string, pageNumber: number) => boolean;
  readonly #databases = new Map<string, DatabaseFile>();
  /** Databases that were deleted before the backup could copy them. Their entries are skipped up to the deletion. */
  readonly #untilDeleted = new Set<string>();
  readonly #cache = new WriteBackCache();
  /** The transaction whose last entry is still to come (fsm.md §2.3), with the numbers of its pages in `#waiting`. */
  #unfinished: { readonly database: string; readonly numbers: number[] } | undefined;
  #waiting: PagedFile | undefined;
  #made = 0;

  /**
   * `isLeftOut` selects databases whose entries are skipped. A caller that only verifies the log can limit the pages
   * that are written with `isKept`, which must select all pages of deltas.
   */
  constructor(
    disk: ApplierDisk,
    isLeftOut: (name: string) => boolean,
    isKept: (name: string, pageNumber: number) => boolean = () => true,
  ) {
    this.#disk = disk;
    this.#isLeftOut = isLeftOut;
    this.#isKept = isKept;
  }

  /** The file of each database: first those that were added, then the others in the order of their creation. */
  get files(): ReadonlyMap<string, string> {
    return new Map([...this.#databases].map(([name, { fileName }]) => [name, fileName]));
  }

  /** Adds a database whose file contains the transactions that ended up to entry `index`. Those are skipped. */
  async add(name: string, fileName: string, pages: number, index = 0): Promise<void> {
    const file = await this.#disk.open(fileName, 'write');
    this.#databases.set(name, { fileName, file, pages, index });
  }

  /** Skips a database's log entries up to its deletion. For a database that was deleted before it was backed up. */
  skipUntilDeleted(name: string): void {
    this.#untilDeleted.add(name);
  }

  /** Applies consecutive entries. Throws DiskError, and DecodeError for an entry that has then changed no database. */
  async apply({ first, entries }: Pick<LogRun, 'first' | 'entries'>): Promise<void> {
    for (const [i, { type, data }] of entries.entries()) {
      // A new leadership has begun, so the rest of an unfinished transaction will never come.
      if (type === 'barrier') this.#unfinished = undefined;
      const outline = type === 'command' ? outlineOf(data) : undefined;
      if (outline !== undefined && !this.#isLeftOut(outline.database))
        await this.#applyCommand(first + i, outline, data);
    }
  }

  /** Completes the files. Throws DiskError. */
  async flush(): Promise<void> {
    if (this.#waiting !== undefined && this.#unfinished === undefined)
      await this.#cache.shrink(this.#waiting, 0);
    await this.#cache.flush();
    // Set the lengths explicitly, because the last pages of a database may be empty and never written.
    for (const { file, pages } of this.#databases.values())
      await file.truncate(pages * PAGE_SIZE_BYTES);
  }

  async close(): Promise<void> {
    for (const { file } of this.#databases.values()) await file.close();
    await this.#waiting?.close();
  }

  async #applyCommand(index: number, outline: CommandOutline, data: Uint8Array): Promise<void> {
    const { database: name, isLast, header } = outline;
    const earlier = this.#continueTransaction(outline);
    const known = this.#databases.get(name);
    if (isLast && known !== undefined && index <= known.index) return;
    if (isLast && this.#untilDeleted.has(name)) {
      if (header !== undefined && headerPages(header) === 0) this.#untilDeleted.delete(name);
      return;
    }
    const old = new Map<number, Uint8Array>();
    if (outline.isDelta && known !== undefined) {
      for (const number of outline.pageNumbers)
        if (number <= known.pages) old.set(number, await this.#cache.read(known.file, number));
    }
    const command = decodeCommand(data, (_, number, target) => target.set(old.get(number) ?? []));
    if (command.kind !== 'frames') return;
    await (isLast ? this.#commit(command, earlier) : this.#hold(command, earlier));
  }

  /** Returns the numbers of the pages in the transaction's earlier entries. Throws DecodeError if one is missing. */
  #continueTransaction({ database, before, isLast }: CommandOutline): number[] {
    const own = this.#unfinished?.database === database ? this.#unfinished : undefined;
    const numbers = before === 0 ? [] : (own?.numbers ?? []);
    if (numbers.length !== before) {
      throw new DecodeError(
        `the entry continues a transaction after ${before} pages, but the earlier entries hold ${numbers.length} pages of that transaction`,
      );
    }
    if (!isLast) this.#unfinished = { database, numbers };
    else if (own !== undefined) this.#unfinished = undefined;
    return numbers;
  }

  async #hold(command: FramesCommand, numbers: number[]): Promise<void> {
    this.#waiting ??= await this.#disk.open(WAITING, 'create');
    for (const [i, number] of command.pageNumbers.entries()) {
      numbers.push(number);
      if (this.#isKept(command.database, number))
        await this.#cache.write(this.#waiting, numbers.length, frameImage(command, i));
    }
  }

  async #commit(command: FramesCommand, earlier: readonly number[]): Promise<void> {
    const name = command.database;
    const cache = this.#cache;
    const known = this.#databases.get(name);
    const { pages, deleted } = sizeAfterUpdate(command, known?.pages ?? 0);
    if (deleted) {
      if (known !== undefined) await cache.shrink(known.file, 0);
      this.#databases.delete(name);
      await known?.file.close();
      return;
    }
    if (pages === 0)
      throw new DecodeError(`the log changes the database ${name}, which does not exist there`);
    const database = known ?? (await this.#create(name));
    if (pages < database.pages) await cache.shrink(database.file, pages);
    database.pages = pages;
    for (const [i, number] of [...earlier, ...command.pageNumbers].entries()) {
      if (number > pages || !this.#isKept(name, number)) continue;
      const image =
        i < earlier.length
          ? await cache.read(must(this.#waiting), i + 1)
          : frameImage(command, i - earlier.length);
      await cache.write(database.file, number, image);
    }
  }

  async #create(name: string): Promise<DatabaseFile> {
    const fileName = `${CREATED}${++this.#made}`;
    const file = await this.#disk.open(fileName, 'create');
    const database = { fileName, file, pages: 0, index: 0 };
    this.#databases.set(name, database);
    return database;
  }
}
