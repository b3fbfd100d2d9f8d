import {
  assert,
  type Disk,
  DiskError,
  type DiskFile,
  ignoreMissing,
  isHeldFile,
  must,
  PAGE_SIZE_BYTES,
} from '../../../common/base/index.ts';
import {
  CHECKPOINT_NAME,
  type ChangedPages,
  PAGES_NAME,
  type PlacedDatabase,
  type StoredPages,
} from '../../../common/cluster/index.ts';
import { crc32 } from '../../../common/wire/index.ts';
import { isZero, publish, removeDurably } from '../files/whole-file.ts';
import { isFull } from '../log-errors.ts';
import { type Checkpoint, writeCheckpoint } from './checkpoint-file.ts';
import { PlaceAllocator } from './place-allocator.ts';

/** Maximum number of bytes written before a sync. One large sync at the end would delay the writes of the log. */
const SYNC_BYTES = 8 * 1024 * 1024;
/** Number of pages that are read and written at a time when the page file is compacted. */
const MOVED_PAGES = 256;
/** Maximum number of pages that one checkpoint moves to compact the file. This keeps each checkpoint short. */
const MOVED_PAGES_MAX = 65_536;
/** Number of free positions that are erased with one sync. Checkpoints have to wait meanwhile. */
const ERASED_PLACES = 2_048;
/** How long a checkpoint waits for a process that holds its file. Short, since writers may wait for its memory. */
const HELD_WAIT_MS = 1_000;

/**
 * Stores the pages of a recent state, so that startup need not rebuild them from snapshot and log. The file is only a
 * cache: if it is missing, outdated or damaged, it is rebuilt.
 *
 * The checkpoint file records each page's place (its position in this file). A place that the checkpoint refers to is
 * not overwritten until the next checkpoint has replaced that one.
 */
export class PageFile {
  readonly #disk: Disk;
  readonly #places = new PlaceAllocator();
  #stored: ReadonlyMap<string, PlacedDatabase> = new Map();
  /** Size of the table of page positions and checksums, which each checkpoint writes in full. */
  tableBytes = 0;
  /** Whether the disk has a checkpoint that the next one can build on. False if a damaged page was found in it. */
  #hasCheckpoint: boolean;
  #index: number;
  /** Handle of the page file. It is open only while a checkpoint is being written. */
  #file: DiskFile | undefined;
  #next = new Map<string, PlacedDatabase>();
  /** File positions written for the next checkpoint. The current checkpoint does not refer to them. */
  #written: number[] = [];
  /** File positions that the current checkpoint refers to and the next one does not. */
  #superseded: number[] = [];
  /** Old file positions of pages that compaction has moved. The databases read from them until the checkpoint ends. */
  #moved: number[] = [];
  #unsyncedBytes = 0;
  /** Length of the file, whose free end is cut off only when the next checkpoint begins. */
  fileBytes: number;
  /** File positions that must not be reused yet, because older versions of a database still have pages there. */
  #retained = new Int32Array();
  /** File positions of outdated pages that could not be freed yet. The next checkpoint frees those no longer in use. */
  #outdated: number[] = [];
  /** Whether the databases use pages in this file that no checkpoint on disk refers to yet. */
  hasUnpublishedPages = false;
  /** False after a disk failure that left the state of the files unknown. No checkpoint is written until a restart. */
  isUsable = true;

  /**
   * `isInUse` is false if startup did not load the databases from this file. The next checkpoint then writes all pages.
   */
  constructor(disk: Disk, checkpoint: Checkpoint | undefined, isInUse = true) {
    this.#disk = disk;
    this.#keep(new Map(checkpoint?.databases.map((stored) => [stored.name, stored])));
    this.#hasCheckpoint = checkpoint !== undefined && isInUse;
    this.#index = checkpoint?.state.index ?? 0;
    for (const { places } of this.#stored.values()) {
      for (const place of places) if (place !== 0) this.#places.take(place);
    }
    this.fileBytes = this.sizeBytes;
  }

