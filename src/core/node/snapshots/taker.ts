import { type ChangedPages, type LogIndex, QuorateError } from '../../../common/base/index.ts';
import {
  encodeSnapshotDatabase,
  encodeSnapshotHeader,
  snapshotContentBytes,
} from '../../../common/wire/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import type { Cut } from '../machine-calls.ts';
import { CutTask, pause, reportFailure } from './cut-task.ts';

/** After a snapshot fails on a full disk, wait `RETRY_FACTOR` times as long as it took, and at least `RETRY_MS`. */
const RETRY_MS = 1_000;
const RETRY_FACTOR = 10;

/** Writes a snapshot to disk from time to time, in the background, without delaying writers or readers. */
export class SnapshotTaker extends CutTask {
  #lastIndex = 0;
  #lastBytes = 0;
  /** Log index and value of `appliedBytes` from which the thresholds for the next snapshot are counted. */
  #sinceIndex = 0;
  #sinceBytes = 0;
  /** True while the log deletes unneeded files to free disk space. */
  #isFreeingSpace = false;
  /** Time of the next attempt after a snapshot found no space. */
  #retryAt = 0;
  #wake: (() => void) | undefined;

  /**
   * Call this after the state machine has loaded its databases. `bytes` is their total size, and `logBytes` is the size
   * of the log entries applied since the newest snapshot.
   */
  restored(bytes: number, logBytes: number): void {
    this.#lastIndex = this.node.log.snapshot?.index ?? 0;
    this.#lastBytes = bytes;
    this.#countFrom(this.#lastIndex, this.appliedBytes - logBytes);
  }

  check(): void {
    const { entries, logBytes } = this.thresholds;
    const due =
      this.node.log.applied - this.#sinceIndex >= entries ||
      this.#logBytes >= Math.max(logBytes, this.#lastBytes);
    if (due) this.makeDue();
  }

  get #logBytes(): number {
    return this.appliedBytes - this.#sinceBytes;
  }

  #countFrom(index: number, bytes: number = this.appliedBytes): void {
    this.#sinceIndex = index;
    this.#sinceBytes = bytes;
  }

  /** Takes a snapshot even if none is due. */
  makeDue(): void {
    if (this.running !== undefined || this.isCancelled) return;
    if (this.node.options.clock.now() >= this.#retryAt) this.#start();
  }

  /**
   * Frees space on a full disk by taking a snapshot early. If nothing has changed since the last snapshot, removes the
   * files that it has replaced instead (S10).
   */
  freeDiskSpace(): void {
    if (this.isCancelled || this.#isFreeingSpace) return;
    // A snapshot that waits for entries to be stored would wait forever on a full disk, so delete files instead.
    const waits = this.#wake !== undefined || this.asked !== undefined;
    if (waits || this.node.options.clock.now() < this.#retryAt) this.#deleteOldFiles();
    else if (this.running === undefined) this.#start(true);
  }

  #start(isFreeingSpace = false): void {
    const { clock } = this.node.options;
    const startedAt = clock.now();
    this.running = this.#take(isFreeingSpace)
      .finally(() => {
        this.running = undefined;
      })
      .catch((error: unknown) => {
        if (error instanceof QuorateError && error.code === 'DISK_FULL') {
          this.#retryAt =
            clock.now() + Math.max(RETRY_MS, RETRY_FACTOR * (clock.now() - startedAt));
        } else this.#countFrom(this.node.log.applied);
        this.#failed(error);
      });
  }

  #failed(error: unknown): void {
    if (!this.isCancelled) reportFailure(this.node, 'a snapshot could not be taken', error);
  }

  #deleteOldFiles(): void {
    this.#isFreeingSpace = true;
    void this.node.log
      .freeSpace()
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#isFreeingSpace = false;
      });
  }

  stored(): void {
    this.#wake?.();
  }

  override cancel(): Promise<void> {
    const cancelled = super.cancel();
    this.#wake?.();
    return cancelled;
  }

  async #take(isFreeingSpace: boolean): Promise<void> {
    const { calls, raft, options, counters, consensus } = this.node;
    const startedAt = options.clock.now();
    const cut = await this.cut();
    const { index } = cut;
    const { appliedBytes } = this;
    const trailing = this.#trailing(index);
    try {
      this.#checkWanted();
      const snapshot = raft.stateAt(index);
      if (snapshot === undefined || index <= this.#lastIndex) {
        this.#countFrom(index);
        if (isFreeingSpace) this.#deleteOldFiles();
        return;
      }
      await this.#durable(index);
      const bytes = snapshotContentBytes(cut.databases);
      await this.#write(cut, snapshot, bytes, trailing);
      this.#lastIndex = index;
      this.#lastBytes = bytes;
      this.#countFrom(index, appliedBytes);
      if (this.node.stopping) return;
      const ms = options.clock.now() - startedAt;
      counters.snapshotsTaken++;
      consensus.step({ kind: 'snapshot-taken', snapshot, trailing });
      this.node.emit({ kind: 'snapshot', index, bytes, ms, installed: false });
    } finally {
      calls.releaseCut(cut.id);
    }
  }

  /** Waits until `index` is on disk. A leader may apply entries that its own disk has not stored yet, or never will. */
  async #durable(index: LogIndex): Promise<void> {
    while (!this.isCancelled && this.node.raft.durability.stored < index) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    this.#checkWanted();
  }

  #checkWanted(): void {
    if (this.isCancelled) throw new QuorateError('CANCELLED', 'the snapshot was cancelled');
  }

  async #write(cut: Cut, info: SnapshotInfo, bytes: number, trailing: number): Promise<void> {
    const { calls, log, cluster, options } = this.node;
    const { clock, recorder } = options;
    const outrunBytes = this.#logBytes + Math.max(this.thresholds.logBytes, bytes) / 2;
    const writer = await log.beginSnapshot(info, bytes, trailing);
    const work = recorder.work.begin('taking a snapshot', 'bytes', bytes);
    const write = async (content: Uint8Array): Promise<void> => {
      await writer.write(content);
      work.advance(content.length);
    };
    try {
      await write(encodeSnapshotHeader(cut.databases.length));
      let pieces: readonly ChangedPages[] = [];
      for (;;) {
        this.#checkWanted();
        const beganAt = clock.now();
        pieces = await calls.nextPages('read-cut', cut.id, pieces);
        if (pieces.length === 0) break;
        for (const { database, pages, numbers, images } of pieces) {
          if (numbers[0] === 1) await write(encodeSnapshotDatabase({ name: database, pages }));
          await write(images);
        }
        // Pause between chunks of the snapshot, unless the log is growing too fast: new writes pile up in the log and
        // in memory until the snapshot is done.
        if (this.#logBytes < outrunBytes) await pause(clock, clock.now() - beganAt);
      }
      await cluster.store();
      this.#checkWanted();
    } catch (error) {
      await writer.abort();
      throw error;
    } finally {
      work.end();
    }
    await writer.finish();
  }

  /** Returns how many entries to keep before a snapshot at `index`, estimated from the average size of recent ones. */
  #trailing(index: LogIndex): number {
    const { trailing, trailingBytes } = this.thresholds;
    const averageBytes = Math.max(1, this.#logBytes / Math.max(1, index - this.#sinceIndex));
    return Math.min(trailing, Math.floor(trailingBytes / averageBytes));
  }
}
