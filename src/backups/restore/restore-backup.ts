import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import {
  codeOf,
  matchesDatabase,
  messageOf,
  parseBackupName,
  QuorateError,
  sizeText,
} from '../../common/base/index.ts';
import { inParallel } from '../../common/platform/index.ts';
import { checkFiles, sharedCounter } from '../files/check-files.ts';
import { openDatabaseFile } from '../files/database-file.ts';
import type { RestoreOptions, RestoreResult, S3Options } from '../options.ts';
import { type LostFiles, openSource, type RestoreTarget } from '../storage/catalogue.ts';
import { decryptedPath, openBackupFile } from '../storage/encrypted-files.ts';
import { MANIFEST, type Manifest } from '../storage/manifest.ts';
import { temporaryFailure } from '../storage/temporary-directory.ts';
import { type BuildProgress, bytesStep, writingStep } from './build-progress.ts';
import type { ChosenSource } from './choose-cluster.ts';
import { refuseEarly, type SizeRefusal } from './early-refusal.ts';
import { checkEncryptionIsKept } from './kept-encryption.ts';
import { fillNewDirectory } from './new-directory.ts';
import { isoOf, type LoggedBackup, latestDate, optionsFor } from './read-log.ts';
import { restoreDatabases } from './restore-databases.ts';
import { findRestorePoint, type RestorePoint } from './restore-point.ts';
import { rollForward } from './roll-forward.ts';

const PARALLEL = 8;
/** If the archived log has not reached a time this close to the present, it probably will in a moment. */
const RECENT_MS = 60_000;

/** The path of a SQLite file for each name of a database. */
type Files = RestoreOptions['databases'];

export interface RestoreBackupOptions extends Omit<RestoreOptions, 'databases'> {
  /**
   * A directory or `s3://BUCKET/PREFIX` with backups, or a single backup. A single backup is restored without its log,
   * unless `at` is given: then the state of its cluster at that moment is restored.
   */
  readonly from: string;
  /** Default: the newest state. */
  readonly at?: RestoreTarget | undefined;
  /** The cluster whose backups are restored. Required if `from` holds those of several. */
  readonly cluster?: string | undefined;
  /** Only databases that match one of these patterns, in which `*` stands for any characters. Default: all. */
  readonly only?: readonly string[] | undefined;
  /** Databases that match one of these patterns are left out, even if `only` selects them. */
  readonly except?: readonly string[] | undefined;
  readonly s3?: S3Options | undefined;
  /** Text of the key file with which the backup was encrypted. */
  readonly backupKey?: string | undefined;
  /** Allows restoring the data of an encrypted cluster without `encryptionKey`. */
  readonly unencrypted?: boolean | undefined;
  readonly buildProgress?: BuildProgress | undefined;
}

export interface RestoredBackup extends RestoreResult {
  readonly backup: string;
  /**
   * Moment up to which the log was applied, in ms since 1970. Nothing in the databases is younger. Undefined: only the
   * backup was restored.
   */
  readonly loggedTo: number | undefined;
  /** Messages for the user, for example that incomplete backups were skipped or the requested time was not reached. */
  readonly notes: readonly string[];
}

/**
 * Like `restoreCluster`, but restores a scheduled backup: verifies its checksums and applies the Raft log stored with
 * it. Throws the errors of `restoreCluster`, and BACKUP_NOT_FOUND, BACKUP_DAMAGED, S3_FAILED, OPTIONS.
 */
