import { messageOf, namesText, waitAtMost } from '../../../common/base/index.ts';
import type { Checkpointer } from './checkpointer.ts';
import type { CuttingNode } from './cut-task.ts';
import type { SnapshotTaker } from './taker.ts';

/** How long a request waits for the work that it has started, before it reports that the work goes on. */
const ANSWER_MS = 1_000;
/** The log of backups is read once a second. A reader that has not asked for old entries for this long has them all. */
const ARCHIVE_MS = 3_000;
/** A reader that still lacks entries may be busy with a slow write. After this long it is no longer waited for. */
const SLOW_ARCHIVE_MS = 30_000;
/** Prefix of the folders in which backups and restores keep whole databases for a while. */
const OWN_FOLDER = 'quorate-';
const DONE = '';

/** A scrub that has begun. Each field is filled in by the first attempt that gets so far. */
interface ScrubJob {
  readonly index: number;
  /** Last entry of the segment that has `index`. The log is removed up to here. */
  boundary?: number;
  /** Those of the folders found at first that still exist. */
  folders?: readonly string[];
  /** Those of the outdated pages found at first that readers still keep in the page file. */
  held?: readonly number[];
  isErased?: boolean;
}

/**
 * Removes from the data directory everything that had been deleted by some log index: older snapshots, the log up to
 * there, and outdated pages in the page file (M28).
 *
 * Nothing of it is stored. The client repeats its request until it is done, so a restart or an obstacle merely makes
 * the next attempt begin again.
 */
export class Scrubber {
  readonly #node: CuttingNode;
  readonly #taker: SnapshotTaker;
  readonly #checkpointer: Checkpointer;
  #job: ScrubJob | undefined;
  #running: Promise<void> | undefined;
  /** The last attempt that has ended: its index, and why it did not finish. */
  #outcome = { index: -1, obstacle: DONE };
  /** When the log was last read for backups, and when that reader last lacked entries that the job will remove. */
  #archivedAt = Number.NEGATIVE_INFINITY;
  #archiveLaggedAt = Number.NEGATIVE_INFINITY;
  /** The last entry that this reader had then. */
  #archivedTo = 0;

  constructor(node: CuttingNode, taker: SnapshotTaker, checkpointer: Checkpointer) {
    this.#node = node;
    this.#taker = taker;
    this.#checkpointer = checkpointer;
  }