  /**
   * Begins an incremental checkpoint, to which only changed pages are written. `retained` lists the file positions that
   * older database versions still use, and that must not be reused. With more than `freeBytesMax` unused, the file
   * is compacted. Throws DiskError.
   */
  async begin(retained = new Int32Array(), freeBytesMax = Number.POSITIVE_INFINITY): Promise<void> {
    assert(this.#file === undefined && this.isUsable, 'another checkpoint is being written');
    this.#retained = retained;
    this.#places.freeMax = freeBytesMax / PAGE_SIZE_BYTES;
    this.#places.rewind();
    const existing = await this.#disk.open(PAGES_NAME, 'write').catch(ignoreMissing);
    this.#file = existing ?? (await this.#disk.open(PAGES_NAME, 'create'));
    await this.#shorten(this.#file);
    // Make the page file's name durable before a checkpoint refers to it. Even an existing file needs this, because the
    // last process may have been killed before it synced the directory.
    await this.#disk.syncDirectory();
  }

  /** Log index of the checkpoint from which the next startup would begin; 0 = there is no usable checkpoint. */
  get checkpointIndex(): number {
    return this.#hasCheckpoint && !this.hasUnpublishedPages ? this.#index : 0;
  }

  #keep(databases: ReadonlyMap<string, PlacedDatabase>): void {
    this.#stored = databases;
    this.tableBytes = 0;
    for (const { places } of databases.values()) this.tableBytes += 8 * places.length;
  }

  /** Minimum length that the file must have to contain all pages in use. */
  get sizeBytes(): number {
    return this.#places.count === 0 ? 0 : this.#places.end * PAGE_SIZE_BYTES;
  }

  get usedBytes(): number {
    return this.#places.count * PAGE_SIZE_BYTES;
  }

  get isBegun(): boolean {
    return this.#file !== undefined;
  }

  get #begun(): DiskFile {
    assert(this.#file !== undefined, 'no checkpoint is being written');
    return this.#file;
  }

  /** Writes pages and returns their positions in the file. Throws DiskError. */
  async write(changed: ChangedPages): Promise<StoredPages> {
    const { places, checksums } = this.#database(changed);
    const { numbers, images } = changed;
    const image = (i: number): Uint8Array =>
      images.subarray(i * PAGE_SIZE_BYTES, (i + 1) * PAGE_SIZE_BYTES);
    const filled = numbers.map((_, i) => i).filter((i) => !isZero(image(i)));
    for (const number of numbers) {
      this.#supersede(places[number - 1]);
      places[number - 1] = 0;
    }
    const runs = this.#places.takeRuns(filled.length);
    // Record the allocated file positions before writing to them, so that `abort` frees them even if a write fails.
    for (const { first, length } of runs) {
      for (let place = first; place < first + length; place++) this.#written.push(place);
    }
    let done = 0;
    for (const { first, length } of runs) {
      const run = filled.slice(done, done + length);
      done += length;
      for (const [i, from] of run.entries()) {
        places[numbers[from] - 1] = first + i;
        checksums[numbers[from] - 1] = crc32(image(from));
      }
      await this.#begun.write(first * PAGE_SIZE_BYTES, run.map(image));
    }
    this.fileBytes = Math.max(this.fileBytes, this.sizeBytes);
    this.#unsyncedBytes += filled.length * PAGE_SIZE_BYTES;
    if (this.#unsyncedBytes >= SYNC_BYTES) await this.#sync();
    return {
      database: changed.database,
      numbers,
      places: Int32Array.from(numbers, (number) => places[number - 1]),
      checksums: Uint32Array.from(numbers, (number) => checksums[number - 1]),
    };
  }

  /**
   * Compacts the page file if too much of it is free, by moving pages of the databases `names` towards its
   * beginning, so that it can be truncated. Call this after all changed pages are written. Yields the new positions, a
   * few pages at a time. The caller may stop at any time. Throws DiskError.
   */
  async *move(names: readonly string[]): AsyncGenerator<StoredPages, void, undefined> {
    const from = this.#places.movedFrom;
    if (from === undefined) return;
    this.#places.rewind();
    // One byte per file position, because a `Set` would take 40 times as much memory.
    const isWritten = new Uint8Array(this.#places.end);
    for (const place of this.#written) isWritten[place] = 1;
    let left = MOVED_PAGES_MAX;
    for (const name of names) {
      const { places = new Int32Array() } = this.#latest(name) ?? {};
      const numbers: number[] = [];
      for (const [i, place] of places.entries()) {
        if (place >= from && isWritten[place] !== 1) numbers.push(i + 1);
      }
      for (let at = 0; at < numbers.length && left > 0; at += MOVED_PAGES) {
        left -= MOVED_PAGES;
        yield await this.#move(name, numbers.slice(at, at + MOVED_PAGES));
      }
    }
  }

  async #move(name: string, wanted: readonly number[]): Promise<StoredPages> {
    const { places, checksums } = must(
      this.#latest(name),
      `the page file has no pages of the database ${name}`,
    );
    const images = new Uint8Array(wanted.length * PAGE_SIZE_BYTES);
    const numbers: number[] = [];
    for (const number of wanted) {
      const at = numbers.length * PAGE_SIZE_BYTES;
      const image = images.subarray(at, at + PAGE_SIZE_BYTES);
      await this.#begun.read(places[number - 1] * PAGE_SIZE_BYTES, image);
      // Do not move a page with a wrong checksum. The damage is reported when a query reads that page.
      if (crc32(image) === checksums[number - 1]) numbers.push(number);
    }
    for (const number of numbers) this.#moved.push(places[number - 1]);
    const pages = places.length;
    return await this.write({ database: name, pages, isNew: false, numbers, images });
  }

  /** Returns a database's newest page positions: from the checkpoint being written, or else from the last one. */
  #latest(name: string): PlacedDatabase | undefined {
    return this.#next.get(name) ?? this.#stored.get(name);
  }

  async #sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    await this.#begun.sync();
  }

