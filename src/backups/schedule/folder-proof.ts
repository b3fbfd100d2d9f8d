import { unlessAborted } from '../../common/platform/index.ts';
import type { LogEvidence } from '../../core/node/index.ts';
import { lastIndexIn, type NamedFolder } from '../storage/catalogue.ts';
import { type ArchiveReader, compareEntries, readLogFile } from '../storage/log-entries.ts';
import { logFilesIn } from '../storage/log-files.ts';
import { usableManifest } from '../storage/storage.ts';
import type { ComparedEnd } from './history-verdict.ts';
import type { BackedUpNode } from './make-backup.ts';

type Prover = ArchiveReader & { readonly node: Pick<BackedUpNode, 'logEvidence'> };

export interface FolderProof extends ComparedEnd, Pick<LogEvidence, 'recoveredAt'> {
  /** The last entry that was found equal in both; 0 = none. */
  readonly equalUpTo: number;
}

/**
 * Collects what `judgeHistory` needs: it compares a node's log with the folder whose log the node would continue, and with
 * the one of the `line` that reaches furthest. `recorded` names the newest backup that the cluster has recorded. Throws
 * the read errors of the storage.
 */
export async function proveLine(
  context: Prover,
  line: readonly NamedFolder[],
  continued: NamedFolder | undefined,
  recorded: string | undefined,
  signal: AbortSignal,
): Promise<FolderProof[]> {
  const furthest = line.reduce(
    (best, each) => (lastIndexIn(each) > lastIndexIn(best) ? each : best),
    continued,
  );
  const proofs: FolderProof[] = [];
  for (const folder of new Set([continued, furthest])) {
    // The record of a backup is a part of this history, and so vouches for the entries in that backup.
    if (folder === undefined || (folder.name === recorded && lastIndexIn(folder) <= folder.index))
      continue;
    proofs.push(await proveFolder(context, folder, signal));
  }
  return proofs;
}

/** Compares the last entries of a folder with a node's log (LINE). Throws the read errors of the storage. */
export async function proveFolder(
  context: Prover,
  folder: NamedFolder,
  signal: AbortSignal,
): Promise<FolderProof> {
  const end = lastIndexIn(folder);
  const files = logFilesIn(folder);
  const own = await unlessAborted(context.node.logEvidence(end), signal);
  const { applied, checksums, recoveredAt } = own;
  const isCompacted = files.some(({ last }) => last === end) && !checksums.has(end);
  const proof = { end, applied, recoveredAt, isCompacted };
  const equal = await compareEntries(context, files, checksums, signal);
  if (equal === 'different' || (await isGivenUp(context, folder, own, signal)))
    return { ...proof, isEqual: false, equalUpTo: 0 };
  const isEqual = equal.has(end) || (await matchesRecords(context, folder, own, signal));
  return { ...proof, isEqual, equalUpTo: Math.max(0, ...equal.keys()) };
}

/** Whether the folder ends with an entry that the node's last recovery has given up. */
async function isGivenUp(
  context: Prover,
  folder: NamedFolder,
  { recovery }: LogEvidence,
  signal: AbortSignal,
): Promise<boolean> {
  const end = lastIndexIn(folder);
  if (recovery === undefined || end >= recovery.index) return false;
  if (end > recovery.lastIndex) return true;
  // A longer log of an earlier term ends in entries that were never committed.
  const file = logFilesIn(folder).find(({ last }) => last === end);
  const content = file && (await readLogFile(context, file, signal));
  return (content?.entries.get(end)?.term ?? 0) > recovery.lastTerm;
}

/** Compares the end of a folder without its log entries; undefined = that is not possible either. */
async function matchesRecords(
  context: Prover,
  folder: NamedFolder,
  own: LogEvidence,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const end = lastIndexIn(folder);
  const files = logFilesIn(folder);
  // A backup during which nothing was written has no log yet, and ends at its anchor.
  if (files.length === 0 && own.checksums.has(end)) {
    const anchor = (await usableManifest(context.storage, folder.name, signal))?.anchor;
    if (anchor?.index === end) return anchor.checksum === own.checksums.get(end);
  }
  for (const archived of [own.archived, own.archiving]) {
    const file = files.find(({ last, time }) => last === end && time === archived?.time);
    if (file === undefined || archived?.last !== end) continue;
    // The name must suffice if the file is damaged or unreadable, or release 0.5.0 has recorded it.
    const content = archived.checksum === 0 ? undefined : await readLogFile(context, file, signal);
    const isOther = content?.entries.has(end) === true && content.checksum !== archived.checksum;
    if (!isOther) return true;
  }
  return undefined;
}
