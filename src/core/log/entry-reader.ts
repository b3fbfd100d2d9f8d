import { type Disk, DiskError, type Entry } from '../../common/base/index.ts';
import { readClosedSegment } from './segment-scan.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** A segment may get its final name after it was found and before it is opened. */
const ATTEMPTS = 3;

interface LoadedSegment {
  /** Value of `SegmentWriter.cuts` when the segment was read. After another cut, its entries may be others. */
  readonly cuts: number;
  readonly first: number;
  readonly entries: readonly Entry[];
}

/** Reads entries that have left memory. It keeps its last closed segment, since the next entries are wanted soon. */
export class EntryReader {
  readonly #disk: Disk;
  readonly #segments: SegmentWriter;
  #kept: LoadedSegment | undefined;

  constructor(disk: Disk, segments: SegmentWriter) {
    this.#disk = disk;
    this.#segments = segments;
  }

  /**
   * Returns entries of one segment, with at most `bytesMax` of data unless the first one is longer. Empty = they are
   * gone.
   */
  async read(first: number, last: number, bytesMax: number): Promise<readonly Entry[]> {
    const held = await this.#segmentWith(first);
    if (held === undefined) return [];
    const { entries } = held;
    const from = first - held.first;
    let end = from;
    for (let bytes = 0; end < entries.length && held.first + end <= last; end++) {
      bytes += entries[end].data.length;
      if (bytes > bytesMax && end > from) break;
    }
    if (end === entries.length) this.#kept = undefined;
    return entries.slice(from, end);
  }

  async #segmentWith(index: number): Promise<LoadedSegment | undefined> {
    const kept = this.#kept;
    const holds =
      kept?.cuts === this.#segments.cuts &&
      index >= kept.first &&
      index < kept.first + kept.entries.length;
    if (holds) return kept;
    this.#kept = undefined;
    for (let attempt = 1; ; attempt++) {
      const segment = this.#segments.find(index);
      if (segment === undefined) return undefined;
      try {
        const { cuts } = this.#segments;
        const entries = await readClosedSegment(this.#disk, segment);
        const loaded = { cuts, first: segment.first, entries };
        if (segment.isClosed) this.#kept = loaded;
        return loaded;
      } catch (error) {
        const isRenamed = error instanceof DiskError && error.code === 'ENOENT';
        if (!isRenamed || attempt === ATTEMPTS) throw error;
        await this.#segments.renamed();
      }
    }
  }
}
