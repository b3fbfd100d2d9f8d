import { ignore } from '../../common/base/index.ts';
import { backupsOfLine, clustersIn, foldersOfCluster, lastIndexIn } from './catalogue.ts';
import { readDecision } from './decisions.ts';
import { endWhenBegun, type LineListing, type ListedLine } from './line-verdict.ts';
import { linesBefore, linesOf } from './lines.ts';
import { type ArchiveReader, compareEntries } from './log-entries.ts';
import { logFilesIn } from './log-files.ts';
import { type Branch, MANIFEST } from './manifest.ts';
import { type BackupFolder, readManifest } from './storage.ts';
import { ignoreUnreadable, isMissing } from './unreadable.ts';

/**
 * Collects what `judgeLines` needs to know about the cluster that has the line `name`. For a cluster with one line, it
 * reads nothing. Throws the read errors of the storage.
 */
export async function listLines(
  reader: ArchiveReader,
  folders: readonly BackupFolder[],
  name: string,
  signal: AbortSignal | undefined,
): Promise<LineListing> {
  const lines: ListedLine[] = [];
  for (const line of linesOf(linesWithBackups(folders), name)) {
    const branch = lines.length > 0 ? await branchOf(reader, folders, line, signal) : undefined;
    const anchor = typeof branch === 'object' ? branch.anchor : undefined;
    const known = new Map(anchor && [[anchor.index, anchor.checksum]]);
    const sameHistory: string[] = [];
    for (const earlier of lines.filter((each) => each.end > endWhenBegun(each, { branch }))) {
      // If a line begins without a revert, its own members archive into the earlier one until they hear of it. That
      // explains only the growth of their folder: another cluster may have gone further in a later one.
      const files = foldersOfCluster(folders, earlier.name)
        .filter((folder) => lastIndexIn(folder) === earlier.end)
        .flatMap(logFilesIn);
      const equal = await compareEntries(reader, files, known, signal);
      if (equal !== 'different' && equal.size > 0) sameHistory.push(earlier.name);
    }
    lines.push({ name: line, end: endOf(folders, line), branch, sameHistory });
  }
  return { lines, decision: await readDecision(reader.storage, folders, name, signal) };
}

/** Returns the record for the next backup of a line; undefined = there is no earlier line. Throws read errors. */
export async function branchFor(
  reader: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal,
): Promise<Branch | undefined> {
  const earlier = linesBefore(linesWithBackups(folders), line);
  if (earlier.length === 0) return undefined;
  const recorded = await branchOf(reader, folders, line, signal);
  if (typeof recorded === 'object') return recorded;
  return { parents: earlier.map((parent) => ({ line: parent, end: endOf(folders, parent) })) };
}

/** A folder that this user cannot read may well be a backup. */
export function linesWithBackups(folders: readonly BackupFolder[]): string[] {
  return clustersIn(folders.filter(({ files, isForbidden }) => files.has(MANIFEST) || isForbidden));
}

function endOf(folders: readonly BackupFolder[], line: string): number {
  return foldersOfCluster(folders, line).reduce((end, each) => Math.max(end, lastIndexIn(each)), 0);
}

/** Each backup repeats the record, except those that releases up to 0.5.0 have made. */
export async function branchOf(
  { storage }: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal | undefined,
): Promise<ListedLine['branch']> {
  const backups = backupsOfLine(folders, line);
  let isUnreadable = backups.length === 0;
  for (const { name } of backups.reverse()) {
    const manifest = await readManifest(storage, name, signal)
      .catch(ignore('BACKUP_DAMAGED'))
      .catch((error: unknown) => {
        isUnreadable = true;
        // The maker of the previous backup may have removed this one since the listing.
        return isMissing(error) ? undefined : ignoreUnreadable(error);
      });
    if (manifest?.branch !== undefined) return manifest.branch;
  }
  return isUnreadable ? 'unreadable' : undefined;
}
