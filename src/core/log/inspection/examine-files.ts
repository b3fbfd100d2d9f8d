import { type Disk, DiskError, QuorateError } from '../../../common/base/index.ts';
import type { DirectoryListing } from '../files/file-names.ts';
import { readWhole } from '../files/whole-file.ts';
import { readClosedSegment, scanOpenSegment } from '../segments/segment-scan.ts';
import { loadSnapshotInfo, verifySnapshot } from '../snapshots/snapshot-reader.ts';

export interface ExaminedFile {
  readonly name: string;
  readonly sizeBytes: number;
  /** A segment's first and last index; for a snapshot, both are its index. Both are 0 if there are no entries. */
  readonly first: number;
  readonly last: number;
  /** Why the file cannot be read; undefined = its checksums are right. */
  readonly problem: string | undefined;
}

/** Checks every segment, continuing past damaged ones. `after` is the last log index that the snapshot covers. */
export async function examineSegments(
  disk: Disk,
  listing: DirectoryListing,
  after: number,
): Promise<ExaminedFile[]> {
  const found: ExaminedFile[] = [];
  for (const segment of listing.closed) {
    found.push({ ...segment, problem: await problemOf(() => readClosedSegment(disk, segment)) });
  }
  // An open segment's name has no index, so assume that it follows the last closed segment or the snapshot.
  let next = (listing.closed.at(-1)?.last ?? after) + 1;
  for (const { name, sizeBytes } of listing.open) {
    let count = 0;
    const problem = await problemOf(async () => {
      const bytes = await readWhole(disk, { name, sizeBytes });
      count = scanOpenSegment(bytes, next, { directory: disk.path, file: name }).entries.length;
    });
    const range = count === 0 ? { first: 0, last: 0 } : { first: next, last: next + count - 1 };
    found.push({ name, ...range, sizeBytes, problem });
    next += count;
  }
  return found;
}

/** Verifies each snapshot by reading all of it. Skips the one named `known`, which is already verified. */
export async function examineSnapshots(
  disk: Disk,
  listing: DirectoryListing,
  known: string | undefined,
): Promise<ExaminedFile[]> {
  const found: ExaminedFile[] = [];
  for (const file of listing.snapshots) {
    const { name, sizeBytes, index } = file;
    const problem = await problemOf(async () => {
      if (name === known) return;
      await verifySnapshot(disk, await loadSnapshotInfo(disk, file, listing.sizes));
    });
    found.push({ name, first: index, last: index, sizeBytes, problem });
  }
  return found;
}

async function problemOf(read: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await read();
    return undefined;
  } catch (error) {
    if (error instanceof QuorateError || error instanceof DiskError) return error.message;
    throw error;
  }
}
