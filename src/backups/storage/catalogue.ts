import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type BackupName,
  compareBackups,
  messageOf,
  parseBackupName,
  parseLine,
  QuorateError,
} from '../../common/base/index.ts';
import { inParallel } from '../../common/platform/index.ts';
import type { S3Options } from '../options.ts';
import { isDecision } from './decisions.ts';
import { logFilesIn, logOf, steadyTimes } from './log-files.ts';
import { backupName, MANIFEST, type Manifest, parseManifest } from './manifest.ts';
import { openStorage } from './open-storage.ts';
import { S3_URL } from './s3-options.ts';
import type { BackupFolder, BackupStorage } from './storage.ts';
import { ignoreUnreadable } from './unreadable.ts';

/** Number of manifests that are read at the same time. */
const AT_ONCE = 16;

/** Maximum number of folders that a message lists as not being backups. An S3 bucket may have very many. */
const SKIPPED_MAX = 10;

/** The state to restore: that at a time in ms since 1970, or that after a log entry. */
export type RestoreTarget = number | { readonly index: number };

/** A backup folder, as it is listed for a user who wants to restore. */
export interface ListedBackup extends Partial<Pick<Manifest, 'time' | 'node' | 'databases'>> {
  readonly name: string;
  /** Latest time that the Raft entries stored with this backup can restore, in ms since 1970; undefined = none. */
  readonly loggedTo?: number | undefined;
  /** Reason why the backup cannot be restored; undefined = it can. */
  readonly problem: string | undefined;
}

/** The backup selected for a restore. Its folder has a manifest; its files have not been checked yet. */
export interface ChosenBackup {
  readonly name: string;
  /** The previous and the next backup of the same cluster. */
  readonly previous: string | undefined;
  readonly next: BackupName | undefined;
  /** Folders that are not complete backups, with the reason. */
  readonly skipped: readonly string[];
}

/** A folder that is named like a backup, with the parts of that name. The backup may be incomplete. */
export type NamedFolder = BackupFolder & BackupName;

/** What to restore from: a directory or bucket with many backups, or one backup that the user has named. */
export interface BackupSource {
  readonly storage: BackupStorage;
  /** The source as the user wrote it, for messages. */
  readonly from: string;
  /** True if the user has named one backup. */
  readonly isOne: boolean;
  /** Lists backup folders. If the user named one backup, lists only that, or with `at` all backups of its cluster. */
  folders(signal?: AbortSignal, at?: RestoreTarget): Promise<readonly BackupFolder[]>;
}

/** Opens a directory or bucket with backups (as in `--backup-to`), or one backup in it. Throws OPTIONS. */
export async function openSource(
  from: string,
  s3: S3Options | undefined,
  encryptionKey?: string,
): Promise<BackupSource> {
  const [, parent, name] = /^(?:(.*)[/\\])?([^/\\]+)[/\\]*$/s.exec(from) ?? [];
  const one = parseBackupName(name ?? '');
  const isOne = one !== undefined;
  const manifest = join(from, MANIFEST);
  if (!isOne && !S3_URL.test(from) && existsSync(manifest)) {
    const right = backupName(parseManifest(readFileSync(manifest, 'utf8'), manifest));
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `the folder of the backup ${from} was renamed: rename it back to ${right}, and use that name`,
    );
  }
  const whole = isOne ? (parent ?? '.') || '/' : from;
  const storage = await openStorage({ to: whole, s3, encryptionKey });
  return {
    storage,
    from: whole,
    isOne,
    folders: async (signal, at) => {
      const folders = await storage.folders(signal);
      if (one === undefined) return folders;
      if (at === undefined) return folders.filter((folder) => folder.name === name);
      return foldersOfCluster(folders, one.cluster);
    },
  };
}

/** Lists all backups, the oldest first. Reads only manifests, not databases. */
export async function listBackups(source: BackupSource): Promise<readonly ListedBackup[]> {
  const found = oldestFirst(await source.folders()).filter((folder) => !isDecision(folder));
  return await inParallel(found, AT_ONCE, (folder) => describeBackup(source.storage, folder));
}

async function describeBackup(storage: BackupStorage, folder: BackupFolder): Promise<ListedBackup> {
  const { name } = folder;
  const unnamed = problemOf(folder);
  if (unnamed !== undefined) return { name, problem: unnamed };
  try {
    const manifest = parseManifest(await storage.text(name, MANIFEST), MANIFEST);
    const loggedTo = logOf([folder], manifest).chain.at(-1)?.time;
    const { time, node, databases } = manifest;
    return { name, time, loggedTo, problem: missingFile(folder, manifest), node, databases };
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'BACKUP_DAMAGED')
      return { name, problem: error.message };
    ignoreUnreadable(error);
    return { name, problem: `is unreadable: ${messageOf(error)}` };
  }
}

/** Returns why a folder is not a usable backup, judging only by its name and file list; undefined = it may be. */
function problemOf({ name, files, isForbidden }: BackupFolder): string | undefined {
  if (parseBackupName(name) === undefined) {
    return name.endsWith('.partial')
      ? 'is still being written, or was interrupted'
      : 'is not a backup';
  }
  if (isForbidden === true) return 'cannot be read by this user';
  return files.has(MANIFEST) ? undefined : 'is still being written, or was interrupted';
}

