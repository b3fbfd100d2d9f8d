import { type Disk, type Logger, silent } from '../../common/base/index.ts';
import { DurableLog } from './durable-log.ts';
import { CountingDisk } from './files/counting-disk.ts';
import { oldFileRemover } from './files/old-files.ts';
import { applyCleanup } from './loading/apply-cleanup.ts';
import { type LoadedDirectory, loadDirectory, type Recovered } from './loading/load-directory.ts';
import { diskFailure, withDiskErrors } from './log-errors.ts';
import type { SnapshotSink } from './snapshots/snapshot-reader.ts';
import { finishRecovery } from './state-files/recovery-file.ts';

/** Size of a segment file, unless one batch needs more (disk-format.md §4.1). */
const SEGMENT_BYTES = 8 * 1024 * 1024;

interface LogOptions {
  /** Size of a segment file, a multiple of 512. Tests and simulations use small ones. */
  readonly segmentBytes?: number | undefined;
  /** The result of `findLog`, if the caller has already read the directory while holding its lock. */
  readonly found?: LoadedDirectory | undefined;
  /** Receives the content of the newest snapshot while the directory is read. Unused if `found` is given. */
  readonly sink?: SnapshotSink | undefined;
  /** Receives warnings: discarded torn writes, unusable snapshots, possibly lost entries, old files that stay. */
  readonly log?: Logger;
}

/**
 * Locks the directory, reads it, and cleans up after a crash, keeping every acknowledged write (L2). If there is damage
 * that a crash cannot explain, it changes nothing. Throws DIRECTORY_LOCKED, LOG_DAMAGED, FORMAT_UNSUPPORTED, DISK_FULL,
 * DISK_FAILED.
 */
export async function openLog(
  disk: Disk,
  options: LogOptions = {},
): Promise<{ readonly log: DurableLog; readonly recovered: Recovered }> {
  const counting = new CountingDisk(disk);
  const lock = await withDiskErrors(disk.lock(), 'locking the data directory');
  try {
    const found = options.found ?? (await findLog(disk, options.sink));
    const { term, vote } = found;
    const removeOld = oldFileRemover(counting, options.log ?? silent);
    await applyCleanup(counting, found.cleanup, removeOld);
    await finishRecovery(counting, found.snapshot?.index ?? 0);
    for (const note of found.notes) options.log?.('warn', note, { directory: disk.path });
    const { segmentBytes = SEGMENT_BYTES } = options;
    const log = new DurableLog(counting, lock, found, segmentBytes, removeOld);
    // Persist a term that is known only from a log entry, because that entry may be truncated later.
    if (term > found.metadata.term) await log.persist([{ kind: 'metadata', term, vote }]);
    else if (!found.quarantined) await log.copyVoteToFloor();
    log.start();
    return { log, recovered: found };
  } catch (error) {
    await lock.release();
    throw diskFailure(error, 'opening the log');
  }
}

/** Reads the log without changing it. Hold the directory's lock until `openLog`, unless no node runs there. */
export function findLog(disk: Disk, sink?: SnapshotSink): Promise<LoadedDirectory> {
  return withDiskErrors(loadDirectory(disk, sink), 'reading the log');
}