  /**
   * Returns a database's page table in the next checkpoint, creating or resizing it as needed. The size can change
   * during a restore, because the WAL part of a C node's snapshot changes it.
   */
  #database({ database: name, pages, isNew }: ChangedPages): PlacedDatabase {
    const begun = this.#next.get(name);
    if (begun?.places.length === pages) return begun;
    const before = this.#latest(name);
    const places = new Int32Array(pages);
    const checksums = new Uint32Array(pages);
    if (!isNew) {
      assert(before !== undefined, () => `the page file has no pages of the database ${name}`);
      places.set(before.places.subarray(0, pages));
      checksums.set(before.checksums.subarray(0, pages));
    }
    for (const place of before?.places.subarray(isNew ? 0 : pages) ?? []) this.#supersede(place);
    const next = { name, places, checksums };
    this.#next.set(name, next);
    return next;
  }

  #supersede(place: number): void {
    if (place !== 0) this.#superseded.push(place);
  }

  /**
   * Publishes the checkpoint, with the databases `names`, for the next startup. The pages of the last one are not
   * overwritten before that (L11). Throws DiskError.
   *
   * Windows refuses to replace the last checkpoint while a process reads it. The call then ends like `keep`, and
   * returns the refusal.
   */
  async finish(
    checkpoint: Omit<Checkpoint, 'databases'>,
    names: readonly string[],
  ): Promise<DiskError | undefined> {
    this.#complete(names);
    await this.#sync();
    await this.#checkStored();
    await writeCheckpoint(this.#disk, { ...checkpoint, databases: [...this.#next.values()] });
    this.isUsable = false;
    try {
      await publish(this.#disk, CHECKPOINT_NAME, HELD_WAIT_MS);
    } catch (error) {
      if (!(error instanceof DiskError && isHeldFile(error))) throw error;
      await this.#keepUnpublished();
      return error;
    }
    this.#hasCheckpoint = true;
    this.#index = checkpoint.state.index;
    this.hasUnpublishedPages = false;
    this.#keep(this.#next);
    const outdated = [...this.#outdated, ...this.#superseded];
    const isRetained = new Uint8Array(this.#places.end);
    for (const place of [...this.#retained, ...this.#moved]) isRetained[place] = 1;
    this.#outdated = outdated.filter((place) => isRetained[place] === 1);
    // If closing the file fails, it must stay marked unusable: databases still read moved pages at their old positions.
    await this.#end(outdated.filter((place) => isRetained[place] === 0));
    this.isUsable = true;
    return undefined;
  }

  /** Carries unchanged databases over into the next checkpoint, and drops those that are not in `names`. */
  #complete(names: readonly string[]): void {
    const kept = new Set(names);
    for (const stored of this.#stored.values()) {
      if (!kept.has(stored.name)) for (const place of stored.places) this.#supersede(place);
      else if (!this.#next.has(stored.name)) this.#next.set(stored.name, stored);
    }
    assert(this.#next.size === kept.size, 'a database is missing from the checkpoint');
  }

  /** Throws if the checkpoint file was deleted because of a damaged page, which the next checkpoint would inherit. */
  async #checkStored(): Promise<void> {
    const files = await this.#disk.list();
    if (!this.#hasCheckpoint || files.some(({ name }) => name === CHECKPOINT_NAME)) return;
    this.isUsable = false;
    throw new DiskError(
      'ENOENT',
      `a page in ${PAGES_NAME} was damaged; restart the node to rebuild that file`,
    );
  }

  /**
   * Closes the page file without publishing a checkpoint, but keeps the pages written since `begin`, because the
   * databases already use them. `names` lists all databases; by default, those that were written.
   */
  async keep(names: readonly string[] = [...this.#next.keys()]): Promise<void> {
    if (this.#file === undefined) return;
    this.#complete(names);
    await this.#keepUnpublished();
  }

  async #keepUnpublished(): Promise<void> {
    // Do not free the positions of outdated pages yet: the checkpoint on disk refers to them, and readers may use them.
    this.#outdated = [...this.#outdated, ...this.#superseded];
    this.#keep(this.#next);
    this.hasUnpublishedPages = true;
    this.isUsable = false;
    await this.#end([]);
    this.isUsable = true;
  }

  /** File positions of outdated pages that cannot be freed yet. */
  get outdatedPlaces(): readonly number[] {
    return this.#outdated;
  }

  /**
   * Removes the checkpoint on disk, and frees the outdated pages that only it has kept. Call this right after a
   * checkpoint that moved no pages and was not published. Until the next one, a start reads the snapshot instead.
   */
  async dropCheckpoint(): Promise<void> {
    assert(
      this.#file === undefined && this.hasUnpublishedPages,
      'cannot drop the checkpoint while it is current or being written',
    );
    this.#hasCheckpoint = false;
    await removeDurably(this.#disk, [CHECKPOINT_NAME]);
    const retained = new Set(this.#retained);
    for (const place of this.#outdated) if (!retained.has(place)) this.#places.free(place);
    this.#outdated = this.#outdated.filter((place) => retained.has(place));
  }

  /**
   * Overwrites some free positions from `from` on with zeroes, and cuts off the free end of the file, so that deleted
   * data is durably gone (L15). Returns where to continue, or undefined at the end. No checkpoint may run meanwhile.
   * Throws DiskError.
   */
  async erase(from: number): Promise<number | undefined> {
    assert(
      this.#file === undefined && this.isUsable,
      'cannot erase free pages while a checkpoint is being written',
    );
    const file = await this.#disk.open(PAGES_NAME, 'write').catch(ignoreMissing);
    if (file === undefined) return undefined;
    try {
      await this.#shorten(file);
      let run = this.#places.freeRun(from, MOVED_PAGES);
      for (let erased = 0; run !== undefined && erased < ERASED_PLACES;) {
        await file.write(run.first * PAGE_SIZE_BYTES, [
          new Uint8Array(run.length * PAGE_SIZE_BYTES),
        ]);
        erased += run.length;
        run = this.#places.freeRun(run.first + run.length, MOVED_PAGES);
      }
      await file.sync();
      return run?.first;
    } catch (error) {
      // A failed sync may have dropped pages that an unpublished checkpoint wrote, so none may be published any more.
      if (!isFull(error)) this.isUsable = false;
      throw error;
    } finally {
      await file.close();
    }
  }

  /** Drops the checkpoint that is being written, if there is one. The last one stays. */
  async abort(): Promise<void> {
    const file = this.#file;
    try {
      for (const place of this.#written) this.#places.free(place);
      this.#written = [];
      // Shrink the file, since the log may need the space. Skip this after a disk failure, when the new checkpoint may
      // already be on disk and refer to the written pages.
      if (file !== undefined && this.isUsable) await this.#shorten(file);
    } finally {
      await this.#end([]);
    }
  }

  /** Gives free space at the end of the file back to the disk. */
  async #shorten(file: DiskFile): Promise<void> {
    await file.truncate(this.#places.end * PAGE_SIZE_BYTES);
    this.fileBytes = this.sizeBytes;
  }

  async #end(unused: readonly number[]): Promise<void> {
    for (const place of unused) this.#places.free(place);
    this.#written = [];
    this.#superseded = [];
    this.#moved = [];
    this.#next = new Map();
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}
