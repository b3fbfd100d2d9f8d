import { backupsOfLine, clustersIn, foldersOfCluster, lastIndexIn } from './catalogue.ts';
import { linesBefore, linesOf } from './lines.ts';
import { type ArchiveReader, compareEntries } from './log-entries.ts';
import { logFilesIn } from './log-files.ts';
import { type Branch, MANIFEST } from './manifest.ts';
import { type BackupFolder, usableManifest } from './storage.ts';

// A reverted cluster and a started copy of a cluster both begin a new line, and neither can tell which of the two it is.
// The difference shows afterwards: the line that a revert has left never grows again (LINE).

/** Returns the record for the next backup of a line; undefined = there is no earlier line. Throws read errors. */
export async function branchFor(
  reader: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal,
): Promise<Branch | undefined> {
  const parents = parentsOf(folders, line);
  if (parents.length === 0) return undefined;
  return (await branchOf(reader, folders, line, signal)) ?? { parents };
}

/** Returns the lines before `line`, and where each ends now. */
function parentsOf(folders: readonly BackupFolder[], line: string): Branch['parents'] {
  return linesBefore(linesWithBackups(folders), line).map((parent) => {
    const ends = foldersOfCluster(folders, parent).map(lastIndexIn);
    return { line: parent, end: ends.reduce((one, other) => Math.max(one, other)) };
  });
}

/** Returns the lines of the same cluster that began after `line` and have a backup, the oldest first. */
export function linesAfter(folders: readonly BackupFolder[], line: string): string[] {
  const lines = linesOf([...linesWithBackups(folders), line], line);
  return lines.slice(lines.indexOf(line) + 1);
}

function linesWithBackups(folders: readonly BackupFolder[]): string[] {
  return clustersIn(folders.filter(({ files }) => files.has(MANIFEST)));
}

/**
 * Returns the earlier lines that have grown since `line` began, and so belong to another running cluster. Returns
 * undefined if no backup of `line` records its beginning. Throws the read errors of the storage.
 */
export async function liveParentsOf(
  reader: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal | undefined,
): Promise<readonly string[] | undefined> {
  const parents = parentsOf(folders, line);
  if (parents.length === 0) return [];
  const branch = await branchOf(reader, folders, line, signal);
  if (branch === undefined) return undefined;
  const anchor = new Map(branch.anchor && [[branch.anchor.index, branch.anchor.checksum]]);
  const live: string[] = [];
  for (const parent of parents) {
    const before = branch.parents.find((each) => each.line === parent.line);
    if (parent.end <= (before?.end ?? 0)) continue;
    // If a line begins without a revert, its own members archive into the parent until they hear of it.
    const files = foldersOfCluster(folders, parent.line).flatMap(logFilesIn);
    const equal = await compareEntries(reader, files, anchor, signal);
    if (equal === 'different' || equal.size === 0) live.push(parent.line);
  }
  return live;
}

/** Each backup repeats the record, but a member of an older release leaves it out. */
async function branchOf(
  { storage }: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal | undefined,
): Promise<Branch | undefined> {
  for (const { name } of backupsOfLine(folders, line).reverse()) {
    const manifest = await usableManifest(storage, name, signal);
    if (manifest?.branch !== undefined) return manifest.branch;
  }
  return undefined;
}
