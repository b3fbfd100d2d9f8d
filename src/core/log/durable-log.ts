import {
  assert,
  type Configuration,
  type DiskError,
  type DiskLock,
  type Entry,
  type NodeId,
  QuorateError,
  type Term,
  term,
} from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import type { Metadata } from '../../common/wire/index.ts';
import type { PersistOperation, SnapshotInfo } from '../raft/index.ts';
import type { CountingDisk, DiskCounters } from './files/counting-disk.ts';
import { predates, totalBytes } from './files/file-names.ts';
import type { RemoveOld } from './files/old-files.ts';
import { retryWhileFull } from './files/whole-file.ts';
import type { DirectoryUsage } from './inspection/directory-usage.ts';
import type { LoadedDirectory } from './loading/load-directory.ts';
import { diskFailure, fullDiskIsFatal, ignoreFull, isFull, withDiskErrors } from './log-errors.ts';
import type { PageFile } from './snapshots/page-file.ts';
import type { SnapshotContent, TakeMemory } from './snapshots/snapshot-reader.ts';
import { COMMIT_FILE, type CommittedEntry, positionOf } from './state-files/commit-file.ts';
import { DurableFloor } from './state-files/floor-file.ts';
import { storeMetadata } from './state-files/metadata-file.ts';
import { EntryReader } from './writing/entry-reader.ts';
import { PersistQueue } from './writing/persist-queue.ts';
import { SegmentWriter } from './writing/segment-writer.ts';
import { type SnapshotFileWriter, SnapshotStore } from './writing/snapshot-store.ts';

/** The commit index is saved to disk once this many periodic checks (`saveCommitIfIdle`) in a row find it unchanged. */
const IDLE_CALLS = 3;
/** Appends wait while segments are removed, so a long log goes in steps of this many. */
const SEGMENTS_PER_REMOVAL = 4;

export interface LogStatistics extends Readonly<DiskCounters> {
  /** Total size of snapshots and segments. Open segments count with their preallocated size. */
  readonly bytes: number;
  readonly closedSegments: number;
  readonly snapshots: number;
  readonly snapshotIndex: number;
  readonly checkpointIndex: number;
  readonly entriesWritten: number;
  readonly state: 'ok' | 'full' | 'failed';
}

export interface SnapshotWriter {
  /** Appends a chunk to the snapshot, without a sync. Callers must await each write, for back-pressure. */
  write(chunk: Uint8Array): Promise<void>;
  /** Makes the snapshot durable, as the newest one of the directory. Throws DISK_FULL, DISK_FAILED. */
  finish(): Promise<void>;
  abort(): Promise<void>;
}

/**
 * One node's log, term and vote, and snapshots on disk. Calls take effect in order. Appends that wait for the disk
 * together share one write and one sync.
 *
 * After a failed write or sync the disk's content is unknown, so every later call fails with the same error
 * (DISK_FAILED) until the directory is reopened. DISK_FULL is the only failure after which the log continues.
 *
 * The file is long because all access to the log goes through this class.
 */
export class DurableLog {
  readonly #disk: CountingDisk;
  /** The durable term and vote; version 0 = nothing was ever written. */
  #metadata: Metadata;
  readonly #floor: DurableFloor;
  readonly #segments: SegmentWriter;
  readonly #entries: EntryReader;
  readonly #snapshots: SnapshotStore;
  readonly #lock: DiskLock;
  readonly #segmentBytes: number;
  readonly #queue: PersistQueue;
  #snapshotWriter: SnapshotFileWriter | undefined;
  #closed: Promise<void> | undefined;
  /** Whether the log may have lost durable entries, so that the node must not vote (M15). A leader's snapshot clears it. */
  #mayHaveLostEntries: boolean;
  /** The newest entry that is certainly committed. The caller sets it, and it is stored from time to time. */
  committed: CommittedEntry | undefined;
  #committedOnDisk = 0;
  /** The committed entry that the last periodic check saw, and how many checks in a row have seen the same one. */
  #idleAt: CommittedEntry | undefined;
  #idleCalls = 0;
  /** Index of the last entry applied to the databases, set by the caller. Freeing disk space spares later entries. */
  applied = Number.POSITIVE_INFINITY;
  /**
   * Runs appends, truncations and writes of term and vote in order, and resolves when they are durable (L1). A rejection
   * also fails all later queued calls. Throws DISK_FULL (retry from the log's end), DISK_FAILED, LOG_CLOSED.
   */
  readonly persist: PersistQueue['persist'];
  /** The page file: a recent state of all databases, from which the next startup begins. */
  readonly pages: PageFile;

