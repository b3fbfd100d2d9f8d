import { type Disk, DiskError, type Entry } from '../../../common/base/index.ts';
import {
  type BatchPosition,
  readClosedSegment,
  readSegmentFrom,
} from '../segments/segment-scan.ts';
import type { LocatedSegment, SegmentWriter } from './segment-writer.ts';

/** Maximum number of attempts to open a segment file, which may be renamed from open to closed at the same moment. */
const ATTEMPTS = 3;

interface LoadedSegment {
  /**
   * The truncation count (`SegmentWriter.truncations`) at the time of reading. A later truncation makes `entries`
   * stale.
   */
  readonly truncations: number;
  readonly first: number;
  readonly entries: readonly Entry[];
}

/** Where a read of an open segment began and ended. Like a `LoadedSegment`, it is stale after a truncation. */
interface Bookmarks {
  readonly truncations: number;
  /** Index of the segment's first entry. */
  readonly first: number;
  readonly positions: readonly BatchPosition[];
}

/**
 * Reads entries that are no longer in memory. Reads are sequential, so it caches a segment until its end is read. In the
 * open segment it then continues near the previous read, because the archiver of backups asks for the newest entries
 * every second.
 */
export class EntryReader {
  readonly #disk: Disk;
  readonly #segments: SegmentWriter;
  #cached: LoadedSegment | undefined;
  #bookmarks: Bookmarks | undefined;

  constructor(disk: Disk, segments: SegmentWriter) {
    this.#disk = disk;
    this.#segments = segments;
  }

  /**
   * Returns entries from one segment, with at most `bytesMax` of data unless the first entry alone is larger. Returns
   * an empty array if the log no longer has entry `first`.
   */
  async read(first: number, last: number, bytesMax: number): Promise<readonly Entry[]> {
    const segment = await this.#segmentWith(first);
    if (segment === undefined) return [];
    const { entries } = segment;
    const from = first - segment.first;
    let end = from;
    for (let bytes = 0; end < entries.length && segment.first + end <= last; end++) {
      bytes += entries[end].data.length;
      if (bytes > bytesMax && end > from) break;
    }
    if (end === entries.length) this.#cached = undefined;
    return entries.slice(from, end);
  }

  async #segmentWith(index: number): Promise<LoadedSegment | undefined> {
    const cached = this.#cached;
    const holds =
      cached?.truncations === this.#segments.truncations &&
      index >= cached.first &&
      index < cached.first + cached.entries.length;
    if (holds) return cached;
    this.#cached = undefined;
    for (let attempt = 1; ; attempt++) {
      const segment = this.#segments.find(index);
      if (segment === undefined) return undefined;
      try {
        const loaded = await this.#load(segment, index);
        this.#cached = loaded;
        return loaded;
      } catch (error) {
        const isRenamed = error instanceof DiskError && error.code === 'ENOENT';
        if (!isRenamed || attempt === ATTEMPTS) throw error;
        await this.#segments.renamed();
      }
    }
  }

  /** Reads a segment from `index` or earlier to its end. */
  async #load(segment: LocatedSegment, index: number): Promise<LoadedSegment> {
    const { truncations } = this.#segments;
    const { first, last, sizeBytes } = segment;
    const known = this.#bookmarks;
    const isKnown = known?.truncations === truncations && known.first === first;
    const start = isKnown
      ? known.positions.findLast((each) => each.index <= index && each.offset < sizeBytes)
      : undefined;
    const rest = start && (await readSegmentFrom(this.#disk, segment, start));
    const entries = rest ?? (await readClosedSegment(this.#disk, segment));
    if (!segment.isClosed) {
      const end = { offset: sizeBytes, index: last + 1 };
      this.#bookmarks = { truncations, first, positions: start && rest ? [start, end] : [end] };
    }
    return { truncations, first: last + 1 - entries.length, entries };
  }
}
