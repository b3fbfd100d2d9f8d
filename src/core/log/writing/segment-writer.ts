import { assert, type Disk, DiskError, type Entry, messageOf } from '../../../common/base/index.ts';
import { type ClosedSegment, closedSegmentName } from '../files/file-names.ts';
import type { RemoveOld } from '../files/old-files.ts';
import { publish, removeDurably, retryWhileFull, writeTemporary } from '../files/whole-file.ts';
import type { LoadedDirectory } from '../loading/load-directory.ts';
import { fullDiskIsFatal, ignoreFull, isFull } from '../log-errors.ts';
import { type AppendBatch, batchBytes, encodeBatch, groupMark, split } from '../segments/batch.ts';
import { ClosedSegments } from '../segments/closed-segments.ts';
import {
  readClosedSegment,
  SEGMENT_HEADER,
  SEGMENT_HEADER_BYTES,
} from '../segments/segment-scan.ts';
import { TermHistory } from '../segments/term-history.ts';
import { type OpenSegment, type PreparedSegment, SegmentPool } from './segment-pool.ts';

/** C dqlite loads an open segment only if its last batch is followed by no bytes or at least this many zeroes. */
const TAIL_BYTES = 16;

interface WriteGroup {
  readonly startIndex: number;
  readonly startSegment: OpenSegment | undefined;
  readonly startUsedBytes: number;
  /** Index of the last entry added to this group of batches that share a sync, whether it is written yet or not. */
  lastIndex: number;
  /** Encoded batches that wait to be written, and the segment offset at which they will end. */
  chunks: Uint8Array[];
  end: number;
  /** Whether a write was attempted, so that some of these batches may already be on disk. */
  written: boolean;
}

/** A segment, open or closed, with the file name that it has on disk right now. */
export interface LocatedSegment extends ClosedSegment {
  readonly isClosed: boolean;
}

/**
 * Writes the segment files of one log. Calls must not overlap, and take effect on disk in call order.
 *
 * The file is long because all of its methods change the same list of segments.
 */
export class SegmentWriter {
  readonly #disk: Disk;
  readonly #removeOld: RemoveOld;
  readonly pool: SegmentPool;
  readonly #segmentBytes: number;
  /** Only this class changes the list. */
  readonly closed: ClosedSegments;
  /** Names of the segments before `closed` that a snapshot has replaced but that are still on disk, oldest first. */
  readonly #replaced: string[] = [];
  terms: TermHistory;
  #current: OpenSegment | undefined;
  #lastIndex: number;
  /** Resolves when the background closing of full segments is done. Rejects if a segment could not be closed. */
  #closing: Promise<void> = Promise.resolve();
  #closingFailure: unknown;
  /** The batches that `append` is writing. Readers see them only once durable, since a full disk undoes them. */
  #group: WriteGroup | undefined;
  readonly #toClose: OpenSegment[] = [];
  entriesWritten = 0;
  /** Total size of the batches that were appended. */
  appendedBytes = 0;
  /** Incremented before and after each truncation or reset, so that readers can detect stale cached entries. */
  truncations = 0;

  constructor(disk: Disk, segmentBytes: number, loaded: LoadedDirectory, removeOld: RemoveOld) {
    const { firstIndex, entries } = loaded;
    this.#disk = disk;
    this.#removeOld = removeOld;
    this.#segmentBytes = segmentBytes;
    this.pool = new SegmentPool(disk, segmentBytes, removeOld);
    this.closed = new ClosedSegments(loaded.closed);
    this.#lastIndex = loaded.lastIndex;
    // The term before the first entry is unknown if a snapshot has replaced that entry, so use the first entry's term.
    const termBefore = firstIndex === 1 ? 0 : (entries[0]?.term ?? loaded.lastTerm);
    this.terms = new TermHistory(firstIndex - 1, termBefore);
    this.terms.append(firstIndex, entries);
  }

  get lastIndex(): number {
    return this.#group?.startIndex ?? this.#lastIndex;
  }

