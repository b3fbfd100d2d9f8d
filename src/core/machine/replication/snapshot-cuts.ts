import { assert, must } from '../../../common/base/index.ts';
import type { ChangedPages, StoredPages } from '../../../common/cluster/index.ts';
import { changedSince, type Pin } from '../../pages/index.ts';
import type { MachineDatabase } from '../writer/machine-database.ts';
import type { MachineParts } from '../writer/parts.ts';
import { PageBatch, postChanges } from './changed-pages.ts';

/** After a checkpoint, this many pages at a time are marked as stored, and freed if memory is short. */
const RECORDED_PAGES_PER_STEP = 4096;

interface Part {
  readonly database: MachineDatabase;
  readonly pin: Pin;
}

type Batches = Generator<readonly ChangedPages[], undefined, ArrayBuffer | undefined>;

interface Cut {
  readonly parts: readonly Part[];
  /** Yields the snapshot's pages, or only those that the page file lacks. Created by the first read. */
  batches?: Batches;
  /** True if a checkpoint is writing this snapshot to the page file. */
  isForFile?: boolean;
}

/**
 * Manages cuts: the committed versions of all databases at one applied index, kept readable for a snapshot (S6). Taking
 * a cut copies nothing and blocks nobody. Its pages are copied only as it is read.
 */
export class SnapshotCuts {
  readonly #state: MachineParts;
  readonly #cuts = new Map<number, Cut>();
  /** IDs of snapshot requests that wait until a multi-entry transaction, or a checkpoint's cleanup, is complete. */
  readonly #waiting = new Set<number>();
  #isRecordingCheckpoint = false;

  constructor(state: MachineParts) {
    this.#state = state;
  }

