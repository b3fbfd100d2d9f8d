import { type Disk, DiskError, type Entry } from '../../common/base/index.ts';
import { readClosedSegment } from './segment-scan.ts';
import type { SegmentWriter } from './segment-writer.ts';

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

/** Reads entries that are no longer in memory. Caches the last closed segment, because reads are sequential. */
export class EntryReader {
  readonly #disk: Disk;
  readonly #segments: SegmentWriter;
  #cached: LoadedSegment | undefined;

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
        const { truncations } = this.#segments;
        const entries = await readClosedSegment(this.#disk, segment);
        const loaded = { truncations, first: segment.first, entries };
        if (segment.isClosed) this.#cached = loaded;
        return loaded;
      } catch (error) {
        const isRenamed = error instanceof DiskError && error.code === 'ENOENT';
        if (!isRenamed || attempt === ATTEMPTS) throw error;
        await this.#segments.renamed();
      }
    }
  }
}