/** Returns the names of the clusters and lines that have folders here, each once. */
export function clustersIn(folders: readonly BackupFolder[]): string[] {
  return [...new Set(folders.flatMap(({ name }) => parseBackupName(name)?.cluster ?? []))];
}

/** Returns the folders that are named like backups of this line, the oldest first. */
export function foldersOfCluster(folders: readonly BackupFolder[], cluster: string): NamedFolder[] {
  return namedFolders(folders)
    .filter((folder) => folder.cluster === cluster)
    .sort(compareBackups);
}

/** Like `foldersOfCluster`, without interrupted uploads. The last one is the backup that a restore takes. */
export function backupsOfLine(folders: readonly BackupFolder[], line: string): NamedFolder[] {
  return foldersOfCluster(folders, line).filter(({ files }) => files.has(MANIFEST));
}

function namedFolders(folders: readonly BackupFolder[]): NamedFolder[] {
  return folders.flatMap((folder) => {
    const name = parseBackupName(folder.name);
    return name === undefined ? [] : [{ ...folder, ...name }];
  });
}

/** Sorts any folders. Only dates relate different clusters, so each cluster's backups trade places among themselves. */
export function oldestFirst(folders: readonly BackupFolder[]): BackupFolder[] {
  const remaining = new Map<string, NamedFolder[]>();
  for (const folder of namedFolders(folders).sort(compareBackups).reverse()) {
    const { origin } = parseLine(folder.cluster);
    const ofCluster = remaining.get(origin) ?? [];
    ofCluster.push(folder);
    remaining.set(origin, ofCluster);
  }
  const byDate = folders.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  return byDate.map((folder) => {
    const { origin } = parseLine(parseBackupName(folder.name)?.cluster ?? '');
    return remaining.get(origin)?.pop() ?? folder;
  });
}

/** Returns the last entry that a restore could take from a folder; 0 = none. */
export function lastIndexIn(folder: NamedFolder | undefined): number {
  if (folder === undefined) return 0;
  const copied = folder.files.has(MANIFEST) ? folder.index : 0;
  return logFilesIn(folder).reduce((end, { last }) => Math.max(end, last), copied);
}

/** The databases whose files in a backup cannot be used, each with the reason, which reads on from the backup's name. */
export type LostFiles = ReadonlyMap<string, string>;

export function missingFiles({ files }: BackupFolder, manifest: Manifest): LostFiles {
  const lacking = manifest.databases.filter(({ file, bytes }) => files.get(file) !== bytes);
  return new Map(
    lacking.map(({ name, file }) => [name, `is damaged: ${file} is missing or truncated`]),
  );
}

/** Describes the first of the `missingFiles`; undefined = there is none. */
export function missingFile(folder: BackupFolder, manifest: Manifest): string | undefined {
  const [why] = missingFiles(folder, manifest).values();
  return why;
}

export function isMadeBy({ time, index }: BackupName, at: RestoreTarget | undefined): boolean {
  return at === undefined || (typeof at === 'number' ? time <= at : index <= at.index);
}

function targetText(at: RestoreTarget): string {
  return typeof at === 'number' ? new Date(at).toISOString() : `log index ${at.index}`;
}

/**
 * Selects the newest backup, or the last one before `at` that is not `misdated`. The backups among the folders must be
 * of one line. Throws BACKUP_NOT_FOUND.
 */
export function chooseBackup(
  folders: readonly BackupFolder[],
  from: string,
  at?: RestoreTarget,
  misdated: ReadonlySet<string> = new Set(),
): ChosenBackup {
  const skipped: string[] = [];
  const backups: NamedFolder[] = [];
  for (const folder of folders.filter((each) => !isDecision(each))) {
    const problem = problemOf(folder);
    const name = parseBackupName(folder.name);
    const named = name && { ...folder, ...name };
    if (problem !== undefined || named === undefined) skipped.push(`${folder.name} ${problem}`);
    else backups.push(named);
  }
  const rest = skipped.splice(SKIPPED_MAX).length;
  if (rest > 0) skipped.push(`and ${rest} more, which --list shows`);
  backups.sort(compareBackups);
  const dated = backups.filter(({ name }) => !misdated.has(name));
  const usable = typeof at === 'number' ? withoutSkewedClocks(dated) : backups;
  const earlier = usable.filter((backup) => isMadeBy(backup, at));
  const later = usable.filter((backup) => !isMadeBy(backup, at));
  const chosen = earlier.at(-1);
  if (chosen === undefined) {
    const when = at === undefined ? '' : ` from before ${targetText(at)}`;
    const others = skipped.length === 0 ? '' : `; ${skipped.join('; ')}`;
    const remedy =
      later.length > 0
        ? ''
        : '; to restore a file that quorate backup wrote, pass it as DATABASE=FILE';
    throw new QuorateError('BACKUP_NOT_FOUND', `${from} has no backup${when}${others || remedy}`);
  }
  const next = [...later, ...backups].find(({ index }) => index > chosen.index);
  return { name: chosen.name, previous: earlier.at(-2)?.name, next, skipped };
}

/** Leaves out backups made while a clock was wrong: their timestamps are out of order with their log indexes. */
function withoutSkewedClocks(backups: readonly NamedFolder[]): NamedFolder[] {
  const isRight = steadyTimes(backups.map(({ time }) => time));
  const last = isRight.lastIndexOf(true);
  return backups.filter((_, i) => isRight[i] || i > last);
}