export async function restoreBackup(options: RestoreBackupOptions): Promise<RestoredBackup> {
  const { from, s3, backupKey, cluster } = options;
  const source = { ...(await openSource(from, s3, backupKey)), cluster };
  checkApart(options.dir, source.storage.url);
  const warnings: string[] = [];
  const checkManifest = (manifest: Manifest): void => {
    const warning = checkEncryptionIsKept(manifest, options);
    if (warning !== undefined) warnings.push(warning);
  };
  const restored = await fillNewDirectory(options, (directory) => {
    const wanted = { ...options, checkManifest, temporary: directory.temporary };
    return withBackupDatabases(source, wanted, ({ databases, damaged }) => {
      // One damaged database must not keep the others from being restored.
      const [first] = damaged.values();
      const isHopeless = damaged.size === Object.keys(databases).length;
      if (first !== undefined && isHopeless && options.allowUnusable !== true)
        throw damageRefusal(first);
      for (const finding of damaged.values())
        warnings.push(`${finding}, and was restored unchanged, with the damage`);
      return restoreDatabases(directory, { ...options, databases }, openDatabaseFile, (name) =>
        warnings.push(
          `the schema of ${name} has objects that this build of SQLite cannot run. The database was restored anyway, and those objects fail when they are used`,
        ),
      );
    });
  });
  return { ...restored, notes: [...restored.notes, ...warnings.map((each) => `warning: ${each}`)] };
}

/** Returns the error for a database that is not restored because of `finding`, a value of `BackupDatabases.damaged`. */
export function damageRefusal(finding: string): QuorateError {
  const remedy =
    'Choose an earlier time with --at, or restore the damaged database anyway (allowUnusable, --allow-unusable)';
  return new QuorateError('BACKUP_DAMAGED', `${finding}. ${remedy}`);
}

/** Refuses the same directory for backups and data, since the removal of old backups would remove the data. */
function checkApart(dir: string, storage: string): void {
  const path = relative(storage, resolve(dir));
  const [first = ''] = path.split(sep);
  if (path !== '' && parseBackupName(first) === undefined) return;
  throw new QuorateError(
    'OPTIONS',
    `${dir} holds the backups, so it cannot be the data directory: choose a new directory for the node`,
  );
}

/** Which databases to take from backups, and from which moment. */
export interface WantedDatabases
  extends Pick<RestoreBackupOptions, 'at' | 'only' | 'except' | 'signal' | 'buildProgress'> {
  /** Directory for temporary files. */
  readonly temporary: string;
  /** Refuse an `at` that the log of the backups has not reached, instead of taking the newest state. */
  readonly mustReachAt?: boolean;
  /** Runs no integrity check, so that only the damage that the manifest records is reported. */
  readonly skipsCheck?: boolean | undefined;
  readonly sizeRefusal?: SizeRefusal | undefined;
  /** Called with the chosen backup before a database is decrypted. May throw. */
  readonly checkManifest?: ((manifest: Manifest) => void) | undefined;
}

/** The wanted databases of a backup, as they were at the wanted moment. */
export interface BackupDatabases {
  readonly databases: Files;
  /** For each database that fails its integrity check, a sentence that says so. */
  readonly damaged: ReadonlyMap<string, string>;
}

/**
 * Builds the wanted databases as SQLite files, and calls `use` with them. The files of other databases are not read.
 * Throws BACKUP_NOT_FOUND, BACKUP_DAMAGED, DATABASE_NOT_FOUND, S3_FAILED, DISK_FULL, FILE_FAILED, OPTIONS.
 */
export async function withBackupDatabases<T extends object>(
  source: ChosenSource,
  wanted: WantedDatabases,
  use: (found: BackupDatabases) => Promise<T>,
): Promise<T & Omit<RestoredBackup, keyof RestoreResult>> {
  const { point, ...found } = await buildDatabases(source, wanted).catch((error: unknown) => {
    throw fileFailure(error, wanted.temporary);
  });
  const { backup, stop, notes } = point;
  const result = await use(found).catch((error: unknown) => explainRemoval(backup, error));
  return { ...result, backup: backup.folder.name, loggedTo: stop?.time, notes };
}

