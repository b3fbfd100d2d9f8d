import { DecodeError, type Disk, type DiskFile, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import { decodeCommand, type FramesCommand, frameImage } from '../../common/wire/index.ts';
import type { LogRun } from '../log/index.ts';
import { sizeAfterUpdate } from '../pages/index.ts';
import { type PageLocation, TransactionParts } from './replay.ts';

// Names of working files. They cannot clash with a backup's database files, which end in `.sqlite`.

/** File for the pages of unfinished transactions, which may not fit in memory. */
const WAITING = 'unfinished-transaction';
/** Prefix of the numbered files for databases that the log creates. */
const CREATED = 'created-database-';

interface Replayed {
  readonly fileName: string;
  readonly file: DiskFile;
  pages: number;
}

/**
 * Applies committed entries in place to database files (fsm.md §4). Reapplying entries that the files already contain
 * is safe: entries hold whole pages, so the last of them restores the newer state.
 */
export class FileReplay {
  readonly #disk: Disk;
  readonly #isLeftOut: (name: string) => boolean;
  readonly #databases = new Map<string, Replayed>();
  /** Databases that were deleted before the backup could copy them. Their entries are skipped up to the deletion. */
  readonly #untilDeleted = new Set<string>();
  readonly #parts = new TransactionParts();
  #waiting: DiskFile | undefined;
  #waitingPages = 0;
  #made = 0;

  /** `isLeftOut` selects databases whose entries are skipped. */
  constructor(disk: Disk, isLeftOut: (name: string) => boolean) {
    this.#disk = disk;
    this.#isLeftOut = isLeftOut;
  }

  get files(): ReadonlyMap<string, string> {
    return new Map([...this.#databases].map(([name, { fileName }]) => [name, fileName]));
  }

  async add(name: string, fileName: string, pages: number): Promise<void> {
    const file = await this.#disk.open(fileName, 'write');
    this.#databases.set(name, { fileName, file, pages });
  }

  /** Skips a database's log entries up to its deletion. For a database that was deleted before it was backed up. */
  skipUntilDeleted(name: string): void {
    this.#untilDeleted.add(name);
  }

  /** Applies a run of committed log entries to the database files. Throws DecodeError, DiskError. */
  async apply({ entries }: Pick<LogRun, 'entries'>): Promise<void> {
    for (const { type, data } of entries) {
      if (type === 'barrier') {
        this.#parts.drop();
        this.#waitingPages = 0;
      }
      if (type !== 'command') continue;
      const command = decodeCommand(data);
      if (command.kind !== 'frames' || this.#isLeftOut(command.database)) continue;
      await this.#write(command);
    }
  }

  async close(): Promise<void> {
    for (const { file } of this.#databases.values()) await file.close();
    await this.#waiting?.close();
  }

  async #write(command: FramesCommand): Promise<void> {
    const { database: name, before, isLast, pageNumbers, images } = command;
    const isWhole = before === 0 && isLast;
    if (before === 0 && !isLast) this.#waitingPages = 0;
    const first = this.#waitingPages;
    if (!isWhole) {
      this.#waiting ??= await this.#disk.open(WAITING, 'create');
      await this.#waiting.write(first * PAGE_SIZE_BYTES, [images]);
      this.#waitingPages += pageNumbers.length;
    }
    const all = this.#parts.add(command, (i) => (isWhole ? frameImage(command, i) : first + i));
    if (all === undefined) return;
    const known = this.#databases.get(name);
    const size = sizeAfterUpdate(command, known?.pages ?? 0);
    if (size.deleted) {
      this.#databases.delete(name);
      this.#untilDeleted.delete(name);
      await known?.file.close();
      return;
    }
    if (this.#untilDeleted.has(name)) return;
    if (size.pages === 0)
      throw new DecodeError(
        `the log changes the database ${name}, which is neither in the backup nor created by the log`,
      );
    const database = known ?? (await this.#create(name));
    for (const { number, location } of all) {
      if (number > size.pages) continue;
      await database.file.write((number - 1) * PAGE_SIZE_BYTES, [await this.#read(location)]);
    }
    // Set the file's length explicitly, because the last pages of a database may be empty and never written.
    if (size.pages !== database.pages) await database.file.truncate(size.pages * PAGE_SIZE_BYTES);
    database.pages = size.pages;
  }

  async #create(name: string): Promise<Replayed> {
    const fileName = `${CREATED}${++this.#made}`;
    const database = { fileName, file: await this.#disk.open(fileName, 'create'), pages: 0 };
    this.#databases.set(name, database);
    return database;
  }

  /** Returns a page's bytes. `location` is either those bytes, or the page's position in the `WAITING` file. */
  async #read(location: PageLocation): Promise<Uint8Array> {
    if (typeof location !== 'number') return location;
    const bytes = new Uint8Array(PAGE_SIZE_BYTES);
    await this.#waiting?.read(location * PAGE_SIZE_BYTES, bytes);
    return bytes;
  }
}
