import type { FileInfo } from '../../../common/base/index.ts';

const SEGMENT = /^(\d{16})-(\d{16})$/;
const OPEN = /^open-(\d{1,15})$/;
const SNAPSHOT = /^(snapshot-(\d{1,16})-(\d{1,16})-(\d{1,20}))(?:\.meta)?$/;
const NAME_LENGTH_MAX = 127;

/** Prefix of incomplete files, which are removed at startup. */
export const TEMPORARY_PREFIX = 'tmp-';

/** A closed segment. Its name says which entries it has. */
export interface ClosedSegment extends FileInfo {
  readonly first: number;
  readonly last: number;
}

export interface OpenSegmentFile extends FileInfo {
  readonly counter: number;
}

/** A snapshot on disk: a data file and a `.meta` file beside it. A snapshot with an empty data file is unusable. */
export interface SnapshotFile extends FileInfo {
  readonly term: number;
  readonly index: number;
  readonly timestamp: bigint;
}

/** The files of a data directory by kind (disk-format.md §1). Files with unknown names are not listed. */
export interface DirectoryListing {
  readonly closed: readonly ClosedSegment[];
  readonly open: readonly OpenSegmentFile[];
  /** The snapshots that have both of their files, newest last. */
  readonly snapshots: readonly SnapshotFile[];
  /** Files left by a crash: temporary ones, and snapshot data without metadata or the reverse. */
  readonly leftovers: readonly string[];
  /** Segments and snapshots with impossible numbers in their names: above 2^53, or an end before the beginning. */
  readonly impossible: readonly string[];
  readonly sizes: ReadonlyMap<string, number>;
}

export function closedSegmentName(first: number, last: number): string {
  return `${String(first).padStart(16, '0')}-${String(last).padStart(16, '0')}`;
}

export function openSegmentName(counter: number): string {
  return `open-${counter}`;
}

export function snapshotName(term: number, index: number, timestamp: bigint): string {
  return `snapshot-${term}-${index}-${timestamp}`;
}

export function snapshotMetaName(name: string): string {
  return `${name}.meta`;
}

/**
 * Whether a file may hold data that had been deleted by entry `index`: a segment with an entry up to there, or an earlier
 * snapshot. Temporary files count, too. An open segment does not, since its name does not tell.
 */
export function predates(name: string, index: number): boolean {
  const own = name.startsWith(TEMPORARY_PREFIX) ? name.slice(TEMPORARY_PREFIX.length) : name;
  return Number(SEGMENT.exec(own)?.[1]) <= index || Number(SNAPSHOT.exec(own)?.[3]) < index;
}

export function totalBytes(files: readonly FileInfo[]): number {
  return files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

export function sortListing(files: readonly FileInfo[]): DirectoryListing {
  const sizes = new Map<string, number>();
  for (const file of files) {
    if (file.name.length <= NAME_LENGTH_MAX) sizes.set(file.name, file.sizeBytes);
  }
  const closed: ClosedSegment[] = [];
  const open: OpenSegmentFile[] = [];
  const snapshots: SnapshotFile[] = [];
  const leftovers: string[] = [];
  const impossible: string[] = [];
  for (const [name, sizeBytes] of sizes) {
    const segment = SEGMENT.exec(name);
    const openMatch = OPEN.exec(name);
    const snapshot = SNAPSHOT.exec(name);
    if (name.startsWith(TEMPORARY_PREFIX)) leftovers.push(name);
    else if (segment) {
      const [first, last] = [Number(segment[1]), Number(segment[2])];
      if (first < 1 || last < first || !Number.isSafeInteger(last)) impossible.push(name);
      else closed.push({ name, first, last, sizeBytes });
    } else if (openMatch) open.push({ name, counter: Number(openMatch[1]), sizeBytes });
    else if (snapshot) {
      const [data, term, index] = [snapshot[1], Number(snapshot[2]), Number(snapshot[3])];
      if (!sizes.has(data) || !sizes.has(snapshotMetaName(data))) leftovers.push(name);
      else if (name !== data) continue;
      else if (!Number.isSafeInteger(term) || !Number.isSafeInteger(index)) impossible.push(name);
      else snapshots.push({ name, term, index, timestamp: BigInt(snapshot[4]), sizeBytes });
    }
  }
  closed.sort((a, b) => a.first - b.first || a.last - b.last);
  open.sort((a, b) => a.counter - b.counter);
  // Sort from oldest to newest (disk-format.md §6.1).
  snapshots.sort(
    (a, b) => a.term - b.term || a.index - b.index || Number(a.timestamp - b.timestamp),
  );
  return { closed, open, snapshots, leftovers, impossible, sizes };
}