  /** Only `openLog` calls this. */
  constructor(
    disk: CountingDisk,
    lock: DiskLock,
    loaded: LoadedDirectory,
    segmentBytes: number,
    removeOld: RemoveOld,
  ) {
    this.#disk = disk;
    this.#lock = lock;
    this.#segmentBytes = segmentBytes;
    this.pages = loaded.pages;
    this.#metadata = loaded.metadata;
    this.#floor = new DurableFloor(disk, loaded.floor);
    this.#mayHaveLostEntries = loaded.quarantined;
    this.#segments = new SegmentWriter(disk, segmentBytes, loaded, removeOld);
    this.#entries = new EntryReader(disk, this.#segments);
    this.#snapshots = new SnapshotStore(disk, loaded, removeOld);
    this.#queue = new PersistQueue(this.#segments, {
      alone: (operation) => this.#runAlone(operation),
      saveProgress: () => this.#saveProgressIfPossible(),
    });
    this.persist = this.#queue.persist;
  }

  /** Index of the last durable log entry. If the log is empty, the index of the newest snapshot. */
  get lastIndex(): number {
    return this.#segments.lastIndex;
  }

  /** Index of the oldest entry on disk; `lastIndex` + 1 if there is none. */
  get firstIndex(): number {
    return this.#segments.closed.at(0)?.first ?? (this.#snapshots.newest?.index ?? 0) + 1;
  }

  get snapshot(): SnapshotInfo | undefined {
    return this.#snapshots.newest;
  }

  statistics(): LogStatistics {
    const { closed, entriesWritten } = this.#segments;
    return {
      bytes: this.usage().logBytes,
      closedSegments: closed.length,
      snapshots: this.#snapshots.stored.length,
      snapshotIndex: this.#snapshots.newest?.index ?? 0,
      checkpointIndex: this.pages.checkpointIndex,
      entriesWritten,
      ...this.#disk.counters,
      state: this.#queue.broken !== undefined ? 'failed' : this.#queue.full ? 'full' : 'ok',
    };
  }

  usage(): DirectoryUsage {
    const { closed, openBytes } = this.#segments;
    const { stored, newest } = this.#snapshots;
    const writer = this.#snapshotWriter;
    const isUnfinished = writer !== undefined && writer.snapshot.file.name !== newest?.file.name;
    return {
      coveredBytes: closed.bytes(0, closed.countUpTo((newest?.index ?? 0) - 1)),
      logBytes: closed.bytes() + openBytes + totalBytes(stored.map(({ file }) => file)),
      snapshotBytes: newest?.file.sizeBytes ?? 0,
      unfinishedBytes: isUnfinished ? writer.sizeBytes : 0,
      unappliedBytes: closed.bytes(closed.countUpTo(this.applied) + 1),
      pageFileBytes: this.pages.fileBytes,
      pageBytes: this.pages.usedBytes,
      tableBytes: this.pages.tableBytes,
      segmentBytes: this.#segmentBytes,
    };
  }

  get appendedBytes(): number {
    return this.#segments.appendedBytes;
  }

  /** Makes commands wait while `appendedBytes` exceeds `bytes`, so that they leave space for a snapshot (L16). */
  limitAppends(bytes: number): void {
    this.#queue.limitAppends(bytes);
  }

  /** See `ClosedSegments.entriesWithin`. */
  entriesWithin(index: number, bytes: number): number {
    return this.#segments.closed.entriesWithin(index, bytes);
  }

  /** Returns roughly how many bytes of the log lie between the newest snapshot and `index`. */
  bytesSinceSnapshot(index: number): number {
    const from = this.#snapshots.newest?.index ?? 0;
    const { closed } = this.#segments;
    const covered = closed.countUpTo(from);
    const isSplit = (closed.at(covered)?.first ?? 0) <= from;
    return closed.bytes(covered + Number(isSplit), closed.countUpTo(index));
  }

  /** Whether the disk has space again after DISK_FULL. */
  hasFreeSpace(): Promise<boolean> {
    return this.#segments.pool.hasFreeSpace();
  }

  /**
   * Reads at least one entry and up to about `bytesMax` of data; none if a snapshot has replaced them. The entries must
   * be committed, since a concurrent truncation would go unnoticed. Throws DISK_FAILED, LOG_DAMAGED.
   */
  readEntries(first: number, last: number, bytesMax: number): Promise<readonly Entry[]> {
    return withDiskErrors(this.#entries.read(first, last, bytesMax), 'reading log entries');
  }

  /** Starts a log with one configuration entry at index 1, term 1 (disk-format.md §13). Throws ALREADY_BOOTSTRAPPED. */
  async bootstrap(configuration: Configuration): Promise<Entry> {
    const data = encodeConfiguration(configuration);
    const entry: Entry = { term: term(1), type: 'configuration', data };
    await this.#queue.control(async () => {
      const { term: current } = this.#metadata;
      if (current !== 0 || this.lastIndex !== 0 || this.#snapshots.newest !== undefined) {
        throw new QuorateError(
          'ALREADY_BOOTSTRAPPED',
          `the data directory ${this.#disk.path} already belongs to a cluster`,
        );
      }
      await this.#segments.appendClosed([entry]);
      await this.#writeMetadata(term(1), 0n);
    });
    return entry;
  }

  /**
   * Starts writing a snapshot of exactly `contentBytes`. Entry `info.index` must be durable (S19). `finish` shows it
   * only when all entries are in closed segments (L5), and removes all but two snapshots, and the segments that end at
   * or before `info.index` − `trailing`. Without `keepsPrevious`, the previous snapshot stays only if the log still
   * leads from it to the new one.
   */
  async beginSnapshot(
    info: SnapshotInfo,
    contentBytes: number,
    trailing: number,
    keepsPrevious = true,
  ): Promise<SnapshotWriter> {
    assert(
      info.index <= this.lastIndex,
      () => `the snapshot at entry ${info.index} is beyond the end of the log`,
    );
    return await this.#beginWriter(info, contentBytes, async (file) => {
      // Close the open segment first. Its name does not give its first index, so once the new snapshot exists, startup
      // would assume that the segment begins right after the snapshot.
      await this.#queue.maintain(() => this.#segments.rotate());
      await this.#queue.maintain(async () => {
        await this.#snapshots.store(file);
        await this.#snapshots.removeOld();
        await this.#segments.removeUpTo(info.index - trailing);
        const previous = this.#snapshots.stored.at(-2);
        const isFallback = previous !== undefined && previous.index + 1 >= this.firstIndex;
        if (!keepsPrevious && !isFallback) await this.#snapshots.removeOld(1);
      });
    });
  }

  /**
   * Starts receiving a leader's snapshot. Finishing it replaces the whole log, after which the caller swaps in the
   * restored databases (S14).
   */
  async beginInstall(
    info: SnapshotInfo,
    contentBytes: number,
    keepsPrevious = true,
  ): Promise<SnapshotWriter> {
    return await this.#beginWriter(info, contentBytes, (file) =>
      this.#queue.control(async () => {
        // A full disk in this step is recoverable, because the old log is still intact.
        await this.#prepareToReplace();
        try {
          await fullDiskIsFatal(this.#replaceLog(info, file));
          if (!keepsPrevious) await this.#snapshots.removeOld(1);
        } catch (error) {
          // Some segments may already be removed. Stop all writes, since only a restart can find out what is left.
          this.#queue.break(diskFailure(error, 'installing a snapshot'));
          throw error;
        }
      }),
    );
  }

  /**
   * Frees disk space by removing the older snapshot and the applied entries that the newest snapshot covers. Verifies
   * the newest snapshot first, because the removed files are the only fallback if it is damaged (S10, L10).
   * Entries after `upTo` stay.
   */
  async freeSpace(upTo = Number.POSITIVE_INFINITY): Promise<boolean> {
    this.#queue.checkUsable();
    if (!(await this.#snapshots.verifyNewest())) return false;
    return await this.#queue.maintain(() => this.#removeSuperseded(upTo));
  }

  /** Whether a whole segment ends at or before `index`. */
  hasSegmentUpTo(index: number): boolean {
    return (this.#segments.closed.at(0)?.last ?? Number.POSITIVE_INFINITY) <= index;
  }

  /** Removes the segments that end at or before `index`, which the newest snapshot must cover. */
  async removeSegmentsUpTo(index: number): Promise<void> {
    assert(index <= (this.snapshot?.index ?? 0), 'only a snapshot can replace log segments');
    while (this.hasSegmentUpTo(index)) {
      const step = this.#segments.closed.at(SEGMENTS_PER_REMOVAL - 1)?.last ?? index;
      await this.#queue.maintain(() => this.#segments.removeUpTo(Math.min(step, index)));
    }
  }

  /**
   * Closes the segment with the durable entry `index`, so that it can be removed. Returns the segment's last index, or
   * `index` if the entry is gone already.
   */
  closeSegmentWith(index: number): Promise<number> {
    return this.#queue.control(async () => {
      if (this.#segments.find(index)?.isClosed === false) await this.#segments.rotate();
      return this.#segments.find(index)?.last ?? index;
    });
  }

  /** Looks at the directory itself for segments and snapshots that may hold data deleted by entry `index` (L15). */
  async filesPredating(index: number): Promise<string[]> {
    // Without the sync, a power loss could bring back a file that the listing does not show.
    await this.#queue.control(() => this.#disk.syncDirectory());
    return (await this.#disk.list())
      .map(({ name }) => name)
      .filter((name) => predates(name, index));
  }

  /** Throws SNAPSHOT_NOT_FOUND if a newer snapshot has replaced this one. `take` allocates the memory of the chunks. */
  async readSnapshot(
    info: Pick<SnapshotInfo, 'index' | 'term'>,
    take?: TakeMemory,
  ): Promise<SnapshotContent> {
    const content = await withDiskErrors(this.#snapshots.read(info, take), 'reading a snapshot');
    if (content !== undefined) return content;
    throw new QuorateError('SNAPSHOT_NOT_FOUND', `there is no snapshot at log entry ${info.index}`);
  }

  /**
   * Call this regularly. Saves the commit index once it has stopped advancing, so that it survives if the node is
   * killed. Does not wait for the write, and saves nothing on a full disk.
   */
  saveCommitIfIdle(): void {
    const committed = this.#unsavedCommit;
    if (committed !== this.#idleAt) this.#idleCalls = 0;
    this.#idleAt = committed;
    if (committed === undefined || ++this.#idleCalls < IDLE_CALLS) return;
    this.#queue.maintain(() => this.#writeCommitted()).catch(() => undefined);
  }

  /** Completes a checkpoint, so that the next startup begins from the pages just written. See `PageFile.finish`. */
  async finishCheckpoint(
    state: SnapshotInfo,
    committed: CommittedEntry,
    databases: readonly string[],
  ): Promise<DiskError | undefined> {
    const { changes: terms } = this.#segments.terms;
    return await this.pages.finish({ state, committed: positionOf(committed), terms }, databases);
  }

  /** Finishes all queued operations, closes the open segments, and releases the lock. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /** Starts preallocating segments in the background. Only `openLog` calls this. */
  start(): void {
    this.#segments.pool.resume();
  }

  async #close(): Promise<void> {
    await this.#queue.end();
    try {
      await this.#snapshotWriter?.discard();
      if (this.#queue.broken !== undefined) await this.#segments.abandon();
      else {
        await this.#segments.close();
        // Ignore a full disk: after a clean close, saving the log's end and the commit index is optional.
        await this.#saveProgress().catch(ignoreFull);
      }
    } catch (error) {
      await this.#segments.abandon();
      throw diskFailure(error, 'closing the log');
    } finally {
      await this.#lock.release();
    }
  }

  async #beginWriter(
    info: SnapshotInfo,
    contentBytes: number,
    commit: (file: SnapshotFileWriter) => Promise<void>,
  ): Promise<SnapshotWriter> {
    assert(this.#snapshotWriter === undefined, 'another snapshot is being written');
    this.#queue.checkUsable();
    // On a full disk, first remove the older snapshot, which frees about as much as the new one needs.
    const freeSpace = async (): Promise<boolean> =>
      (await this.freeSpace()) || (await this.#queue.maintain(() => this.#segments.pool.hold()));
    let writer: SnapshotFileWriter | undefined;
    const end = (): void => {
      if (this.#snapshotWriter !== writer) return;
      this.#snapshotWriter = undefined;
      if (this.#queue.broken === undefined) this.#segments.pool.resume();
    };
    /** Awaits a step of writing the snapshot. On failure, discards the snapshot and throws the step's error. */
    const orEnd = async <T>(writing: Promise<T>): Promise<T> => {
      try {
        return await writing;
      } catch (error) {
        await writer?.discard().catch(() => undefined);
        end();
        throw diskFailure(error, 'writing a snapshot');
      }
    };
    const file = await orEnd(this.#snapshots.begin(info, contentBytes, freeSpace));
    writer = file;
    this.#snapshotWriter = file;
    return {
      write: (chunk) => orEnd(file.write(chunk)),
      finish: async () => {
        await orEnd(file.finish().then(() => commit(file)));
        end();
      },
      abort: () => withDiskErrors(file.discard(), 'writing a snapshot').finally(end),
    };
  }

  async #removeSuperseded(upTo = Number.POSITIVE_INFINITY): Promise<boolean> {
    const { newest } = this.#snapshots;
    if (newest === undefined || !this.#snapshots.newestVerified) return false;
    const snapshots = await this.#snapshots.removeOld(1);
    const segments = await this.#segments.removeUpTo(Math.min(newest.index, this.applied, upTo));
    return snapshots + segments > 0;
  }

  async #prepareToReplace(): Promise<void> {
    await this.#segments.rotate();
    this.#queue.saveProgressWhenIdle();
    // If the log may have lost entries, keep the floor file as it is: after a crash, it is the proof of that loss.
    if (this.#mayHaveLostEntries) return;
    // A crash may leave the old log or the new one, so record a durable position (the floor) that both have reached.
    const { index, term: common } = this.#snapshots.newest ?? { index: 0, term: 0 };
    await this.#floor.lower({ index, term: common, metadata: this.#metadata });
  }

  async #replaceLog(info: SnapshotInfo, file: SnapshotFileWriter): Promise<void> {
    await this.#snapshots.store(file);
    await this.#segments.reset(info.index, info.term);
    this.#mayHaveLostEntries = false;
    await this.#snapshots.removeOld();
    this.#queue.full = false;
  }

  /** Writes term and vote, or truncates the log. The floor is lowered first, so that it demands no removed entry (L7). */
  async #runAlone(operation: Exclude<PersistOperation, { kind: 'append' }>): Promise<void> {
    if (operation.kind === 'metadata') {
      await this.#writeMetadata(operation.term, operation.vote);
      return;
    }
    const index = operation.from - 1;
    const base = this.#snapshots.newest?.index ?? 0;
    assert(
      index >= base,
      () =>
        `cannot truncate the log from entry ${operation.from}: the snapshot covers entries up to ${base}`,
    );
    if (index >= this.lastIndex) return;
    const end = { index, term: this.#segments.terms.at(index) };
    this.#queue.saveProgressWhenIdle();
    await this.#floor.lower({ ...end, metadata: this.#metadata });
    await this.#truncate(operation.from);
  }

  /** Truncates the log, freeing space if the disk is full, because truncation rewrites the start of a segment. */
  async #truncate(from: number): Promise<void> {
    await retryWhileFull(
      () => this.#segments.truncate(from),
      async () => (await this.#snapshots.verifyNewest()) && (await this.#removeSuperseded()),
    );
  }

  async #writeMetadata(newTerm: Term, vote: NodeId): Promise<void> {
    const { version, term: current } = this.#metadata;
    assert(
      newTerm >= current,
      () => `the Raft term must not decrease from ${current} to ${newTerm}`,
    );
    const metadata = { version: version + 1, term: newTerm, vote };
    await storeMetadata(this.#disk, metadata);
    this.#metadata = metadata;
    await this.copyVoteToFloor();
  }

  /**
   * Writes a second copy of term and vote, to `quorate-floor`, before they are sent to any peer. The metadata files
   * have no checksum, so this copy reveals a later bit flip in them. On a full disk the copy is skipped.
   */
  async copyVoteToFloor(): Promise<void> {
    if (this.#floor.hasMetadataCopy(this.#metadata.version)) return;
    await this.#writeFloor().catch(ignoreFull);
  }

  async #saveProgressIfPossible(): Promise<void> {
    if (this.#queue.broken !== undefined || this.lastIndex === 0) return;
    try {
      await this.#saveProgress();
    } catch (error) {
      // A full disk is not fatal here: the log works without saving its durable end and the commit index.
      if (!isFull(error))
        this.#queue.break(diskFailure(error, "recording the log's last index and commit index"));
    }
  }

  async #saveProgress(): Promise<void> {
    await this.#writeFloor();
    await this.#writeCommitted();
  }

  get #unsavedCommit(): CommittedEntry | undefined {
    const { committed } = this;
    // Do not save a commit index beyond the durable log. A leader can commit an entry before its own write ends.
    if (committed === undefined || committed.index > this.lastIndex) return undefined;
    const known = Math.max(this.#committedOnDisk, this.#snapshots.newest?.index ?? 0);
    return committed.index > known ? committed : undefined;
  }

  async #writeCommitted(): Promise<void> {
    const committed = this.#unsavedCommit;
    if (committed === undefined) return;
    await COMMIT_FILE.store(this.#disk, positionOf(committed));
    this.#committedOnDisk = committed.index;
  }

  async #writeFloor(): Promise<void> {
    const { lastIndex, terms } = this.#segments;
    // If the log may have lost entries, record a position beyond its end, so that the next startup sees the loss too.
    const index = this.#mayHaveLostEntries
      ? Math.max(lastIndex + 1, this.#floor.current?.index ?? 0)
      : lastIndex;
    if (this.#metadata.version === 0) return;
    // Mark the write as due until it succeeds, so that after a full disk it is retried whenever the log is idle.
    this.#queue.saveProgressWhenIdle();
    await this.#floor.write({ index, term: terms.at(lastIndex), metadata: this.#metadata });
    this.#queue.progressSaved();
  }
}