  /** The number of pins of the checkpoint that is being written. */
  get checkpointPins(): number {
    return [...this.#cuts.values()].find(({ isForFile }) => isForFile)?.parts.length ?? 0;
  }

  /**
   * Keeps the committed version of one database readable, or of all databases for a snapshot (fsm.md §5). A snapshot
   * waits while only some of the log entries of a large transaction are committed.
   */
  begin(id: number, name: string | undefined): void {
    if (name === undefined) this.#waiting.add(id);
    else {
      const database = this.#state.databases.get(name);
      this.#take(id, database === undefined ? [] : [database]);
    }
  }

  /** Takes the requested snapshots, but not of half a multi-entry transaction (M18), nor during a checkpoint's cleanup. */
  takeWaiting(): void {
    if (this.#waiting.size === 0) return;
    if (this.#state.unfinished !== undefined || this.#isRecordingCheckpoint) return;
    for (const id of this.#waiting) {
      this.#waiting.delete(id);
      this.#take(id, this.#state.databases.values(), this.#state.retainedPlaces());
    }
  }

  /** Holds the databases' committed versions for snapshot `id`, and posts their sizes. Skips empty databases. */
  #take(id: number, all: Iterable<MachineDatabase>, retainedPlaces = new Int32Array()): void {
    assert(!this.#cuts.has(id), () => `cut ${id} exists already`);
    const parts: Part[] = [];
    for (const database of all) {
      const { store } = database;
      if (store.published.pages > 0) parts.push({ database, pin: store.pinPublished() });
    }
    this.#cuts.set(id, { parts });
    const databases = parts.map(({ database: { name }, pin }) => {
      return { name, pages: pin.version.pages };
    });
    const index = this.#state.applied;
    this.#state.port.post({ kind: 'cut', id, index, databases, retainedPlaces });
  }

  /** Posts a snapshot's next pages; with `isForFile`, only pages that the page file lacks. Ignores unknown ids. */
  read(id: number, isForFile: boolean, memory: ArrayBuffer | undefined): void {
    const cut = this.#cuts.get(id);
    if (cut === undefined) return;
    if (cut.parts.some(({ pin }) => !pin.usable)) {
      this.release(id);
      this.#state.port.post({ kind: 'cut-changes', id, changes: [], error: TOO_OLD });
      return;
    }
    if (cut.batches === undefined) {
      if (isForFile) this.#beginCheckpoint(cut);
      cut.isForFile = isForFile;
      cut.batches = batchesOf(cut.parts, isForFile);
    }
    postChanges(this.#state, id, cut.batches.next(memory).value ?? []);
  }

  #beginCheckpoint({ parts }: Cut): void {
    this.#state.arena.beginCheckpoint();
    for (const { database, pin } of parts)
      database.store.usage.checkpointGeneration = pin.version.generation;
  }

  /** Unpins a snapshot. `stored` is set after a checkpoint, and says where in the page file its pages were written. */
  release(id: number, stored?: readonly StoredPages[]): void {
    if (this.#waiting.delete(id)) this.#take(id, []);
    const cut = this.#cuts.get(id);
    if (cut === undefined) return;
    this.#cuts.delete(id);
    if (stored === undefined) {
      this.#end(cut);
      return;
    }
    for (const { database, pin } of cut.parts) database.storedGeneration = pin.version.generation;
    this.#isRecordingCheckpoint = true;
    const parts = new Map(cut.parts.map((part) => [part.database.name, part]));
    this.#recordCheckpoint(cut, parts, stored.values());
  }

  /**
   * After a checkpoint, tells each database where its pages were written in the page file. If memory is short, also
   * frees the memory of these pages for newer ones. Works in steps, so that other work can run in between.
   */
  #recordCheckpoint(
    cut: Cut,
    parts: ReadonlyMap<string, Part>,
    stored: Iterator<StoredPages>,
  ): void {
    const { arena } = this.#state;
    for (let count = 0; count < RECORDED_PAGES_PER_STEP;) {
      const { value: pages } = stored.next();
      if (pages === undefined) {
        this.#isRecordingCheckpoint = false;
        this.#end(cut);
        this.takeWaiting();
        return;
      }
      const { database, pin } = must(
        parts.get(pages.database),
        'the stored pages belong to no database of the snapshot',
      );
      count += pages.numbers.length;
      // Skip a database that was deleted while the checkpoint was being written.
      if (database.store.closed) continue;
      // Free the pages only if the snapshot's version is still readable: it may have been dropped to save memory (S5).
      database.store.recordCheckpoint(
        pages,
        pin.usable && arena.isLowOnMemory ? pin.version : undefined,
      );
    }
    this.#state.after(0, () => this.#recordCheckpoint(cut, parts, stored));
  }

  /** Unpins a snapshot's databases. After a checkpoint, also releases the writers that had to wait for it. */
  #end({ parts, isForFile }: Cut): void {
    for (const { database, pin } of parts) database.store.release(pin);
    if (isForFile) this.#state.arena.endCheckpoint();
  }
}

const TOO_OLD =
  'the snapshot being read was discarded to free memory, because too much data has changed since it was taken';

/** Yields the pages in batches. The caller passes each batch's buffer back, to be reused for the next batch. */
function* batchesOf(parts: readonly Part[], isForFile: boolean): Batches {
  let batch = new PageBatch();
  for (const { database, pin } of parts) {
    const { store, name, storedGeneration } = database;
    const { version } = pin;
    const since = storedGeneration ?? -1;
    const lacking = isForFile ? changedSince(store.memory, version, since) : undefined;
    const count = lacking?.length ?? version.pages;
    for (let at = 0; at < count;) {
      if (batch.left === 0) batch = new PageBatch(yield batch.changes);
      const end = Math.min(count, at + batch.left);
      const numbers =
        lacking?.slice(at, end) ?? Array.from({ length: end - at }, (_, i) => at + i + 1);
      const isNew = at === 0 && storedGeneration === undefined;
      batch.add({ database: name, pages: version.pages, isNew, numbers }, (...page) =>
        store.copyPage(version, ...page),
      );
      at += numbers.length;
    }
  }
  if (batch.changes.length > 0) yield batch.changes;
  return undefined;
}
