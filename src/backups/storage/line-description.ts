import { namesText } from '../../common/base/index.ts';
import { commitTimeOf } from '../../common/wire/index.ts';
import { foldersOfCluster } from './catalogue.ts';
import { linesWithBackups } from './line-listing.ts';
import { partingOf, partingText } from './line-parting.ts';
import { linesBefore } from './lines.ts';
import { type ArchiveReader, isWriteTo, readLogFile } from './log-entries.ts';
import { type LogFile, logFilesIn } from './log-files.ts';
import { MANIFEST } from './manifest.ts';
import { type BackupFolder, readManifest } from './storage.ts';

/** Number of log files in which the newest write is looked for. An idle cluster archives only entries of its own. */
const SEARCHED_FILES = 8;

/** Describes the backups of a cluster, or of one of its lines, so that an operator can recognise it. Never rejects. */
export async function describeBackups(
  { storage }: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  const own = foldersOfCluster(folders, line).filter(
    ({ files, isForbidden }) => files.has(MANIFEST) || isForbidden,
  );
  const [oldest, newest] = [own[0], own[own.length - 1]];
  const [first, last] = [oldest, newest].map(({ time }) => new Date(time).toISOString());
  const period =
    own.length === 1 ? `1 backup at ${last}` : `${own.length} backups from ${first} to ${last}`;
  const content = await readManifest(storage, newest.name, signal).then(
    ({ node, databases }) => {
      const bytes = databases.reduce((sum, each) => sum + each.bytes, 0);
      const names = namesText(databases.map(({ name }) => name));
      return `was taken by ${node} and has ${bytes.toLocaleString('en-US')} bytes in ${names}`;
    },
    () => 'cannot be read',
  );
  return `${period}; the newest ${content}`;
}

/** Like `describeBackups`, with what tells the lines of one cluster apart: the end of the log, and when they parted. */
export async function describeLine(
  reader: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  const content = await describeContent(reader, folders, line, signal);
  const earlier = linesBefore(linesWithBackups(folders), line).at(-1);
  if (earlier === undefined) return content;
  const parting = await partingOf(reader, folders, { earlier, later: line }, signal);
  return parting === undefined ? content : `${content}; ${partingText(parting)}`;
}

async function describeContent(
  reader: ArchiveReader,
  folders: readonly BackupFolder[],
  line: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  const backups = await describeBackups(reader, folders, line, signal);
  const files = foldersOfCluster(folders, line)
    .flatMap(logFilesIn)
    .sort((one, other) => other.last - one.last);
  const end = files.at(0);
  if (end === undefined) return backups;
  const log = `${backups}; its log ends at entry ${end.last} (${new Date(end.time).toISOString()})`;
  const writtenAt = await newestWriteIn(reader, files.slice(0, SEARCHED_FILES), signal).catch(
    () => undefined,
  );
  if (writtenAt === undefined) return log;
  return `${log}; its newest write is from ${new Date(writtenAt).toISOString()}`;
}

/** `files` begin with the latest. Returns undefined if they have no write, or one of them cannot be read. */
async function newestWriteIn(
  reader: ArchiveReader,
  files: readonly LogFile[],
  signal: AbortSignal | undefined,
): Promise<number | undefined> {
  for (const file of files) {
    const content = await readLogFile(reader, file, signal);
    if (content === undefined) return undefined;
    const write = [...content.entries.values()].findLast((entry) => isWriteTo(entry, () => true));
    if (write !== undefined) return commitTimeOf(write.data) ?? file.time;
  }
  return undefined;
}