  get openBytes(): number {
    return (this.#current?.sizeBytes ?? 0) + this.pool.readyCount * this.#segmentBytes;
  }

  /** Returns the segment that holds the durable entry `index`, under its current file name. */
  find(index: number): LocatedSegment | undefined {
    const current = this.#current;
    if (current !== undefined && index >= current.first && index <= current.last) {
      const { name, first, last, usedBytes } = current;
      const group = this.#group?.startSegment === current ? this.#group : undefined;
      const sizeBytes = group?.startUsedBytes ?? usedBytes;
      return { name, first, last: group?.startIndex ?? last, sizeBytes, isClosed: false };
    }
    const segment = this.closed.find(index);
    if (segment === undefined) return undefined;
    const closing = this.#toClose.find(({ first }) => first === segment.first);
    const name = closing === undefined || closing.renamed ? segment.name : closing.name;
    return { ...segment, name, isClosed: closing === undefined };
  }

  /** Resolves when all full segments have been renamed to their final names, or the renaming has failed. */
  async renamed(): Promise<void> {
    await this.#closing.catch(() => undefined);
  }

  /**
   * Makes batches durable, with one write for each segment that they touch. Throws DISK_FULL if ordinary entries find
   * no space; then nothing of them is left in the log.
   */
  async append(batches: readonly AppendBatch[]): Promise<void> {
    if (this.#closingFailure !== undefined) await this.#closeRetired();
    const group: WriteGroup = {
      startIndex: this.#lastIndex,
      startSegment: this.#current,
      startUsedBytes: this.#current?.usedBytes ?? 0,
      lastIndex: this.#lastIndex,
      chunks: [],
      end: Math.max(this.#current?.usedBytes ?? 0, SEGMENT_HEADER_BYTES),
      written: false,
    };
    this.#group = group;
    try {
      for (const { first, entries } of split(batches)) {
        assert(
          first === group.lastIndex + 1,
          () => `log entry ${first} cannot be appended after entry ${group.lastIndex}`,
        );
        const length = batchBytes(entries);
        if (this.#current === undefined || !fits(group.end + length, this.#current.sizeBytes)) {
          await this.#write(group);
          await this.#switchSegment(length, batches.some(isCritical));
          group.end = SEGMENT_HEADER_BYTES;
        }
        const mark = group.chunks.length === 0 ? groupMark(group.end) : 0;
        for (const chunk of encodeBatch(entries, mark)) group.chunks.push(chunk);
        group.end += length;
        this.appendedBytes += length;
        group.lastIndex += entries.length;
        this.terms.append(first, entries);
      }
      await this.#write(group);
      this.entriesWritten += this.#lastIndex - group.startIndex;
    } catch (error) {
      this.terms.truncate(group.startIndex);
      if (isFull(error)) await this.#undoWrite(group);
      throw error;
    } finally {
      this.#group = undefined;
    }
  }

  /** Closes the open segment. When this resolves, all entries are durable in closed segments. */
  async rotate(): Promise<void> {
    this.#retire();
    await (this.#closingFailure === undefined ? this.#closing : this.#closeRetired());
  }

  /**
   * Removes the entries from `from` on (disk-format.md §7). Works backwards in durable steps, so a crash leaves a
   * prefix of the old log. A full disk can also stop it midway: the log then ends at `lastIndex`, and the call can be
   * retried. After any other failure nothing is written any more (L8).
   */
  async truncate(from: number): Promise<void> {
    if (from > this.#lastIndex) return;
    await this.#truncating(async () => {
      await this.rotate();
      for (let last = this.closed.at(-1); last !== undefined; last = this.closed.at(-1)) {
        if (last.last < from) break;
        if (last.first < from) await this.#shorten(last, from - 1);
        else {
          await fullDiskIsFatal(removeDurably(this.#disk, [last.name]));
          this.closed.pop();
          this.#endAt(last.first - 1);
        }
      }
      this.#endAt(from - 1);
    });
    this.pool.refill();
  }

  async #truncating(cut: () => Promise<void>): Promise<void> {
    this.truncations++;
    try {
      await cut();
    } finally {
      this.truncations++;
    }
  }

  async reset(index: number, term: number): Promise<void> {
    await this.#truncating(async () => {
      await this.rotate();
      // No segment may stay, or startup would take the next open segment for its continuation.
      for (let last = this.closed.pop(); last !== undefined; last = this.closed.pop()) {
        await removeDurably(this.#disk, [last.name]);
      }
      for (const name of this.#replaced.splice(0).reverse())
        await removeDurably(this.#disk, [name]);
      this.#lastIndex = index;
      this.terms = new TermHistory(index, term);
    });
  }

  /**
   * Removes closed segments that have only entries up to `index`, the oldest first. Returns their number. A segment
   * that cannot be removed stays until the next call, and so do all later ones, since the log must have no gap (L3).
   */
  async removeUpTo(index: number): Promise<number> {
    await (this.#closingFailure === undefined ? this.#closing : this.#closeRetired());
    for (const { name } of this.closed.removeUpTo(index)) this.#replaced.push(name);
    let removed = 0;
    while (this.#replaced.length > 0) {
      // Startup assumes that an open segment follows the last closed segment, or else the snapshot. So sync before
      // removing the last closed segment, or a crash could bring back an earlier one and shift the open one's indexes.
      const isLast = this.#replaced.length + this.closed.length === 1;
      if (isLast && removed > 0) await this.#disk.syncDirectory();
      if (!(await this.#removeOld(this.#replaced[0]))) break;
      this.#replaced.shift();
      removed++;
    }
    if (removed > 0) await this.#disk.syncDirectory();
    return removed;
  }

  /** Writes entries directly as a closed segment file. Used for the first entry of a new cluster's log. */
  async appendClosed(entries: readonly Entry[]): Promise<void> {
    await this.rotate();
    const first = this.#lastIndex + 1;
    const segment = await this.#prepareClosed(first, entries);
    await publish(this.#disk, segment.name);
    this.closed.push(segment);
    this.terms.append(first, entries);
    this.#lastIndex += entries.length;
  }

  /** Closes the open segment and deletes the preallocated ones, which leaves only closed segments on disk. */
  async close(): Promise<void> {
    await this.pool.close();
    await this.rotate();
    await this.#disk.syncDirectory();
  }

  async abandon(): Promise<void> {
    await this.#closing.catch(() => undefined);
    for (const { file, cut } of this.#toClose) if (!cut) await file.close().catch(() => undefined);
    await this.pool.abandon();
    await this.#current?.file.close().catch(() => undefined);
    this.#current = undefined;
  }

  /** Durably writes the batches collected in `group` at the end of the open segment. */
  async #write(group: WriteGroup): Promise<void> {
    const segment = this.#current;
    if (segment === undefined || group.chunks.length === 0) return;
    const fresh = segment.usedBytes === 0;
    assert(
      group.end <= segment.sizeBytes,
      'a write exceeds the preallocated size of its log segment',
    );
    const chunks = fresh ? [SEGMENT_HEADER, ...group.chunks] : group.chunks;
    group.chunks = [];
    group.written = true;
    await segment.file.writeDurable(segment.usedBytes, chunks);
    segment.usedBytes = group.end;
    segment.last = group.lastIndex;
    this.#lastIndex = group.lastIndex;
  }

  /** Switches to a new open segment. All entries in earlier segments must already be durable (L4). */
  async #switchSegment(bytes: number, critical: boolean): Promise<void> {
    const prepared = await this.pool.take(critical);
    const needed = SEGMENT_HEADER_BYTES + bytes;
    let { sizeBytes } = prepared;
    if (!fits(needed, sizeBytes)) {
      sizeBytes = needed + TAIL_BYTES;
      await this.#enlarge(prepared, sizeBytes);
    }
    this.#retire();
    const last = this.#lastIndex;
    const range = { first: last + 1, last, usedBytes: 0 };
    this.#current = { ...prepared, sizeBytes, ...range, cut: false, renamed: false };
  }

  /** Makes room in a fresh segment for a batch that is longer than a segment. */
  async #enlarge(prepared: PreparedSegment, sizeBytes: number): Promise<void> {
    try {
      await prepared.file.allocate(sizeBytes);
      await prepared.file.sync();
    } catch (error) {
      if (isFull(error)) this.pool.giveBack(prepared);
      throw error;
    }
  }

  #retire(): void {
    const segment = this.#current;
    if (segment === undefined) return;
    this.#current = undefined;
    const { first, last, usedBytes } = segment;
    const name = closedSegmentName(first, last);
    if (usedBytes > 0) this.closed.push({ name, first, last, sizeBytes: usedBytes });
    this.#toClose.push(segment);
    // The segment is closed in the background. If that fails, `#closing` and the next append report the error.
    this.#closeRetired().catch(() => undefined);
  }

  /** Closes the segments that take no more entries, in order. Only a failure caused by a full disk is retried. */
  #closeRetired(): Promise<void> {
    this.#closing = this.#closing.catch(ignoreFull).then(() => this.#finalizeAll());
    return this.#closing;
  }

  async #finalizeAll(): Promise<void> {
    try {
      for (let next = this.#toClose[0]; next !== undefined; next = this.#toClose[0]) {
        await this.#finalize(next);
        this.#toClose.shift();
      }
      this.#closingFailure = undefined;
    } catch (error) {
      this.#closingFailure = error;
      throw error;
    }
  }

  /** Gives a segment its final length and name. The log stays contiguous (L3), so this can be retried after a full disk. */
  async #finalize(segment: OpenSegment): Promise<void> {
    const { name, file, first, last, usedBytes } = segment;
    if (!segment.cut) {
      if (usedBytes > 0) {
        await file.truncate(usedBytes);
        await fullDiskIsFatal(file.sync());
      }
      segment.cut = true;
      await file.close();
    }
    if (usedBytes === 0) {
      await this.#disk.remove(name);
      return;
    }
    await this.#disk.rename(name, closedSegmentName(first, last));
    segment.renamed = true;
    await this.#disk.syncDirectory();
  }

  /**
   * Undoes a write after a full disk, since the next startup must not find entries that were reported as failed. Closes
   * the segment, because closing truncates the partly written bytes.
   */
  async #undoWrite(group: WriteGroup): Promise<void> {
    if (!group.written) return;
    const segment = this.#current;
    if (segment !== undefined && segment === group.startSegment) {
      segment.usedBytes = group.startUsedBytes;
      segment.last = group.startIndex;
    }
    try {
      await this.rotate();
      this.#lastIndex = this.closed.at(-1)?.last ?? group.startIndex;
      await this.truncate(group.startIndex + 1);
      this.#lastIndex = group.startIndex;
    } catch (error) {
      // Report a disk failure instead of a full disk, because the failed entries may still be in the log.
      const reason = messageOf(error);
      throw new DiskError(
        'EIO',
        `a failed write could not be removed from the log: ${reason}`,
        error,
      );
    }
  }

  async #shorten(segment: ClosedSegment, last: number): Promise<void> {
    const entries = await readClosedSegment(this.#disk, segment);
    const kept = entries.slice(0, last - segment.first + 1);
    const shorter = await retryWhileFull(
      () => this.#prepareClosed(segment.first, kept),
      () => this.pool.release(),
    );
    await fullDiskIsFatal(publish(this.#disk, shorter.name));
    // The original segment and its truncated copy both exist now. After a crash, startup would keep the original.
    this.closed.pop();
    this.closed.push(shorter);
    await fullDiskIsFatal(removeDurably(this.#disk, [segment.name]));
  }

  async #prepareClosed(first: number, entries: readonly Entry[]): Promise<ClosedSegment> {
    const chunks: Uint8Array[] = [SEGMENT_HEADER];
    for (const batch of split([{ first, entries }])) {
      for (const chunk of encodeBatch(batch.entries)) chunks.push(chunk);
    }
    const last = first + entries.length - 1;
    const name = closedSegmentName(first, last);
    await writeTemporary(this.#disk, name, chunks);
    const sizeBytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    return { name, first, last, sizeBytes };
  }

  #endAt(index: number): void {
    this.#lastIndex = index;
    this.terms.truncate(index);
  }
}

function fits(end: number, sizeBytes: number): boolean {
  return end === sizeBytes || end + TAIL_BYTES <= sizeBytes;
}

/** Whether a batch has non-command entries. They begin or end a term, so on a full disk they get the spare segment. */
function isCritical({ entries }: AppendBatch): boolean {
  return entries.some(({ type }) => type !== 'command');
}
