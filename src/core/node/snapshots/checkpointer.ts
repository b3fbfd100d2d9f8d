import type { ChangedPages, LogIndex, StoredPages } from '../../../common/base/index.ts';
import { isFull } from '../../log/index.ts';
import type { Cut } from '../machine-calls.ts';
import { CutTask, pause, reportFailure } from './cut-task.ts';

/** A checkpoint without space has used that of the log. The next one waits for so many times as much log. */
const FULL_FACTOR = 64;

const FAILED = 'the page file could not be brought up to date';

/** Updates the page file from time to time, in the background, so that a start has little log to apply. */
export class Checkpointer extends CutTask {
  /** Value of `appliedBytes` when the last checkpoint began. The distance to the next one counts from there. */
  #last = 0;

  /** Call this when all data has been replaced. Without a checkpoint the next start would do the same work again. */
  hurry(): void {
    this.#last = Math.min(this.#last, this.appliedBytes - this.#dueBytes);
  }

  /** A checkpoint of large databases is large itself, so there is as much log between two of them. */
  get #dueBytes(): number {
    return Math.max(this.thresholds.checkpointBytes, this.node.log.pages.tableBytes);
  }

  /** Call this when entries were applied or became durable. */
  check(): void {
    if (this.running !== undefined || this.isCancelled) return;
    if (this.appliedBytes - this.#last < this.#dueBytes) return;
    if (!this.node.log.pages.isUsable) return;
    this.running = this.#run().finally(() => {
      this.running = undefined;
      this.check();
    });
  }

  async #run(): Promise<void> {
    const { calls, log } = this.node;
    this.#last = this.appliedBytes;
    let cut: Cut | undefined;
    let stored: readonly StoredPages[] | undefined;
    try {
      cut = await this.cut();
      stored = await this.#store(cut);
      // With this, the next entry makes another checkpoint due, from which a start can continue.
      if (log.pages.isUnnamed) this.#last += 1 - this.#dueBytes;
    } catch (error) {
      if (isFull(error)) this.#last += FULL_FACTOR * this.thresholds.checkpointBytes;
      if (!this.isCancelled) reportFailure(this.node, FAILED, error);
    } finally {
      if (stored === undefined) await log.pages.abort().catch(() => undefined);
      if (cut !== undefined) calls.releaseCut(cut.id, stored);
    }
  }

  async #store({ id, index, databases, retainedPlaces }: Cut): Promise<StoredPages[] | undefined> {
    const { calls, log, raft, replica, cluster, options } = this.node;
    const { clock } = options;
    const names = databases.map(({ name }) => name);
    const { committed } = log;
    const state = raft.stateAt(index);
    // The cut may be missing if the work was given up.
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
    for await (const moved of log.pages.move(names)) {
      stored.push(moved);
      if (this.isCancelled) return undefined;
      // Writers wait for the memory that the end of the checkpoint frees. The next one moves the other pages.
      if (replica.applyQueue.isMemoryFull) break;
      await pause(clock, clock.now() - beganAt);
      beganAt = clock.now();
    }
    await cluster.store();
    if (this.isCancelled) return undefined;
    const stands = committed !== undefined && this.#stands(committed.index, index);
    if (stands && state !== undefined) await log.finishCheckpoint(state, committed, names);
    // This frees memory in any case.
    else await log.pages.keep(names);
    return stored;
  }

  /**
   * Whether a start may rely on the state at `index`, with an entry that was committed by then. A member that catches
   * up cannot be sure of commits yet (M1), or its disk lacks them. A log after a snapshot has no such entry at first.
   */
  #stands(committed: number, index: LogIndex): boolean {
    const { log, raft } = this.node;
    const isInLog = !log.pages.isUnnamed || committed > (log.snapshot?.index ?? 0);
    return committed >= index && isInLog && raft.durability.stored >= committed;
  }
}