async function buildDatabases(
  source: ChosenSource,
  wanted: WantedDatabases,
): Promise<BackupDatabases & { readonly point: RestorePoint }> {
  const { at, only, except = [], signal, temporary, mustReachAt = false, sizeRefusal } = wanted;
  const matchesAny = (patterns: readonly string[], name: string): boolean =>
    patterns.some((pattern) => matchesDatabase(pattern, name));
  const isWanted = (name: string): boolean =>
    (only === undefined || matchesAny(only, name)) && !matchesAny(except, name);
  let point = await findRestorePoint(source, at, temporary, signal, isWanted);
  if (mustReachAt && typeof at === 'number') checkReached(point.backup, at);
  wanted.checkManifest?.(point.backup.manifest);
  try {
    if (sizeRefusal !== undefined) await refuseEarly(point, sizeRefusal);
    for (;;) {
      const { stop } = point;
      const backup = { ...point.backup, progress: wanted.buildProgress };
      const files = await fetchAll(backup);
      const wrong = await wrongFiles(backup, files);
      if (wrong.size === 0) {
        const built = await databasesAt(backup, stop, files, isWanted);
        const databases = matching(built, only, except, backup.folder.name);
        // Without the log, the files are those that were checked when the backup was made.
        const isChecked = stop !== undefined && wanted.skipsCheck !== true;
        const damaged = findingsIn(
          isChecked ? await checkIntegrity(backup, databases) : backup.manifest.databases,
        );
        return { point, databases, damaged };
      }
      point = await point.fallBack(wrong);
    }
  } catch (error) {
    return await explainRemoval(point.backup, error);
  }
}

/** Throws `error`, or a better one if its cause is that the backup is gone. */
async function explainRemoval(backup: LoggedBackup, error: unknown): Promise<never> {
  if (!(await isGone(backup))) throw error;
  throw new QuorateError(
    'BACKUP_NOT_FOUND',
    `${backup.folder.name} was deleted during the restore, probably because the cluster removes its oldest backups. Nothing was restored; choose a newer backup`,
  );
}

/** Turns an error of the operating system into DISK_FULL or FILE_FAILED. Returns other errors unchanged. */
function fileFailure(error: unknown, temporary: string): unknown {
  const failure = temporaryFailure(error, dirname(temporary));
  if (failure instanceof QuorateError || !/^E[A-Z]+$/.test(codeOf(failure))) return failure;
  return new QuorateError(
    'FILE_FAILED',
    `the backup cannot be read, or its temporary files cannot be written in ${dirname(temporary)}: ${messageOf(error)}`,
    { cause: error },
  );
}

/** A log that ends before `at` may lack writes: it is some seconds behind, or much more while it cannot be copied. */
function checkReached(backup: LoggedBackup, at: number): void {
  const { manifest, chain, isAbandoned } = backup;
  const end = latestDate(backup);
  // A backup made with `--backup-log off` never gets a log, and a note says so.
  if (at <= end || manifest.logAfter === undefined) return;
  const [last, wanted] = [end, at].map(isoOf);
  const index = chain.at(-1)?.last ?? manifest.logAfter;
  const latest = index < manifest.index ? `--at ${last}` : optionsFor({ last: index, time: end });
  if (isAbandoned) {
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `this line of backups was abandoned, and ends before ${wanted}. To restore its last state, use ${latest}`,
    );
  }
  const gap = `last change in the backups is from ${last}, so writes between then and ${wanted} may be missing`;
  const advice =
    Math.abs(Date.now() - at) < RECENT_MS
      ? `try again in a few seconds, because the log is archived every 5 seconds. The ${gap}`
      : `the ${gap}. Check the time and its time zone, and whether quorate status reports a backup problem`;
  throw new QuorateError(
    'BACKUP_NOT_FOUND',
    `${advice}. If nothing was written since, ${latest} restores the latest state, including that last change. To undo that change, choose a time before it was made, usually one second earlier`,
  );
}

/** Decrypts a backup's files and applies its Raft log to them. */
async function databasesAt(
  backup: LoggedBackup,
  stop: RestorePoint['stop'],
  fetched: string[],
  isWanted: (name: string) => boolean,
): Promise<Files> {
  const { storage, manifest, temporary, signal, progress } = backup;
  // Decrypt one file at a time, so that each downloaded file frees its disk space before the next is decrypted.
  const files = await inParallel(fetched, 1, (file) =>
    decryptedPath(file, temporary, storage.encryptionKey, signal, (copy, totalBytes) =>
      progress?.(writingStep(`decrypting ${basename(file)}`, [copy], totalBytes)),
    ),
  );
  if (stop === undefined)
    return Object.fromEntries(manifest.databases.map(({ name }, i) => [name, files[i]]));
  return await rollForward(backup, files, stop, isWanted);
}

