import { ByteReader, type Disk, type Entry } from '../../../common/base/index.ts';
import { commitTimeOf } from '../../../common/wire/index.ts';
import type { DirectoryListing } from '../files/file-names.ts';
import { isZero, readWhole } from '../files/whole-file.ts';
import { groupMark, markAt, readBatch } from '../segments/batch.ts';
import { SEGMENT_HEADER_BYTES } from '../segments/segment-scan.ts';
import { type CommittedPosition, isCommitted } from '../state-files/commit-file.ts';

/** Batches begin at multiples of this many bytes. */
const ALIGNMENT = 8;
/** Offset of the number of entries in a batch. */
const COUNT_OFFSET = 8;

/** Consecutive entries whose checksums are right. */
export interface IntactEntries {
  readonly first: number;
  readonly entries: readonly Entry[];
}

/** Adjacent batches with intact headers. An entry is undefined if the data of its batch is damaged. */
interface Chain {
  readonly offset: number;
  end: number;
  readonly entries: (Entry | undefined)[];
}

/**
 * Reads every intact entry of a log whose index can be established, also behind damage. A batch does not name its index,
 * so entries are counted from the start of their segment, from the end of a closed one, or from a `landmark`: an entry
 * whose index and checksum another file has recorded.
 */
export class IntactLog {
  readonly #disk: Disk;
  readonly #listing: DirectoryListing;
  readonly #landmarks: readonly CommittedPosition[];
  readonly #isSuspect: boolean;
  /** Set by `read`: whether the open segments end in bytes that it could not turn into entries with an index. */
  hasUnreadableEnd = false;
  /** Set by `read`: the first entry of an open segment that only counting connects to the file before it. */
  unconfirmedFrom: number | undefined;

  /** `isSuspect` says that the directory is known to be damaged or incomplete. */
  constructor(
    disk: Disk,
    listing: DirectoryListing,
    landmarks: readonly CommittedPosition[],
    isSuspect: boolean,
  ) {
    this.#isSuspect = isSuspect;
    this.#disk = disk;
    this.#listing = listing;
    this.#landmarks = landmarks;
  }

