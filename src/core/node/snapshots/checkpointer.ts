import { type LogIndex, QuorateError } from '../../../common/base/index.ts';
import type { ChangedPages, StoredPages } from '../../../common/cluster/index.ts';
import { isFull } from '../../log/index.ts';
import type { Cut } from '../machine-calls.ts';
import { CutTask, type CuttingNode, pause, reportFailure } from './cut-task.ts';
import {
  isCheckpointDue,
  isRecoveryLong,
  outdatedBytes,
  type StorageFacts,
  shareBytes,
} from './policy.ts';

/** After a checkpoint has found the disk full, the next one waits this long or for a snapshot, which frees space. */
const FULL_PAUSE_MS = 30_000;
const FAILED_PAUSE_MS = 1_000;
/**
 * Shortening the page file takes four checkpoints: they free pages, move others, free the old positions, and cut the
 * file. Readers may delay that, so there are more attempts, with a pause that doubles each time.
 */
const SHORTEN_ATTEMPTS = 12;
const UNPAUSED_ATTEMPTS = 3;
const SHORTEN_PAUSE_MS = 250;

const FAILED = 'could not write a checkpoint to the page file (quorate-pages)';
const REFUSED = 'the checkpoint file could not be replaced; the next checkpoint will try again';

/** Periodically writes changed pages to the page file in the background, so that a restart reapplies little log. */
export class Checkpointer extends CutTask {
  /** Applied index from which a checkpoint is due regardless of the policy. */
  #dueIndex = Number.POSITIVE_INFINITY;
  #retryAt = Number.NEGATIVE_INFINITY;
  /** Index of the snapshot at the time of the last failure. */
  #failedWith: number | undefined;
  /** Set while checkpoints are made in order to shorten the page file. `attempts` counts those that moved nothing. */
  #shortening: { attempts: number; nextAt: number } | undefined;
  /** Whether the last checkpoint has moved pages within the file. */
  #hasMoved = false;
  readonly #taker: Pick<CutTask, 'isRunning'>;
  /** True while `exclusively` waits for the running checkpoint, so that no further one starts. */
  #isReserved = false;

  constructor(node: CuttingNode, taker: Pick<CutTask, 'isRunning'>) {
    super(node);
    this.#taker = taker;
  }

  /** Makes a checkpoint due now. Call this after loading a snapshot, so that a restart can use the page file. */
  makeDue(): void {
    this.#dueIndex = 0;
  }

  /** Gives the unused part of the page file back to the disk, in the background. */
  shorten(): void {
    this.#shortening = { attempts: 0, nextAt: Number.NEGATIVE_INFINITY };
  }

