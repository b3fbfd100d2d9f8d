import {
  type Disk,
  must,
  PAGE_SIZE_BYTES,
  type Random,
  randomBelow,
} from '../../../src/common/base/index.ts';
import { CHECKPOINT_NAME, PAGES_NAME } from '../../../src/common/cluster/index.ts';
import { loadCheckpoint, sortListing } from '../../../src/core/log/index.ts';
import { readBatch } from '../../../src/core/log/segments/batch.ts';
import { type Files, filesOf } from './written-directory.ts';

/** Removes, cuts or overwrites a file, often near one of its ends. Returns what it did. */
export function damage(files: Map<string, Uint8Array>, name: string, random: Random): string {
  const below = (limit: number): number => randomBelow(random, Math.max(1, limit));
  const bytes = must(files.get(name)).slice();
  const near = below(Math.min(64, bytes.length));
  const at = [near, bytes.length - 1 - near][below(6)] ?? below(bytes.length);
  const part = bytes.subarray(at, at + [16, 512, 4096, 20_000][below(4)]);
  const kind = [
    'remove',
    'empty',
    'cut',
    'cut',
    'flip',
    'flip',
    'zeroes',
    'zeroes',
    'noise',
    'noise',
  ][below(10)];
  if (kind === 'flip') bytes[at] ^= 1 << below(8);
  if (kind === 'zeroes') part.fill(0);
  if (kind === 'noise') part.set(part.map(() => below(256)));
  if (kind === 'remove') files.delete(name);
  else files.set(name, bytes.subarray(0, { cut: at, empty: 0 }[kind]));
  return `${name}: ${kind} at ${at} (${part.length} bytes)`;
}

/**
 * The oracle: returns the last entry to which the unchanged bytes of a directory lead, if only one file is damaged. It
 * compares bytes with the `original`, and so needs neither checksums nor a search for batches.
 */
export async function intactReach(original: Disk, damaged: Files, format: 1 | 2): Promise<number> {
  const files = await filesOf(original);
  const isSame = (name: string, from?: number, to?: number): boolean => {
    const now = damaged.get(name)?.subarray(from, to);
    return now !== undefined && Buffer.compare(now, must(files.get(name)).subarray(from, to)) === 0;
  };
  const { closed, open, snapshots, sizes } = sortListing(await original.list());
  const intact = new Set<number>();
  let next = closed[0]?.first ?? must(snapshots.at(-1)).index + 1;
  // An open segment has no index in its name. Its entries are counted from an earlier file, or in format 2 back from
  // the committed entry, which is the last one here.
  let isCounted = damaged.has(must(closed.at(-1) ?? snapshots.at(-1)).name);
  for (const { name } of [...closed, ...open]) {
    const bytes = must(files.get(name));
    const isOpen = name.startsWith('open');
    const hasLandmark = format === 2 && name === open.at(-1)?.name;
    let at = 8;
    for (let batch = readBatch(bytes, at); batch.kind === 'batch'; batch = readBatch(bytes, at)) {
      const count = batch.entries.length;
      if (isOpen && !isSame(name, at, at + 16 + 16 * count)) isCounted = false;
      const isUsable =
        isSame(name, at, batch.end) && (!isOpen || isCounted || (hasLandmark && isSame(name, at)));
      for (let i = 0; i < count; i++, next++) if (isUsable) intact.add(next);
      at = batch.end;
    }
    if (isOpen && !isSame(name, at)) isCounted = false;
  }
  const bases = [0, ...snapshots.filter(({ name }) => isSame(name)).map(({ index }) => index)];
  const checkpoint = await loadCheckpoint(original, sizes);
  const hasPages = checkpoint?.databases.every(({ places }) =>
    places.every((place) =>
      isSame(PAGES_NAME, place * PAGE_SIZE_BYTES, (place + 1) * PAGE_SIZE_BYTES),
    ),
  );
  if (hasPages && isSame(CHECKPOINT_NAME)) bases.push(must(checkpoint).state.index);
  let reach = Math.max(...bases);
  while (intact.has(reach + 1)) reach++;
  return reach;
}