  /** Yields the entries in order, leaving out the closed segments that end at or before `after`. Throws DiskError. */
  async *read(after = 0): AsyncGenerator<IntactEntries> {
    for (const segment of this.#listing.closed.filter(({ last }) => last > after)) {
      for (const { offset, end, entries } of chainsOf(await readWhole(this.#disk, segment))) {
        const fromEnd = end === segment.sizeBytes ? segment.last + 1 - entries.length : undefined;
        const first =
          offset === SEGMENT_HEADER_BYTES
            ? segment.first
            : this.#locate(entries, fromEnd, segment.first, segment.last);
        if (first !== undefined && first >= segment.first)
          yield* intactParts(first, entries.slice(0, segment.last + 1 - first));
      }
    }
    yield* this.#readOpen();
  }

  async *#readOpen(): AsyncGenerator<IntactEntries> {
    const { closed, open, snapshots } = this.#listing;
    let unconfirmed: IntactEntries[] = [];
    let lowest = (closed.at(-1)?.last ?? snapshots.at(-1)?.index ?? 0) + 1;
    /** Whether the next entry must have the index `lowest`, because nothing uncounted precedes it. */
    let isCounted = true;
    /** Whether uncounted bytes follow unconfirmed entries, so that no later landmark can confirm those. */
    let isDetached = false;
    for (const segment of open) {
      const bytes = await readWhole(this.#disk, segment);
      let readTo = SEGMENT_HEADER_BYTES;
      for (const { offset, end, entries } of chainsOf(bytes)) {
        const counted: number | undefined = isCounted && offset === readTo ? lowest : undefined;
        const first = this.#locate(entries, counted, lowest, Number.POSITIVE_INFINITY);
        readTo = end;
        isCounted = first !== undefined;
        this.hasUnreadableEnd = !isCounted || entries.at(-1) === undefined;
        // A wrong count means that entries are missing somewhere before, perhaps before the unconfirmed ones.
        if (counted !== undefined && first !== counted) unconfirmed = [];
        if (first === undefined) continue;
        lowest = first + entries.length;
        isDetached = unconfirmed.length > 0 && (isDetached || counted === undefined);
        unconfirmed.push(...intactParts(first, entries));
        const isConfirmed = this.#landmarks.some((each) => isAt(each, entries[each.index - first]));
        if (isConfirmed && !isDetached) yield* unconfirmed.splice(0);
      }
      if (isZero(bytes.subarray(readTo))) continue;
      isCounted = false;
      this.hasUnreadableEnd = true;
    }
    this.unconfirmedFrom = unconfirmed[0]?.first;
    yield* unconfirmed;
  }

  /**
   * Returns the index of the first of `entries`, which lie between `lowest` and `highest`; undefined = unknown. The
   * `counted` index is wrong if a file or its end is missing, so a landmark overrules it.
   */
  #locate(
    entries: Chain['entries'],
    counted: number | undefined,
    lowest: number,
    highest: number,
  ): number | undefined {
    let isRefuted = false;
    for (const landmark of this.#landmarks) {
      const expected = counted === undefined ? undefined : entries[landmark.index - counted];
      if (isAt(landmark, expected)) return counted;
      if (expected !== undefined) isRefuted = true;
      const matches = entries.filter((entry) => isAt(landmark, entry));
      if (matches.length !== 1) continue;
      const [entry] = matches;
      const first = landmark.index - entries.indexOf(entry);
      if (first < lowest || first + entries.length - 1 > highest) continue;
      // Two entries without a commit time can be identical, so such a match is too weak to build on.
      if (entry?.type === 'command' && commitTimeOf(entry.data) !== undefined) return first;
      isRefuted = true;
    }
    // In an intact directory, a landmark that disagrees has a twin, or stems from before a recovery.
    return isRefuted && this.#isSuspect ? undefined : counted;
  }
}

function isAt(landmark: CommittedPosition, entry: Entry | undefined): boolean {
  return entry !== undefined && isCommitted(entry, landmark);
}

function chainsOf(bytes: Uint8Array): Chain[] {
  const batches: Chain[] = [];
  for (let offset = SEGMENT_HEADER_BYTES; offset < bytes.length;) {
    const found = readBatch(bytes, offset);
    if ('end' in found) {
      const length = new ByteReader(bytes, offset + COUNT_OFFSET).u32();
      const entries = Array.from<Entry | undefined>(
        'entries' in found ? found.entries : { length },
      );
      batches.push({ offset, end: found.end, entries });
      offset = found.end;
    } else offset = nextCandidate(bytes, offset + ALIGNMENT);
  }
  const isMarked = ({ offset }: Chain): boolean => markAt(bytes, offset) === groupMark(offset);
  // C nodes leave garbage in the place of marks, so marks count only if one of them is right.
  const hasMarks = batches.some(isMarked);
  const chains: Chain[] = [];
  for (const batch of batches) {
    const isMisplaced = hasMarks && !isMarked(batch) && markAt(bytes, batch.offset) !== 0;
    if (isMisplaced) continue;
    const chain = chains.at(-1);
    if (chain?.end === batch.offset) {
      chain.end = batch.end;
      for (const entry of batch.entries) chain.entries.push(entry);
    } else chains.push(batch);
  }
  return chains;
}

/** Returns the next offset with a plausible number of entries. Far cheaper than `readBatch` at every offset. */
function nextCandidate(bytes: Uint8Array, from: number): number {
  if (isZero(bytes.subarray(from))) return bytes.length;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = from + COUNT_OFFSET; at + ALIGNMENT <= bytes.length; at += ALIGNMENT) {
    if (view.getUint32(at) !== 0 && view.getUint32(at + 4) === 0) return at - COUNT_OFFSET;
  }
  return bytes.length;
}

function* intactParts(first: number, all: Chain['entries']): Generator<IntactEntries> {
  let entries: Entry[] = [];
  for (const [i, entry] of [...all, undefined].entries()) {
    if (entry !== undefined) entries.push(entry);
    else if (entries.length > 0) {
      yield { first: first + i - entries.length, entries };
      entries = [];
    }
  }
}