  /** Call this when entries were applied or became durable. */
  check(facts = this.node.storage.facts()): void {
    if (this.#mayBegin() && this.#isDue(facts)) this.#occupy(this.#runInBackground());
  }

  /** Resolves when the page file is as short as it can be made without a pause. */
  async shortened(): Promise<void> {
    this.check();
    while (this.#shortening !== undefined && this.running !== undefined) await this.running;
  }

  async #runInBackground(): Promise<void> {
    const { log } = this.node;
    if (!(await this.#run(false)) || this.#hasMoved) return;
    // After a leader's snapshot the log is empty. The old checkpoint is then useless, and no new one can free its pages.
    if (log.applied >= log.firstIndex || !log.pages.hasUnpublishedPages) return;
    await log.pages
      .dropCheckpoint()
      .catch((error: unknown) => reportFailure(this.node, FAILED, error));
  }

  async prepareRestart(): Promise<void> {
    // The backlog counts from the start of a running checkpoint, so it is short only if that one finishes.
    await this.running;
    if (!isRecoveryLong(this.node.storage.facts())) return;
    if (this.#mayBegin()) this.#occupy(this.#run(false));
    await this.running;
  }

  #mayBegin(): boolean {
    if (this.running !== undefined || this.isCancelled || this.#isReserved) return false;
    const { log, storage } = this.node;
    return log.pages.isUsable && Number.isFinite(storage.thresholds.checkpointBytes);
  }

  #isDue(facts: StorageFacts): boolean {
    const { log, options } = this.node;
    const isWanted =
      log.applied >= this.#dueIndex ||
      isCheckpointDue(facts, this.#taker.isRunning) ||
      this.#isShorteningDue(facts) ||
      // A start uses a checkpoint only if the log has the entry that it names (L12).
      (log.applied >= log.firstIndex && this.#isCutOff(facts));
    return (
      isWanted && (options.clock.now() >= this.#retryAt || log.snapshot?.index !== this.#failedWith)
    );
  }

  /** Whether a snapshot has removed the log that a start from the last checkpoint would need. */
  #isCutOff({ sinceCheckpoint }: StorageFacts): boolean {
    const { pages, firstIndex } = this.node.log;
    const { checkpointIndex } = pages;
    return checkpointIndex > 0 && checkpointIndex < firstIndex && sinceCheckpoint.entries > 0;
  }

  #isShorteningDue({ files, dataBytes }: StorageFacts): boolean {
    if (this.#shortening === undefined || this.#taker.isRunning) return false;
    const { attempts, nextAt } = this.#shortening;
    const isShort = files.pageFileBytes - dataBytes <= dataBytes / 16 + files.segmentBytes / 4;
    if (isShort || attempts >= SHORTEN_ATTEMPTS) this.#shortening = undefined;
    return this.#shortening !== undefined && this.node.options.clock.now() >= nextAt;
  }

  #planShortening(): void {
    const { storage, options } = this.node;
    const facts = storage.facts();
    if (this.#shortening !== undefined) {
      if (this.#hasMoved) this.#shortening.attempts = 0;
      const delayed = this.#shortening.attempts++ - UNPAUSED_ATTEMPTS;
      const pauseMs = delayed < 0 ? 0 : SHORTEN_PAUSE_MS * 2 ** delayed;
      this.#shortening.nextAt = options.clock.now() + pauseMs;
    } else if (outdatedBytes(facts) > 2 * shareBytes(facts)) this.shorten();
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
    const { calls, log, storage, options } = this.node;
    this.#dueIndex = Number.POSITIVE_INFINITY;
    this.#hasMoved = false;
    let cut: Cut | undefined;
    let stored: readonly StoredPages[] | undefined;
    try {
      cut = await this.cut().finally(() => storage.markCheckpoint());
      stored = await this.#store(cut, isScrubbing);
    } catch (error) {
      this.#retryAt = options.clock.now() + (isFull(error) ? FULL_PAUSE_MS : FAILED_PAUSE_MS);
      this.#dueIndex = log.applied + 1;
      this.#failedWith = log.snapshot?.index;
      if (!this.isCancelled) reportFailure(this.node, FAILED, error);
    } finally {
      if (stored === undefined) await log.pages.abort().catch(() => undefined);
      if (cut !== undefined) calls.releaseCut(cut.id, stored);
    }
    this.#planShortening();
    return stored !== undefined;
  }

  async #store(
    { id, index, databases, retainedPlaces }: Cut,
    isScrubbing: boolean,
  ): Promise<StoredPages[] | undefined> {
    const { calls, log, raft, localData, cluster, options } = this.node;
    const { clock } = options;
    const names = databases.map(({ name }) => name);
    const { committed } = log;
    const state = raft.stateAt(index);
    // Check this before reading pages, because cancelling releases the database versions that would be read.
    if (this.isCancelled) return undefined;
    const stored: StoredPages[] = [];
    const facts = this.node.storage.facts();
    const freeBytesMax =
      this.#shortening === undefined ? shareBytes(facts) / 2 : facts.dataBytes / 32;
    await log.pages.begin(retainedPlaces, freeBytesMax);
    let changes: readonly ChangedPages[] = [];
    for (;;) {
      const beganAt = clock.now();
      changes = await calls.nextPages('read-changes', id, changes);
      if (this.isCancelled) return undefined;
      if (changes.length === 0) break;
      for (const each of changes) stored.push(await log.pages.write(each));
      if (!localData.applyQueue.isMemoryFull) await pause(clock, clock.now() - beganAt);
    }
    let beganAt = clock.now();
    // Compaction would leave pages at outdated positions, which only the next checkpoint frees.
    for await (const moved of isScrubbing ? [] : log.pages.move(names)) {
      stored.push(moved);
      this.#hasMoved ||= moved.numbers.length > 0;
      if (this.isCancelled) return undefined;
      // Stop relocating pages in the file: writers need the memory that finishing this checkpoint will free.
      if (localData.applyQueue.isMemoryFull) break;
      await pause(clock, clock.now() - beganAt);
      beganAt = clock.now();
    }
    await cluster.store();
    await this.node.logFormat.store();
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
      this.#dueIndex = index + 1;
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
    const isInLog = !mayBeEmpty || committed >= log.firstIndex;
    return committed >= index && isInLog && raft.durability.stored >= committed;
  }
}
