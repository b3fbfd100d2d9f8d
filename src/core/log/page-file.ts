import {
  assert,
  CHECKPOINT_NAME,
  type ChangedPages,
  type Disk,
  DiskError,
  type DiskFile,
  ignoreMissing,
  must,
  PAGE_SIZE_BYTES,
  PAGES_NAME,
  type PlacedDatabase,
  type StoredPages,
} from '../../common/base/index.ts';
import { crc32 } from '../../common/wire/index.ts';
import { type Checkpoint, writeCheckpoint } from './checkpoint-file.ts';
import { PlaceAllocator } from './place-allocator.ts';
import { isZero, publish } from './whole-file.ts';

/** Maximum number of bytes written before a sync. One large sync at the end would delay the writes of the log. */
const SYNC_BYTES = 8 * 1024 * 1024;
/** Number of pages that `move` reads and writes at a time. */
const MOVED_PAGES = 256;
/** Maximum number of pages that one checkpoint moves, so that it ends soon. The next one continues. */
const MOVED_PAGES_MAX = 65_536;

/**
 * The pages of a recent state, so that a start need not build it from snapshot and log. Nothing else depends on this
 * file: if it is missing, old or damaged, it is built again from log and snapshots.
 *
 * A checkpoint on disk says where its pages are. None of these places is overwritten before the next checkpoint has
 * replaced it.
 */
export class PageFile {
  readonly #disk: Disk;
  readonly #places = new PlaceAllocator();
  #stored: ReadonlyMap<string, PlacedDatabase> = new Map();
  /** Bytes that each checkpoint writes besides pages: their places and checksums. */
  tableBytes = 0;
  /**
   * Whether there is a checkpoint on disk that the next one can continue. False after a damaged page was found in it.
   */
  #hasCheckpoint: boolean;
  #index: number;
  /** The file, while a checkpoint is being written. */
  #file: DiskFile | undefined;
  #next = new Map<string, PlacedDatabase>();
  /** Places written for the next checkpoint. The one on disk does not name them. */
  #written: number[] = [];
  /** Places that the checkpoint on disk names and the next one does not. */
  #superseded: number[] = [];
  /** Old places of moved pages. The databases read them until they are told the new ones, after the checkpoint. */
  #moved: number[] = [];
  #unsyncedBytes = 0;
  /** Places that only older states than the new checkpoint still use. */
  #retained = new Int32Array();
  /** Retained places that no checkpoint names. */
  #unnamed: number[] = [];
  /** Whether the pages in use are in no checkpoint on disk. */
  isUnnamed = false;
  /** True if the disk has failed, so that it is unknown which checkpoint it has, or where the databases read. */
  #isDoubtful = false;

  /**
   * `isInUse`: the databases have their pages in this file. Otherwise the next checkpoint must write all pages again.
   */
  constructor(disk: Disk, checkpoint: Checkpoint | undefined, isInUse = true) {
    this.#disk = disk;
    this.#keep(new Map(checkpoint?.databases.map((stored) => [stored.name, stored])));
    this.#hasCheckpoint = checkpoint !== undefined && isInUse;
    this.#index = checkpoint?.state.index ?? 0;
    for (const { places } of this.#stored.values()) {
      for (const place of places) if (place !== 0) this.#places.take(place);
    }
  }

  /** False after the disk has failed. Then there are no checkpoints until the next start. */
  get isUsable(): boolean {
    return !this.#isDoubtful;
  }

  /**
   * Begins a checkpoint that continues the last one: `write` takes only what has changed. `retained`: places that older
   * states still use. Throws DiskError.
   */
  async begin(retained = new Int32Array()): Promise<void> {
    assert(this.#file === undefined && this.isUsable, 'another checkpoint is being written');
    this.#retained = retained;
    this.#places.rewind();
    const existing = await this.#disk.open(PAGES_NAME, 'write').catch(ignoreMissing);
    this.#file = existing ?? (await this.#disk.open(PAGES_NAME, 'create'));
    await this.#shorten(this.#file);
    // A checkpoint must never name a file that can get lost, and the last process may have been killed before its file
    // name was durable.
    await this.#disk.syncDirectory();
  }

  /** Index of the entry whose state a start begins with; 0 = there is no checkpoint for it. */
  get checkpointIndex(): number {
    return this.#hasCheckpoint && !this.isUnnamed ? this.#index : 0;
  }

  #keep(databases: ReadonlyMap<string, PlacedDatabase>): void {
    this.#stored = databases;
    this.tableBytes = 0;
    for (const { places } of databases.values()) this.tableBytes += 8 * places.length;
  }

  /** Least length of the file. */
  get sizeBytes(): number {
    return this.#places.count === 0 ? 0 : this.#places.end * PAGE_SIZE_BYTES;
  }

  get isBegun(): boolean {
    return this.#file !== undefined;
  }

  get #begun(): DiskFile {
    assert(this.#file !== undefined, 'no checkpoint was begun');
    return this.#file;
  }

