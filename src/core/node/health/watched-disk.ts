import {
  type Clock,
  type Disk,
  type DiskFile,
  DiskLayer,
  type FileInfo,
  type OpenMode,
  totalLength,
} from '../../../common/base/index.ts';

/** An operation counts as waiting only after the time that its bytes take at this rate, that of a poor SD card. */
const BYTES_PER_MS = 4_000;

/** Operations that run one after another: those of one file, or a single one on the directory. */
interface Queue {
  /** Size of each unfinished operation in bytes, oldest first. */
  readonly sizes: number[];
  /** When the oldest of them began to run. */
  since: number;
}

/** A disk that knows how long its operations have been waiting, since a disk that hangs reports no error. */
export class WatchedDisk extends DiskLayer {
  /** When an operation last began that has to reach the device, and that no cache can answer. */
  syncedAt: number;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #busy = new Set<Queue>();

  constructor(disk: Disk, clock: Pick<Clock, 'now'>) {
    super(disk);
    this.#clock = clock;
    this.syncedAt = clock.now();
  }

  /** Returns for how long the oldest unfinished operation has been waiting; 0 = there is none. */
  waitMs(): number {
    const now = this.#clock.now();
    let longest = 0;
    for (const { sizes, since } of this.#busy) {
      longest = Math.max(longest, now - since - sizes[0] / BYTES_PER_MS);
    }
    return longest;
  }

  override list(): Promise<FileInfo[]> {
    return this.#watch(this.disk.list());
  }

  override rename(from: string, to: string, waitMs?: number): Promise<void> {
    return this.#watch(this.disk.rename(from, to, waitMs));
  }

  override remove(name: string, waitMs?: number): Promise<void> {
    return this.#watch(this.disk.remove(name, waitMs));
  }

  override syncDirectory(): Promise<void> {
    this.syncedAt = this.#clock.now();
    return this.#watch(this.disk.syncDirectory());
  }

  override probe(name: string): Promise<void> {
    this.syncedAt = this.#clock.now();
    return this.#watch(super.probe(name));
  }

  override async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.#watch(this.disk.open(name, mode));
    const queue = emptyQueue();
    let unsyncedBytes = 0;
    const cached = (operation: Promise<void>, bytes: number): Promise<void> => {
      unsyncedBytes += bytes;
      return this.#watch(operation, queue, bytes);
    };
    const durable = (operation: Promise<void>, bytes: number): Promise<void> => {
      const allBytes = unsyncedBytes + bytes;
      unsyncedBytes = 0;
      this.syncedAt = this.#clock.now();
      return this.#watch(operation, queue, allBytes);
    };
    return {
      read: (offset, target) => this.#watch(file.read(offset, target), queue, target.length),
      write: (offset, chunks) => cached(file.write(offset, chunks), totalLength(chunks)),
      allocate: (sizeBytes) => cached(file.allocate(sizeBytes), sizeBytes),
      writeDurable: (offset, chunks) =>
        durable(file.writeDurable(offset, chunks), totalLength(chunks)),
      sync: () => durable(file.sync(), 0),
      truncate: (sizeBytes) => this.#watch(file.truncate(sizeBytes), queue),
      close: () => this.#watch(file.close(), queue),
    };
  }

  #watch<T>(operation: Promise<T>, queue: Queue = emptyQueue(), bytes = 0): Promise<T> {
    if (queue.sizes.push(bytes) === 1) {
      queue.since = this.#clock.now();
      this.#busy.add(queue);
    }
    const finished = (): void => {
      queue.sizes.shift();
      if (queue.sizes.length === 0) this.#busy.delete(queue);
      else queue.since = this.#clock.now();
    };
    operation.then(finished, finished);
    return operation;
  }
}

function emptyQueue(): Queue {
  return { sizes: [], since: 0 };
}
