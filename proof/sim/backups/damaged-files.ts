import { MANIFEST } from '../../../src/backups/index.ts';
import { Violation } from '../invariants/violation.ts';
import { type BackupCluster, ROW_BYTES } from './backup-cluster.ts';
import type { Damage } from './bucket.ts';

export const TARGETS = ['first log file', 'last log file', 'database', 'manifest'] as const;
export type Target = (typeof TARGETS)[number];

/** Time in which some member reports the damage. */
const NOTICE_MS = 45_000;
/** Time in which a restore has everything again. It includes the pause after earlier damage. */
const REPAIR_MS = 150_000;
const SETTLE_MS = 120_000;
/** Time in which the last write reaches the bucket, and all members see it there. */
const ARCHIVE_MS = 18_000;
/** A few such rows fill a log file. */
const LARGE_ROW_BYTES = 150_000;
/** With many more, a backup would take longer than its period, and one would always be in progress. */
const LARGE_ROWS_MAX = 30;

/**
 * INTACT: damages a file of the newest backup of a healthy cluster. Some member must soon report that, with its real
 * cause, and go on doing so until a restore has all writes again. Resolves to the problems that were reported.
 */
export async function damageFile(
  cluster: BackupCluster,
  target: Target,
  damage: Damage,
): Promise<readonly string[]> {
  const { bucket, promises } = cluster;
  await prepare(cluster, target);
  const folder = newestOf(cluster);
  const file = fileOf(cluster, target);
  const reported = new Set<string>();
  if (file !== undefined && cluster.isSettled) {
    const writes = promises.writes.at(-1)?.id ?? 0;
    const archivedEnd = Math.max(0, ...logFiles(cluster).map(lastEntry));
    bucket.damage(`${folder}/${file}`, damage);
    promises.vandalized([folder]);
    promises.damaged.set(folder, file);
    const isRepaired = (): boolean => {
      for (const problem of cluster.problems) reported.add(problem);
      // A restore may get by with the previous backup. Only a log file can be written again or be superfluous.
      const isReplaced = newestOf(cluster) !== folder || file.startsWith('log-');
      return isReplaced && (promises.oldestUnsaved?.id ?? Number.POSITIVE_INFINITY) > writes;
    };
    const isUnreported = (): boolean =>
      cluster.problems.length === 0 && cluster.isSettled && newestOf(cluster) === folder;
    await cluster.until(isRepaired, NOTICE_MS);
    await cluster.until(() => isRepaired() || isUnreported(), REPAIR_MS);
    const what = `after "${damage}" of ${file}, the members said: ${[...reported].join('; ') || 'nothing'}`;
    if (!isRepaired()) throw new Violation('INTACT', `the backup stays damaged: ${what}`);
    if ([...reported].some((problem) => blamesSpeedWrongly(problem, archivedEnd)))
      throw new Violation('INTACT', `a wrong cause: ${what}`);
  }
  cluster.isWriting = true;
  return [...reported];
}

/**
 * Whether a problem calls the destination slow for what the damage has done. Simulated nodes compact their logs within
 * seconds, so the archiver can really be too slow for an entry, but not for one up to `archivedEnd`, which it had stored.
 */
function blamesSpeedWrongly(problem: string, archivedEnd: number): boolean {
  const [, compacted = '0'] = /log entry (\d+) was compacted away/.exec(problem) ?? [];
  return problem.includes('too slow') && Number(compacted) <= archivedEnd;
}

/** Makes sure that the file is not one that the archiver is about to replace anyway. */
async function prepare(cluster: BackupCluster, target: Target): Promise<void> {
  if (target === 'first log file') {
    cluster.rowBytes = LARGE_ROW_BYTES;
    const { writes } = cluster.promises;
    const writesMax = writes.length + LARGE_ROWS_MAX;
    const hasTwoFiles = (): boolean => new Set(logFiles(cluster).map(firstEntry)).size > 1;
    await cluster.until(() => hasTwoFiles() || writes.length >= writesMax, SETTLE_MS);
    cluster.rowBytes = ROW_BYTES;
    await cluster.until(hasTwoFiles, SETTLE_MS);
  }
  cluster.isWriting = target !== 'last log file';
  await cluster.advance(ARCHIVE_MS);
  await cluster.until(() => cluster.isSettled, SETTLE_MS);
}

function fileOf(cluster: BackupCluster, target: Target): string | undefined {
  if (target === 'manifest') return MANIFEST;
  if (target === 'database') return 'a.sqlite';
  return logFiles(cluster).at(target === 'first log file' ? 0 : -1);
}

function newestOf({ members }: BackupCluster): string {
  return members[0].report?.last ?? '';
}

function logFiles(cluster: BackupCluster): readonly string[] {
  const files = cluster.folders.get(newestOf(cluster)) ?? [];
  return files
    .filter((file) => file.startsWith('log-'))
    .sort((one, other) => firstEntry(one) - firstEntry(other));
}

function firstEntry(logFile: string): number {
  return Number(logFile.split('-')[1]);
}

function lastEntry(logFile: string): number {
  return Number(logFile.split('-')[2]);
}