  /** Writes pages and returns their places. Throws DiskError. */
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
    // Counts all of them, also those that never reach a failing disk.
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
   * Moves pages of the databases `names` to the beginning of the file if more than half of it is free. Otherwise one
   * page at its end would keep the file as large as it ever was. Call this after all changed pages were written.
   * Returns what `write` returns, for a few pages at a time. The caller may stop at any time. Throws DiskError.
   */
  async *move(names: readonly string[]): AsyncGenerator<StoredPages, void, undefined> {
    const from = this.#places.movedFrom;
    if (from === undefined) return;
    this.#places.rewind();
    const written = new Set(this.#written);
    let left = MOVED_PAGES_MAX;
    for (const name of names) {
      const { places = new Int32Array() } = this.#latest(name) ?? {};
      const numbers: number[] = [];
      for (const [i, place] of places.entries()) {
        if (place >= from && !written.has(place)) numbers.push(i + 1);
      }
      for (let at = 0; at < numbers.length && left > 0; at += MOVED_PAGES) {
        left -= MOVED_PAGES;
        yield await this.#move(name, numbers.slice(at, at + MOVED_PAGES));
      }
    }
  }

  async #move(name: string, wanted: readonly number[]): Promise<StoredPages> {
    const { places, checksums } = must(this.#latest(name), `of ${name} nothing is stored`);
    const images = new Uint8Array(wanted.length * PAGE_SIZE_BYTES);
    const numbers: number[] = [];
    for (const number of wanted) {
      const at = numbers.length * PAGE_SIZE_BYTES;
      const image = images.subarray(at, at + PAGE_SIZE_BYTES);
      await this.#begun.read(places[number - 1] * PAGE_SIZE_BYTES, image);
      // A damaged page stays where it is: the reader that needs it reports it.
      if (crc32(image) === checksums[number - 1]) numbers.push(number);
    }
    for (const number of numbers) this.#moved.push(places[number - 1]);
    const pages = places.length;
    return await this.write({ database: name, pages, isNew: false, numbers, images });
  }

  /** The places of a database in the next checkpoint if it has them already, otherwise in the last one. */
  #latest(name: string): PlacedDatabase | undefined {
    return this.#next.get(name) ?? this.#stored.get(name);
  }

  async #sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    await this.#begun.sync();
  }

  /**
   * Returns the places of a database in the next checkpoint. The size of the database may change while it is restored,
   * because the WAL part of a C node's snapshot changes it.
   */
  #database({ database: name, pages, isNew }: ChangedPages): PlacedDatabase {
    const begun = this.#next.get(name);
    if (begun?.places.length === pages) return begun;
    const before = this.#latest(name);
    const places = new Int32Array(pages);
    const checksums = new Uint32Array(pages);
    if (!isNew) {
      assert(before !== undefined, () => `of ${name} nothing is stored`);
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

  /** Makes this the checkpoint that the next start finds. It has the databases `names`. Throws DiskError (L11). */
  async finish(checkpoint: Omit<Checkpoint, 'databases'>, names: readonly string[]): Promise<void> {
    this.#complete(names);
    await this.#sync();
    await this.#checkStored();
    await writeCheckpoint(this.#disk, { ...checkpoint, databases: [...this.#next.values()] });
    this.#isDoubtful = true;
    await publish(this.#disk, CHECKPOINT_NAME);
    this.#hasCheckpoint = true;
    this.#index = checkpoint.state.index;
    this.isUnnamed = false;
    this.#keep(this.#next);
    const unnamed = [...this.#unnamed, ...this.#superseded];
    const isRetained = new Uint8Array(this.#places.end);
    for (const place of [...this.#retained, ...this.#moved]) isRetained[place] = 1;
    this.#unnamed = unnamed.filter((place) => isRetained[place] === 1);
    // If this fails, the databases are not told the new places of moved pages, so the old ones must never be reused.
    await this.#end(unnamed.filter((place) => isRetained[place] === 0));
    this.#isDoubtful = false;
  }

  /** Completes the next checkpoint with these databases. Pages that were not written are as before. */
  #complete(names: readonly string[]): void {
    const kept = new Set(names);
    for (const stored of this.#stored.values()) {
      if (!kept.has(stored.name)) for (const place of stored.places) this.#supersede(place);
      else if (!this.#next.has(stored.name)) this.#next.set(stored.name, stored);
    }
    assert(this.#next.size === kept.size, 'a checkpoint lacks a database');
  }

  /** A reader that finds a damaged page removes the checkpoint. The next one must not refer to that page again. */
  async #checkStored(): Promise<void> {
    const files = await this.#disk.list();
    if (!this.#hasCheckpoint || files.some(({ name }) => name === CHECKPOINT_NAME)) return;
    this.#isDoubtful = true;
    throw new DiskError('ENOENT', `a page of ${PAGES_NAME} was damaged: start the node again`);
  }

  /**
   * Call this if the pages written since `begin` are in use, although no checkpoint refers to them yet. The next one
   * continues from there. `names`: the databases that exist; by default those that were written.
   */
  async keep(names: readonly string[] = [...this.#next.keys()]): Promise<void> {
    if (this.#file === undefined) return;
    this.#complete(names);
    // The checkpoint on disk still names the earlier places, and a reader may still use them.
    this.#unnamed = [...this.#unnamed, ...this.#superseded];
    this.#keep(this.#next);
    this.isUnnamed = true;
    this.#isDoubtful = true;
    await this.#end([]);
    this.#isDoubtful = false;
  }

  /** Drops the checkpoint that is being written, if there is one. The last one stays. */
  async abort(): Promise<void> {
    const file = this.#file;
    try {
      for (const place of this.#written) this.#places.free(place);
      this.#written = [];
      // The log may need the room. But the file stays as it is while the checkpoint on disk may be the one that names
      // it.
      if (file !== undefined && this.isUsable) await this.#shorten(file);
    } finally {
      await this.#end([]);
    }
  }

  /** Gives free space at the end of the file back to the disk. */
  async #shorten(file: DiskFile): Promise<void> {
    await file.truncate(this.#places.end * PAGE_SIZE_BYTES);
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