  /** Call this when the entries after `after` are read for the log of backups, so that a scrub leaves no gap there. */
  archiving(after: number): void {
    this.#archivedAt = this.#node.options.clock.now();
    this.#archivedTo = after;
    if (after < (this.#job?.boundary ?? 0)) this.#archiveLaggedAt = this.#archivedAt;
  }

  /** Returns the last entry that the log of backups has; Infinity = it has not read from this node lately. */
  archivedTo(): number {
    const isRecent = this.#node.options.clock.now() - this.#archivedAt < SLOW_ARCHIVE_MS;
    return isRecent ? this.#archivedTo : Number.POSITIVE_INFINITY;
  }

  /**
   * Starts or continues a scrub. Returns '' if the directory holds nothing that had been deleted by `wanted`, or else
   * what keeps it from that, worded to follow the node's address.
   */
  async scrub(wanted: number): Promise<string> {
    const { raft, log, localData } = this.#node;
    // A member that has never had a log, such as a new spare, cannot reach `wanted`, but may have leftover files.
    const isEmpty = (): boolean => raft.log.lastIndex === 0;
    const index = isEmpty() ? 0 : wanted;
    const missing = index - Math.min(localData.applied.index, log.lastIndex);
    if (missing > 0) return `has not received the deletion yet (${missing} log entries behind)`;
    if (!this.#isDone(index)) await this.#attemptForAWhile(index);
    if (!this.#isDone(index)) {
      return this.#running === undefined
        ? this.#outcome.obstacle || 'is busy'
        : 'is rewriting its files';
    }
    const left = await log.filesPredating(wanted);
    if (left.length > 0) return stillHas(left);
    const isFilling = index === 0 && (this.#taker.isCancelled || !isEmpty());
    return isFilling ? 'is receiving its initial data from the leader' : DONE;
  }

  #isDone(index: number): boolean {
    return this.#outcome.obstacle === DONE && this.#outcome.index >= index;
  }

  async #attemptForAWhile(index: number): Promise<void> {
    if (this.#running === undefined) {
      const job = this.#job !== undefined && this.#job.index >= index ? this.#job : { index };
      this.#job = job;
      this.#running = this.#attempt(job)
        .catch((error: unknown) => `cannot remove old data: ${messageOf(error)}`)
        .then((obstacle) => {
          this.#outcome = { index: job.index, obstacle };
          this.#running = undefined;
        });
    }
    await waitAtMost(this.#node.options.clock, ANSWER_MS, this.#running);
  }

  async #attempt(job: ScrubJob): Promise<string> {
    const obstacle = job.index === 0 ? DONE : await this.#removeLog(job);
    return obstacle || (await this.#erasePages(job)) || (await this.#awaitFolders(job));
  }

  async #removeLog(job: ScrubJob): Promise<string> {
    const { log, localData, consensus } = this.#node;
    if (job.boundary === undefined) this.#archiveLaggedAt = this.#archivedAt;
    // Ask again each time, since uncommitted entries at the end of the segment may have been truncated.
    const boundary = await log.closeSegmentWith(job.index);
    job.boundary = boundary;
    if (this.#taker.isCancelled) return 'is receiving a snapshot';
    if (localData.applied.index < boundary) return 'is applying its log';
    const { snapshot } = log;
    if (snapshot === undefined || snapshot.index < boundary) {
      this.#taker.makeDue();
      return this.#node.consensus.isDiskFull
        ? 'has a full disk, and needs space for a snapshot'
        : 'is taking a snapshot';
    }
    if (this.#isArchiving(boundary)) return 'is copying its log to the backups';
    // Drop the entries from memory too, or a leader would send them to the next member that joins.
    consensus.step({ kind: 'snapshot-taken', snapshot, trailing: snapshot.index - boundary });
    if ((await log.filesPredating(job.index)).length > 0) await log.freeSpace(boundary);
    const left = await log.filesPredating(job.index);
    return left.length === 0 ? DONE : stillHas(left);
  }

  #isArchiving(boundary: number): boolean {
    const now = this.#node.options.clock.now();
    if (now - this.#archiveLaggedAt < ARCHIVE_MS) return true;
    return this.archivedTo() < boundary;
  }

  async #erasePages(job: ScrubJob): Promise<string> {
    if (job.isErased === true) return DONE;
    const { pages } = this.#node.log;
    if (job.index > 0) {
      if (!(await this.#checkpointer.releaseOutdated()))
        return 'cannot update its page file; its log output says why';
      // Pages that become outdated later are no concern, or a busy node would never finish.
      const outdated = new Set(pages.outdatedPlaces);
      job.held = (job.held ?? [...outdated]).filter((place) => outdated.has(place));
      if (job.held.length > 0)
        return 'is waiting for queries and transactions that began before the deletion';
    }
    for (let from: number | undefined = 1; from !== undefined;) {
      const next: number = from;
      from = await this.#checkpointer.exclusively(() => pages.erase(next));
    }
    job.isErased = true;
    return DONE;
  }

  async #awaitFolders(job: ScrubJob): Promise<string> {
    const all = (await this.#node.options.disk.folders?.()) ?? [];
    job.folders = (job.folders ?? all).filter(
      (name) => name.startsWith(OWN_FOLDER) && all.includes(name),
    );
    if (job.folders.length === 0) return DONE;
    return (
      `has the folder ${namesText(job.folders)} in its data directory. ` +
      'If no backup is running on that node, delete the folder'
    );
  }
}

function stillHas(files: readonly string[]): string {
  return (
    `still has ${namesText(files)}, because a snapshot is being sent or is damaged, ` +
    'or another process has the file open'
  );
}
