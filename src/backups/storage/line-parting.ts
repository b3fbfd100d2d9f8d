// When two lines parted (LINE). The later line has no log from before its first backup, so the destination does not show
// the last entry that both have. It shows which entries they cannot share, and where a started copy would have begun.

import type { Entry } from '../../common/base/index.ts';
import { commitTimeOf } from '../../common/wire/index.ts';
import { backupsOfLine, foldersOfCluster } from './catalogue.ts';
import { branchOf } from './line-listing.ts';
import { selectorOf } from './lines.ts';
import { type ArchiveReader, readLogFile } from './log-entries.ts';
import { type LogFile, logFilesIn } from './log-files.ts';
import type { BackupFolder } from './storage.ts';

/** Times are in ms since 1970. */
export interface Parting {
  readonly earlier: string;
  readonly later: string;
  /** No write of the earlier line from this time on is in the later one. */
  readonly latest: number;
  /** The time of the earlier line's first write under its last leader before `latest`. A started copy elects a leader. */
  readonly electedAt: number | undefined;
}

/** An entry of the earlier line, with the time of the first write from there on. */
interface DatedEntry {
  readonly index: number;
  readonly term: number;
  readonly time: number;
}

/** Returns when two lines parted; undefined = that cannot be read. Never rejects. */
export async function partingOf(
  reader: ArchiveReader,
  folders: readonly BackupFolder[],
  { earlier, later }: Pick<Parting, 'earlier' | 'later'>,
  signal: AbortSignal | undefined,
): Promise<Parting | undefined> {
  const [first] = backupsOfLine(folders, later);
  if (first === undefined) return undefined;
  const read = async (file: LogFile): Promise<DatedEntry[]> =>
    datedEntries(file, (await readLogFile(reader, file, signal))?.entries ?? new Map());
  try {
    const branch = await branchOf(reader, folders, later, signal);
    const anchor = (typeof branch === 'object' && branch.anchor?.index) || first.index;
    const [oldest] = logOfLine(folders, later);
    const laterTerm = (oldest && (await read(oldest)).at(0)?.term) ?? Number.POSITIVE_INFINITY;
    const files = logOfLine(folders, earlier);
    const shareable = files.filter((file) => file.first <= anchor);
    // The later line began at its anchor, and terms never go back.
    const isApart = ({ index, term }: DatedEntry): boolean => index >= anchor || term > laterTerm;
    const { found, before } = await search(shareable, read, isApart);
    const end = files.findLast(({ last }) => last < anchor)?.time;
    const isOver = files.every(({ last }) => last < anchor);
    const latest = Math.min(first.time, found?.time ?? (isOver ? end : undefined) ?? first.time);
    const elected = before && (await search(shareable, read, ({ term }) => term >= before.term));
    const electedAt = elected?.before === undefined ? undefined : elected.found?.time;
    return {
      earlier,
      later,
      latest,
      electedAt: (electedAt ?? latest) < latest ? electedAt : undefined,
    };
  } catch {
    return undefined;
  }
}

export function partingText({ earlier, later, latest, electedAt }: Parting): string {
  const [one, other] = [earlier, later].map(selectorOf);
  const parted = `${one} and ${other} parted at ${new Date(latest).toISOString()} at the latest`;
  if (electedAt === undefined) return parted;
  return `${parted}, or already at ${new Date(electedAt).toISOString()} if the leader that ${one} got then was a started copy`;
}

function logOfLine(folders: readonly BackupFolder[], line: string): LogFile[] {
  return foldersOfCluster(folders, line)
    .flatMap(logFilesIn)
    .sort((one, other) => one.last - other.last);
}

function datedEntries(file: LogFile, entries: ReadonlyMap<number, Entry>): DatedEntry[] {
  let { time } = file;
  const backwards = [...entries].reverse().map(([index, { type, term, data }]) => {
    time = (type === 'command' ? commitTimeOf(data) : undefined) ?? time;
    return { index, term, time };
  });
  return backwards.reverse();
}

/** Finds the first entry that passes a test which all later ones pass too, and the entry before it. Reads few of the files. */
async function search(
  files: readonly LogFile[],
  read: (file: LogFile) => Promise<DatedEntry[]>,
  passes: (entry: DatedEntry) => boolean,
): Promise<{ readonly found: DatedEntry | undefined; readonly before: DatedEntry | undefined }> {
  let found: DatedEntry | undefined;
  let before: DatedEntry | undefined;
  for (let low = 0, high = files.length; low < high;) {
    const middle = (low + high) >>> 1;
    const entries = await read(files[middle]);
    const [passing, failing] = [entries.find(passes), entries.findLast((each) => !passes(each))];
    found = passing ?? found;
    before = failing ?? before;
    if (passing !== undefined && failing !== undefined) break;
    if (passing === undefined) low = middle + 1;
    else high = middle;
  }
  return { found, before };
}
