import { parseBackupName } from '../../common/base/index.ts';
import { MANIFEST, type Manifest } from './manifest.ts';
import type { BackupFolder, BackupStorage } from './storage.ts';

/**
 * A file of backed-up Raft entries, such as `log-1735-1800-2026-12-20T140512.250Z.gz`. It is stored in the folder of
 * the backup that was the newest when the file was written.
 */
export interface LogFile {
  readonly folder: string;
  readonly name: string;
  /** Raft log indexes of the first and the last entry in the file. */
  readonly first: number;
  readonly last: number;
  /** All entries in the file were committed before this moment, in ms since 1970. */
  readonly time: number;
}

/** Last Raft index that a backup covers, and the name of the log file with it ('' if there is no log file yet). */
export type LogEnd = Pick<LogFile, 'last' | 'name'>;

const NAME = /^log-(\d{1,15})-(\d{1,15})-(\d{4}-\d\d-\d\dT)(\d\d)(\d\d)(\d\d\.\d{3}Z)\.gz$/;

export function logFileName({ first, last, time }: Omit<LogFile, 'folder' | 'name'>): string {
  const moment = new Date(time).toISOString().replaceAll(':', '');
  return `log-${first}-${last}-${moment}.gz`;
}

/** Whether a file belongs to the backup log. Partly written files count, too. */
export function isLogFile(name: string): boolean {
  return parseLogFileName('', name.replace(/\.[0-9a-f]{8}\.partial$/, '')) !== undefined;
}

/** Returns undefined if this is not the name of a log file. */
export function parseLogFileName(folder: string, name: string): LogFile | undefined {
  const [, first, last, day, hour, minute, second] = NAME.exec(name) ?? [];
  const time = Date.parse(`${day}${hour}:${minute}:${second}`);
  if (Number.isNaN(time)) return undefined;
  return { folder, name, first: Number(first), last: Number(last), time };
}

/**
 * Selects files that contain every entry from `first` on, as far as they exist. Some files overlap: a file is written
 * again when it has grown, and two members may write the log for a while.
 */
export function chainFrom(files: readonly LogFile[], first: number): readonly LogFile[] {
  // Break ties by name, so that all members select the same files in whatever order the storage lists them.
  const sorted = [...files].sort(
    (one, other) => one.first - other.first || (one.name < other.name ? -1 : 1),
  );
  const chain: LogFile[] = [];
  let next = first;
  let best: LogFile | undefined;
  for (const file of sorted) {
    if (file.first > next) {
      if (best === undefined) break;
      chain.push(best);
      next = best.last + 1;
      best = undefined;
      if (file.first > next) break;
    }
    if (file.last >= next && file.last > (best?.last ?? 0)) best = file;
  }
  return best === undefined ? chain : [...chain, best];
}

export function logFilesIn({ name, files }: BackupFolder): readonly LogFile[] {
  return [...files.keys()].flatMap((file) => parseLogFileName(name, file) ?? []);
}

/**
 * Calls `read` with the name of a log file. If the cluster is still running, the file may be gone: every few seconds a
 * growing file is replaced by a longer one with a new name. That one is then read instead.
 */
export async function followGrowth<T>(
  storage: BackupStorage,
  file: LogFile,
  signal: AbortSignal | undefined,
  read: (name: string) => Promise<T>,
): Promise<T> {
  const { folder, first, last } = file;
  for (let { name } = file; ;) {
    try {
      return await read(name);
    } catch (error) {
      const listed = await storage.folder(folder, signal);
      if (listed === undefined || listed.files.has(name)) throw error;
      const grown = logFilesIn(listed).find((other) => other.first <= first && other.last >= last);
      if (grown === undefined) throw error;
      name = grown.name;
    }
  }
}

/** The log files that were stored after a backup, for point-in-time restores. */
export interface StoredLog {
  /** Files that cover the log from its beginning without a gap, in order. */
  readonly chain: readonly LogFile[];
  /** True if some entries are missing after the files in `chain`, while files with later entries exist. */
  readonly hasGap: boolean;
}

/**
 * Returns the log of a backup, from its own folder and those of later backups. An earlier folder counts only where its
 * log reaches further, as it does until its writer has heard of the new backup: its files may need an older key.
 * Only indexes decide here. `provenLogOf` checks that such a folder is of the same history.
 */
export function logOf(folders: readonly BackupFolder[], manifest: Manifest): StoredLog {
  const { logAfter, index } = manifest;
  if (logAfter === undefined) return { chain: [], hasGap: false };
  const indexOf = ({ name }: BackupFolder): number => parseBackupName(name)?.index ?? index;
  const isEarlier = (folder: BackupFolder): boolean => indexOf(folder) < index;
  const own = folders.filter((folder) => !isEarlier(folder)).flatMap(logFilesIn);
  const start = chainFrom(own, logAfter + 1);
  const earlier = folders.filter(isEarlier).flatMap(logFilesIn);
  const rest = chainFrom([...own, ...earlier], (start.at(-1)?.last ?? logAfter) + 1);
  const chain = [...start, ...rest];
  const end = chain.at(-1)?.last ?? logAfter;
  // An unfinished upload has entries from after its own beginning. That the log has not come so far yet is no gap.
  const finished = folders.filter(
    (folder) => indexOf(folder) === index || (!isEarlier(folder) && folder.files.has(MANIFEST)),
  );
  return { chain, hasGap: finished.flatMap(logFilesIn).some(({ last }) => last > end) };
}

/**
 * Takes timestamps in log order, and returns for each whether its clock seems to have been right, which is assumed for
 * the longest non-decreasing subsequence. Of two equally long subsequences the one with later times wins, so that a
 * point-in-time restore stops too early rather than too late.
 */
export function steadyTimes(times: readonly number[]): readonly boolean[] {
  /** `begins[n]` is the start index of the non-decreasing subsequence of length n + 1 with the latest first time. */
  const begins: number[] = [];
  const next = times.map(() => -1);
  for (let i = times.length - 1; i >= 0; i--) {
    let low = 0;
    let high = begins.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (times[begins[middle]] >= times[i]) low = middle + 1;
      else high = middle;
    }
    if (low > 0) next[i] = begins[low - 1];
    begins[low] = i;
  }
  const steady = times.map(() => false);
  for (let i = begins.at(-1) ?? -1; i >= 0; i = next[i]) steady[i] = true;
  return steady;
}
