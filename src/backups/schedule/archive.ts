import { ignore } from '../../common/base/index.ts';
import { missingFile } from '../storage/catalogue.ts';
import { chainFrom, type LogEnd, type LogFile, logFilesIn, logOf } from '../storage/log-files.ts';
import { MANIFEST, type Manifest } from '../storage/manifest.ts';
import { type BackupStorage, isPublished, readManifest } from '../storage/storage.ts';

/** A backup with its archived log, as the destination has listed it. */
export interface Archive {
  readonly name: string;
  readonly manifest: Manifest;
  /** The last file of the log before any gap. */
  readonly last: LogFile | undefined;
  /** True if files with later entries were seen beyond a gap. */
  readonly hasGap: boolean;
}

/** 'missing' = there is no such backup; 'damaged' = it cannot be restored; 'unwanted' = it was made without a log. */
export type NoArchive = 'missing' | 'damaged' | 'unwanted';

/** Lists all files of a backup. Throws the read errors of the storage. */
export async function readArchive(
  storage: BackupStorage,
  name: string,
  signal: AbortSignal,
  known?: Manifest,
): Promise<Archive | NoArchive> {
  const folder = await storage.folder(name, signal);
  if (folder?.files.has(MANIFEST) !== true) return 'missing';
  const manifest =
    known ?? (await readManifest(storage, name, signal).catch(ignore('BACKUP_DAMAGED')));
  if (manifest === undefined || missingFile(folder, manifest)) return 'damaged';
  if (manifest.logAfter === undefined) return 'unwanted';
  const { chain, hasGap } = logOf([folder], manifest);
  return { name, manifest, last: chain.at(-1), hasGap };
}

/**
 * Like `readArchive`, but cheaper, since a long log has thousands of files: it lists only the last known one and those
 * whose names sort after it. That misses files once the index gets another digit, so all are listed if the log has not
 * reached the entry `expected`. They are also listed if known entries are gone, as from an older copy of the destination.
 */
export async function extendArchive(
  storage: BackupStorage,
  archive: Archive,
  expected: number,
  signal: AbortSignal,
): Promise<Archive | NoArchive> {
  const { name, manifest, last: known } = archive;
  // An idle member expects no more entries, but must notice if another cluster continues its log (LINE).
  const isNextSorted = known && String(known.last + 1).length === String(known.first).length;
  const newer = isNextSorted
    ? await storage.folder(name, signal, known.name.slice(0, -1))
    : undefined;
  if (known !== undefined && newer !== undefined) {
    const last = chainFrom(logFilesIn(newer), known.first).at(-1);
    // A listing that is cut off before the manifest does not show whether the backup still exists.
    const exists = newer.files.has(MANIFEST) || (await isPublished(storage, name, signal));
    const isCurrent = last !== undefined && last.last >= Math.max(known.last, expected);
    if (isCurrent && exists) return { name, manifest, last, hasGap: false };
  }
  return await readArchive(storage, name, signal, manifest);
}

export function endOf({ manifest, last }: Archive): LogEnd {
  return last ?? { last: manifest.logAfter ?? 0, name: '' };
}

/**
 * Returns the last entry that every database has after a restore, if the log of the backup ends at `end`. A log that
 * ends before all databases had been copied is not applied.
 */
export function restorableIndex({ index, logAfter = 0 }: Manifest, end: number): number {
  return end >= index ? end : logAfter;
}
