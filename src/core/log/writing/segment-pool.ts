import { assert, type Disk, DiskError, type DiskFile } from '../../../common/base/index.ts';
import { openSegmentName } from '../files/file-names.ts';
import type { RemoveOld } from '../files/old-files.ts';
import { diskFailure, isFull } from '../log-errors.ts';

/** Number of preallocated segments besides the one in use: the next one, and a spare for a full disk (S10). */
const PREPARED = 2;

/** The error that appends get while the preallocated segment files are deleted to free space for a snapshot. */
const HELD = new DiskError('ENOSPC', 'the space for new log segments is reserved for a snapshot');

export interface PreparedSegment {
  readonly name: string;
  readonly file: DiskFile;
  readonly sizeBytes: number;
}

export interface OpenSegment extends PreparedSegment {
  readonly first: number;
  /** Number of durable bytes in the segment, including its header; 0 = nothing was written yet. */
  usedBytes: number;
  last: number;
  /** Whether the segment file was already truncated to its used length, so that only the rename remains. */
  cut: boolean;
  /** Whether the file was renamed to its name as a closed segment. The rename may not be durable yet. */
  renamed: boolean;
}

/** Preallocates segment files in the background, so that no write waits for space or runs out of it halfway. */
export class SegmentPool {
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  readonly #removeOld: RemoveOld;
  readonly #ready: PreparedSegment[] = [];
  #counter = 0;
  /** The preallocation of a segment that is in progress, if any. The promise never rejects. */
  #preparing: Promise<void> | undefined;
  #failure: unknown;
  #closed = false;
  #held = false;

  constructor(disk: Disk, segmentBytes: number, removeOld: RemoveOld) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.#removeOld = removeOld;
  }

  get readyCount(): number {
    return this.#ready.length;
  }

  refill(): void {
    if (this.#closed || this.#held) return;
    if (this.#preparing !== undefined || this.#ready.length >= PREPARED) return;
    this.#preparing = this.#prepare().then(
      (segment) => {
        this.#preparing = undefined;
        this.#failure = undefined;
        this.#ready.push(segment);
        this.refill();
      },
      (error: unknown) => {
        this.#preparing = undefined;
        this.#failure = error;
      },
    );
  }

  /**
   * Returns a preallocated segment. On a full disk, throws DISK_FULL unless the entries are `critical` (not commands).
   * Those get the spare segment, so that a leader can end its term properly (S10).
   */
  async take(critical: boolean): Promise<PreparedSegment> {
    for (let attempt = 0; ; attempt++) {
      const failed = this.#held || this.#failure !== undefined;
      const free = !failed || this.#ready.length >= PREPARED || critical;
      const segment = free ? this.#ready.shift() : undefined;
      if (segment !== undefined) {
        this.refill();
        return segment;
      }
      // Retry a failed preparation once before giving up, since there may be space by now.
      const failure = this.#held ? HELD : this.#failure;
      if (attempt > 0 && failure !== undefined) {
        throw diskFailure(failure, 'preallocating a log segment');
      }
      this.refill();
      await this.#preparing;
      assert(attempt < 4, 'the preallocation of log segments makes no progress');
    }
  }

  /** Whether the disk has space for new commands. Finds out by trying to preallocate a segment, if one is missing. */
  async hasFreeSpace(): Promise<boolean> {
    this.refill();
    await this.#preparing;
    // A returned segment may have filled the pool. Nothing is prepared then, so an earlier failure would never clear.
    return (this.#failure === undefined || this.#ready.length >= PREPARED) && !this.#held;
  }

  giveBack(segment: PreparedSegment): void {
    this.#ready.unshift(segment);
  }

  /** Removes the prepared segments, to make space for an operation that frees more. Returns false if none exist. */
  async release(): Promise<boolean> {
    await this.#preparing;
    const segments = this.#ready.splice(0);
    for (const { file, name } of segments) {
      await file.close();
      // A prepared segment has no entries, so it does no harm if it stays until the next start.
      await this.#removeOld(name);
    }
    return segments.length > 0;
  }

  /** Deletes the preallocated segments and creates no new ones until `resume`, so that their space stays free. */
  async hold(): Promise<boolean> {
    // The pause needs its own flag: a preallocation in progress would clear `#failure` when it succeeds.
    this.#held = true;
    return await this.release();
  }

  resume(): void {
    this.#held = false;
    this.refill();
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.release();
  }

  /** Closes the handles of the preallocated segments, without writing to or deleting the files. */
  async abandon(): Promise<void> {
    this.#closed = true;
    await this.#preparing;
    for (const { file } of this.#ready.splice(0)) await file.close().catch(() => undefined);
  }

  async #prepare(): Promise<PreparedSegment> {
    const name = openSegmentName(++this.#counter);
    const file = await this.#disk.open(name, 'create');
    try {
      await file.allocate(this.#segmentBytes);
      await file.sync();
      await this.#disk.syncDirectory();
    } catch (error) {
      await file.close().catch(() => undefined);
      // On a full disk, delete the partly allocated segment file to give its space back.
      if (isFull(error)) await this.#disk.remove(name);
      throw error;
    }
    return { name, file, sizeBytes: this.#segmentBytes };
  }
}
