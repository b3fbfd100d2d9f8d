import { type LogIndex, QuorateError } from '../../../common/base/index.ts';
import type { ChangedPages } from '../../../common/cluster/index.ts';
import {
  encodeSnapshotDatabase,
  encodeSnapshotHeader,
  snapshotContentBytes,
} from '../../../common/wire/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import type { Cut } from '../machine-calls.ts';
import { CutTask, type CuttingNode, pause, reportFailure } from './cut-task.ts';
import {
  appendableBytes,
  diskSpareBytes,
  hasShrunk,
  isSnapshotDue,
  keepsPreviousSnapshot,
  type StorageFacts,
  spareBytes,
  trailingBytes,
} from './policy.ts';

/** After a snapshot fails on a full disk, wait `RETRY_FACTOR` times as long as it took, and at least `RETRY_MS`. */
const RETRY_MS = 1_000;
const RETRY_FACTOR = 10;
/** After the data has shrunk, followers get this long to fetch the log, and further deletions share the snapshot. */
const SHRUNK_MS = 8_000;

/** What stays beside a new snapshot. */
interface Retention {
  readonly trailing: number;
  readonly keepsPrevious: boolean;
}

interface TakerNeighbours {
  /** Returns the last entry that the archiver of backups has; Infinity = none is reading this node's log. */
  archivedTo(): number;
  /** Returns how many entries up to `index` are worth keeping for members that have missed them. */
  missedEntries(index: LogIndex, facts: StorageFacts): number;
  /** Whether a follower is receiving or loading a snapshot. */
  isSending(): boolean;
  /** Called when a snapshot was taken of data that has shrunk. */
  shrunk(): void;
}

/** Writes a snapshot to disk from time to time, in the background, without delaying writers or readers. */
export class SnapshotTaker extends CutTask {
  #lastIndex = 0;
  /** Since when the data has been much smaller than it was. */
  #shrunkAt: number | undefined;
  readonly #neighbours: TakerNeighbours;
  /** True while the log deletes unneeded files to free disk space. */
  #isFreeingSpace = false;
  /** Time of the next attempt after a snapshot found no space. */
  #retryAt = 0;
  #wake: (() => void) | undefined;

  constructor(node: CuttingNode, neighbours: TakerNeighbours) {
    super(node);
    this.#neighbours = neighbours;
  }