type Checked = readonly { readonly name: string; readonly problem?: string | undefined }[];

async function checkIntegrity(
  { signal, progress }: LoggedBackup,
  databases: Files,
): Promise<Checked> {
  const names = Object.keys(databases);
  const bytesRead = sharedCounter();
  // The check reads some pages several times, so it has no total.
  progress?.(() => `checking integrity: ${sizeText(bytesRead[0])} read`);
  const files = Object.values(databases);
  const checked = await checkFiles({ integrity: true, isUrgent: true, files, bytesRead }, signal);
  return checked.map(({ problem }, i) => ({ name: names[i], problem }));
}

function findingsIn(checked: Checked): BackupDatabases['damaged'] {
  const damaged = checked.filter(({ problem }) => problem !== undefined);
  return new Map(
    damaged.map(({ name, problem }) => [name, `${name} fails its integrity check (${problem})`]),
  );
}

/**
 * Returns the databases that match the patterns in `only`. Throws DATABASE_NOT_FOUND if there is none, or if a pattern
 * matches none that is restored or named in `except`.
 */
function matching(
  databases: Files,
  only: RestoreBackupOptions['only'],
  except: readonly string[],
  backup: string,
): Files {
  const patterns = only ?? [];
  const known = [...Object.keys(databases), ...except];
  const unmatched = patterns.find((each) => !known.some((name) => matchesDatabase(each, name)));
  if (unmatched !== undefined) {
    throw new QuorateError('DATABASE_NOT_FOUND', `no database in ${backup} matches ${unmatched}`);
  }
  if (Object.keys(databases).length === 0) {
    throw new QuorateError(
      'DATABASE_NOT_FOUND',
      `the backup ${backup} has no databases to restore, apart from any that were deleted or excluded`,
    );
  }
  if (only === undefined) return databases;
  // The databases are restored in the order of the patterns.
  const all = Object.entries(databases);
  return Object.fromEntries(
    patterns.flatMap((each) => all.filter(([name]) => matchesDatabase(each, name))),
  );
}

/** Whether the backup was deleted during the restore. A running cluster deletes its old backups. */
function isGone({ storage, folder }: LoggedBackup): Promise<boolean> {
  const lacksManifest = storage
    .folder(folder.name)
    .then((now) => now?.files.has(MANIFEST) !== true);
  return lacksManifest.catch(() => false);
}

/** Returns the databases whose files differ from their hashes in the manifest. */
async function wrongFiles(backup: LoggedBackup, files: string[]): Promise<LostFiles> {
  const bytesRead = sharedCounter();
  backup.progress?.(bytesStep('verifying checksums', () => bytesRead[0], bytesIn(backup.manifest)));
  const checked = await checkFiles({ integrity: false, files, bytesRead }, backup.signal);
  const wrong = backup.manifest.databases.filter(({ sha256 }, i) => sha256 !== checked[i].sha256);
  return new Map(
    wrong.map(({ name, file }) => [name, `is damaged: ${file} does not match its checksum`]),
  );
}

function bytesIn({ databases }: Manifest): number {
  return databases.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Fetches a backup's database files and returns local paths. Throws OPTIONS if the key cannot decrypt one. */
function fetchAll({
  storage,
  folder,
  manifest,
  temporary,
  signal,
  progress,
}: LoggedBackup): Promise<string[]> {
  const downloads = manifest.databases.map(({ file }) => join(temporary, file));
  progress?.(writingStep('downloading', downloads, bytesIn(manifest)));
  return inParallel(manifest.databases, PARALLEL, async ({ file }) => {
    const path = await storage.local(folder.name, file, temporary, signal);
    openBackupFile(path, storage.encryptionKey).close();
    return path;
  });
}
