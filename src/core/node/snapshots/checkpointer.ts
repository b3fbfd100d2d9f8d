import {
  type ChangedPages,
  type LogIndex,
  QuorateError,
  type StoredPages,
} from '../../../common/base/index.ts';
import { isFull } from '../../log/index.ts';
import type { Cut } from '../machine-calls.ts';
import { CutTask, pause, reportFailure } from './cut-task.ts';

/** A checkpoint that finds the disk full is retried after this many normal intervals, to leave space for the log. */
const FULL_FACTOR = 64;

const FAILED = 'could not write a checkpoint to the page file (quorate-pages)';
const REFUSED = 'the checkpoint file could not be replaced; the next checkpoint will try again';

/** Periodically writes changed pages to the page file in the background, so that a restart replays little log. */
export class Checkpointer extends CutTask {
  /** Value of `appliedBytes` when the last checkpoint began. The distance to the next one counts from there. */
  #last = 0;
  /** True while `exclusively` waits for the running checkpoint, so that no further one starts. */
  #isReserved = false;

  /** Makes a checkpoint due now. Call this after loading a snapshot, so that a restart can use the page file. */
  makeDue(): void {
    this.#last = Math.min(this.#last, this.appliedBytes - this.#dueBytes);
  }

  /** Log bytes between checkpoints. At least the size of the page tables, which each checkpoint has to write. */
  get #dueBytes(): number {
    return Math.max(this.thresholds.checkpointBytes, this.node.log.pages.tableBytes);
  }

  /** Call this when entries were applied or became durable. */
  check(): void {
    if (this.running !== undefined || this.isCancelled || this.#isReserved) return;
    if (this.appliedBytes - this.#last < this.#dueBytes) return;
    if (!this.node.log.pages.isUsable) return;
    this.#occupy(this.#run(false));
  }

  #occupy(work: Promise<unknown>): void {
    const end = (): void => {
      this.running = undefined;
      this.check();
    };
    this.running = work.then(end, end);
  }

  /**
   * Runs `work` on the page file between two checkpoints. Calls must not overlap. Throws CANCELLED while a snapshot is
   * installed or the node stops, and FILE_FAILED if the page file cannot be written any more.
   */
  async exclusively<T>(work: () => Promise<T>): Promise<T> {
    this.#isReserved = true;
    await this.running;
    this.#isReserved = false;
    if (this.isCancelled)
      throw new QuorateError(
        'CANCELLED',
        'the node is receiving a snapshot from the leader, or is stopping',
      );
    if (!this.node.log.pages.isUsable) {
      throw new QuorateError(
        'FILE_FAILED',
        'the page file (quorate-pages) cannot be written after an earlier disk error; restart the node',
      );
    }
    const result = work();
    this.#occupy(result);
    return await result;
  }

  /**
   * Brings the page file up to date, and frees all outdated pages that no reader needs. Returns false if the checkpoint
   * has failed. Throws like `exclusively`, and DiskError.
   */
  releaseOutdated(): Promise<boolean> {
    const { pages } = this.node.log;
    return this.exclusively(async () => {
      if (!(await this.#run(true))) return false;
      // An idle cluster may never get the entry that a new checkpoint needs, so do without one.
      if (pages.hasUnpublishedPages) await pages.dropCheckpoint();
      return true;
    });
  }

  /**
   * Makes a checkpoint, and returns whether its pages were stored. `isScrubbing` = the old log has just been removed.
   */
  async #run(isScrubbing: boolean): Promise<boolean> {
    const { calls, log } = this.node;
    this.#last = this.appliedBytes;
    let cut: Cut | undefined;
    let stored: readonly StoredPages[] | undefined;
    try {
      cut = await this.cut();
      stored = await this.#store(cut, isScrubbing);
    } catch (error) {
      if (isFull(error)) this.#last += FULL_FACTOR * this.thresholds.checkpointBytes;
      if (!this.isCancelled) reportFailure(this.node, FAILED, error);
    } finally {
      if (stored === undefined) await log.pages.abort().catch(() => undefined);
      if (cut !== undefined) calls.releaseCut(cut.id, stored);
    }
    return stored !== undefined;
  }

  async #store(
    { id, index, databases, retainedPlaces }: Cut,
    isScrubbing: boolean,
  ): Promise<StoredPages[] | undefined> {
    const { calls, log, raft, replica, cluster, options } = this.node;
    const { clock } = options;
    const names = databases.map(({ name }) => name);
    const { committed } = log;
    const state = raft.stateAt(index);
    // Check this before reading pages, because cancelling releases the database versions that would be read.
    if (this.isCancelled) return undefined;
    const stored: StoredPages[] = [];
    await log.pages.begin(retainedPlaces);
    let changes: readonly ChangedPages[] = [];
    for (;;) {
      const beganAt = clock.now();
      changes = await calls.nextPages('read-changes', id, changes);
      if (this.isCancelled) return undefined;
      if (changes.length === 0) break;
      for (const each of changes) stored.push(await log.pages.write(each));
      if (!replica.applyQueue.isMemoryFull) await pause(clock, clock.now() - beganAt);
    }
    let beganAt = clock.now();
    // Compaction would leave pages at outdated positions, which only the next checkpoint frees.
    for await (const moved of isScrubbing ? [] : log.pages.move(names)) {
      stored.push(moved);
      if (this.isCancelled) return undefined;
      // Stop relocating pages in the file: writers need the memory that finishing this checkpoint will free.
      if (replica.applyQueue.isMemoryFull) break;
      await pause(clock, clock.now() - beganAt);
      beganAt = clock.now();
    }
    await cluster.store();
    if (this.isCancelled) return undefined;
    const isRestartable =
      committed !== undefined && this.#isRestartable(committed.index, index, isScrubbing);
    if (isRestartable && state !== undefined) {
      // A refused checkpoint is tried again after the usual interval, since the other process may need a while.
      const refusal = await log.finishCheckpoint(state, committed, names);
      if (refusal !== undefined) reportFailure(this.node, REFUSED, refusal);
    } else {
      // A restart cannot use this checkpoint, but keep the written pages in the file so their memory can be freed. The
      // next checkpoint is due at the next applied entry.
      await log.pages.keep(names);
      this.#last += 1 - this.#dueBytes;
    }
    return stored;
  }

  /**
   * Whether a restart may use a checkpoint at `index`: a committed entry at or after it must be in the log on disk.
   * That can be false while a member catches up (M1), and right after a snapshot, when the log has no entries.
   */
  #isRestartable(committed: number, index: LogIndex, isScrubbing: boolean): boolean {
    const { log, raft } = this.node;
    const mayBeEmpty = log.pages.hasUnpublishedPages || isScrubbing;
    const isInLog = !mayBeEmpty || committed > (log.snapshot?.index ?? 0);
    return committed >= index && isInLog && raft.durability.stored >= committed;
  }
}