  /**
   * Call this after the state machine has loaded its databases. `bytes` is their total size, and `logBytes` is the size
   * of the log entries applied since the newest snapshot.
   */
  restored(bytes: number, logBytes: number): void {
    const { log, storage } = this.node;
    this.#lastIndex = log.snapshot?.index ?? 0;
    const totals = storage.totals();
    storage.markSnapshot(
      { ...totals, entries: this.#lastIndex, logBytes: totals.logBytes - logBytes },
      // A snapshot that is larger than the data shows that the data has shrunk since.
      Math.max(bytes, log.usage().snapshotBytes),
    );
  }

  check(facts = this.node.storage.facts()): void {
    const isDue = isSnapshotDue(facts) && isSnapshotDue(facts, this.#neighbours.isSending());
    if (isDue || this.#staysShrunk(facts)) this.makeDue();
  }

  /** Removes the previous snapshot, once the newest one has been verified (L10). */
  removePrevious(): void {
    if (!this.isCancelled && this.node.log.statistics().snapshots > 1) this.#deleteOldFiles(0);
  }

  #staysShrunk(facts: StorageFacts): boolean {
    const { clock } = this.node.options;
    this.#shrunkAt = hasShrunk(facts) ? (this.#shrunkAt ?? clock.now()) : undefined;
    return this.#shrunkAt !== undefined && clock.now() - this.#shrunkAt >= SHRUNK_MS;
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
        } else this.node.storage.markSnapshot();
        this.#failed(error);
      });
  }

  #failed(error: unknown): void {
    if (!this.isCancelled) reportFailure(this.node, 'a snapshot could not be taken', error);
  }

  /** Frees what a snapshot after shrinking would, when the newest snapshot is at `index` already. */
  #shrinkWithoutSnapshot(index: LogIndex): void {
    this.#deleteOldFiles(Math.min(index - 1, this.#neighbours.archivedTo()));
    this.#neighbours.shrunk();
  }

  #deleteOldFiles(upTo?: number): void {
    this.#isFreeingSpace = true;
    void this.node.log
      .freeSpace(upTo)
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
    const { calls, raft, options, counters, consensus, storage } = this.node;
    const startedAt = options.clock.now();
    const cut = await this.cut();
    const { index } = cut;
    const totals = { ...storage.totals(), entries: index };
    const facts = storage.facts();
    const isForShrinking = this.#staysShrunk(facts);
    try {
      this.#checkWanted();
      const snapshot = raft.stateAt(index);
      if (snapshot === undefined || index <= this.#lastIndex) {
        storage.markSnapshot(totals);
        if (isForShrinking) this.#shrinkWithoutSnapshot(index);
        else if (isFreeingSpace) this.#deleteOldFiles();
        return;
      }
      await this.#durable(index);
      const bytes = snapshotContentBytes(cut.databases);
      const isForSpace = isForShrinking || isFreeingSpace;
      const trailing = Math.max(
        this.#trailing(index, facts, isForShrinking),
        isForSpace ? 0 : this.#neighbours.missedEntries(index, facts),
      );
      const keepsPrevious = keepsPreviousSnapshot(facts);
      await this.#write(cut, snapshot, bytes, { trailing, keepsPrevious });
      this.#lastIndex = index;
      storage.markSnapshot(totals, bytes);
      if (isForShrinking) this.#neighbours.shrunk();
      // This snapshot came early and has kept the usual log, so another one has to follow.
      else if (hasShrunk(facts)) storage.notePeak(facts.peakDataBytes);
      if (this.node.stopping) return;
      if (!keepsPrevious) this.removePrevious();
      const ms = options.clock.now() - startedAt;
      counters.snapshotsTaken++;
      consensus.step({ kind: 'snapshot-taken', snapshot, trailing });
      this.node.emit({ kind: 'snapshot', index, bytes, ms, installed: false });
    } finally {
      calls.releaseCut(cut.id);
      this.#limitWrites(Number.POSITIVE_INFINITY);
    }
  }

  #limitWrites(appendedBytes: number): void {
    const { throttle, storage } = this.node;
    throttle.snapshotLimit = appendedBytes;
    throttle.update(storage.facts());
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

  async #write(
    cut: Cut,
    info: SnapshotInfo,
    bytes: number,
    { trailing, keepsPrevious }: Retention,
  ): Promise<void> {
    const { calls, log, cluster, options, storage } = this.node;
    const { clock, recorder } = options;
    const hasOlder = log.statistics().snapshots > 1;
    if (hasOlder && spareBytes(storage.facts()) < 0) await log.freeSpace(0);
    const before = storage.facts();
    const writer = await log.beginSnapshot(info, bytes, trailing, keepsPrevious);
    const appendedBefore = log.appendedBytes;
    let written = 0;
    const work = recorder.work.begin('taking a snapshot', 'bytes', bytes);
    const write = async (content: Uint8Array): Promise<void> => {
      await writer.write(content);
      work.advance(content.length);
      written += content.length;
    };
    try {
      await write(encodeSnapshotHeader(cut.databases.length));
      let pieces: readonly ChangedPages[] = [];
      for (;;) {
        this.#checkWanted();
        const beganAt = clock.now();
        // Half of the space is granted bit by bit, so that fast writers slow down instead of stopping.
        const appendable = appendableBytes(before, storage.facts());
        this.#limitWrites(appendedBefore + (appendable * (1 + written / bytes)) / 2);
        pieces = await calls.nextPages('read-cut', cut.id, pieces);
        if (pieces.length === 0) break;
        for (const { database, pages, numbers, images } of pieces) {
          if (numbers[0] === 1) await write(encodeSnapshotDatabase({ name: database, pages }));
          await write(images);
        }
        // Pause between chunks of the snapshot, unless the log is growing too fast: new writes pile up in the log and
        // in memory until the snapshot is done.
        const isUrgent =
          log.appendedBytes - appendedBefore >= appendable / 4 ||
          diskSpareBytes(storage.facts()) <= 0;
        if (!isUrgent) await pause(clock, clock.now() - beganAt);
      }
      await cluster.store();
      await this.node.logFormat.store();
      this.#checkWanted();
    } catch (error) {
      await writer.abort();
      throw error;
    } finally {
      work.end();
    }
    await writer.finish();
  }

  /** Returns the usual tail: how many entries to keep before a snapshot at `index` for followers that lag. */
  #trailing(index: LogIndex, facts: StorageFacts, isForShrinking: boolean): number {
    const { thresholds, sinceSnapshot } = facts;
    const bytes = trailingBytes(facts);
    // The segments give an exact limit, and the average size of recent entries one within a segment.
    const averageBytes = Math.max(1, sinceSnapshot.logBytes / Math.max(1, sinceSnapshot.entries));
    const fitting = Math.min(
      this.node.log.entriesWithin(index, bytes),
      Math.floor(bytes / averageBytes),
    );
    const wanted = isForShrinking
      ? Math.min(fitting, index - this.#neighbours.archivedTo())
      : fitting;
    // A start uses a checkpoint only if the log has the entry that it names (L12).
    return Math.min(thresholds.trailing, Math.max(1, wanted));
  }
}
