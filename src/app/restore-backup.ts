import { relative, resolve, sep } from 'node:path';
import { matchesDatabase, QuorateError } from '../common/base/index.ts';
import { type BackupSource, openSource } from './backups/catalogue.ts';
import { checkFiles } from './backups/check-files.ts';
import { MANIFEST, parseBackupName } from './backups/manifest.ts';
import { type LoggedBackup, replayLog } from './backups/replay-log.ts';
import { findRestorePoint, type RestorePoint } from './backups/restore-point.ts';
import { openSealed, unsealed } from './backups/sealed-files.ts';
import { inParallel } from './in-parallel.ts';
import { fillNewDirectory } from './new-directory.ts';
import type { RestoreOptions, RestoreResult, S3Options } from './options.ts';
import { restoreDatabases } from './restore-databases.ts';

const PARALLEL = 8;

/** The path of a SQLite file for each name of a database. */
type Files = RestoreOptions['databases'];

export interface RestoreBackupOptions extends Omit<RestoreOptions, 'databases'> {
  /**
   * A directory or `s3://BUCKET/PREFIX` with backups, or a single backup. A single backup is restored without its log,
   * unless `at` is given: then the state of its cluster at that moment is restored.
   */
  readonly from: string;
  /** Time to restore to, in ms since 1970. The result may be slightly older. Default: the newest state. */
  readonly at?: number | undefined;
  /** Only databases that match one of these patterns, in which `*` stands for any characters. Default: all. */
  readonly only?: string | readonly string[] | undefined;
  readonly s3?: S3Options | undefined;
  /** Text of the key file with which the backup was encrypted. */
  readonly backupKey?: string | undefined;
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
 * Like `restoreCluster`, but restores a scheduled backup: verifies its checksums and replays the Raft log stored with
 * it. Throws the errors of `restoreCluster`, and BACKUP_NOT_FOUND, BACKUP_DAMAGED, S3_FAILED, OPTIONS.
 */
export async function restoreBackup(options: RestoreBackupOptions): Promise<RestoredBackup> {
  const source = await openSource(options.from, options.s3, options.backupKey);
  checkApart(options.dir, source.place.url);
  return await fillNewDirectory(options, (directory) =>
    withBackupDatabases(source, { ...options, temporary: directory.temporary }, (databases) =>
      restoreDatabases(directory, { ...options, databases }),
    ),
  );
}

/** Refuses the same directory for backups and data, since the removal of old backups would remove the data. */
function checkApart(dir: string, place: string): void {
  const path = relative(place, resolve(dir));
  const [first = ''] = path.split(sep);
  if (path !== '' && parseBackupName(first) === undefined) return;
  throw new QuorateError(
    'OPTIONS',
    `${dir} is where the backups are: name a new directory for the data of the node`,
  );
}

/** Which databases to take from backups, and from which moment. */
interface WantedDatabases extends Pick<RestoreBackupOptions, 'at' | 'only' | 'signal'> {
  /** Directory for temporary files. */
  readonly temporary: string;
}

/**
 * Builds the wanted databases as SQLite files, and calls `use` with them. The files of other databases are not read.
 * Throws BACKUP_NOT_FOUND, BACKUP_DAMAGED, DATABASE_NOT_FOUND, S3_FAILED, OPTIONS.
 */
export async function withBackupDatabases<T extends object>(
  source: BackupSource,
  { at, only, signal, temporary }: WantedDatabases,
  use: (databases: Files) => Promise<T>,
): Promise<T & Omit<RestoredBackup, 'databases'>> {
  const isWanted = (name: string): boolean =>
    only === undefined || [only].flat().some((pattern) => matchesDatabase(pattern, name));
  let point = await findRestorePoint(source, at, temporary, signal);
  try {
    for (;;) {
      const { stop, notes } = point;
      const backup = narrowed(point.backup, isWanted);
      const files = await fetchAll(backup);
      const wrong = await wrongFile(backup, files);
      if (wrong === undefined) {
        const { name } = backup.folder;
        const databases = await databasesAt({ ...point, backup }, files, isWanted);
        const result = await use(matching(databases, only, name));
        return { ...result, backup: name, loggedTo: stop?.time, notes };
      }
      point = await point.instead(wrong);
    }
  } catch (error) {
    if (!(await isGone(point.backup))) throw error;
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `${point.backup.folder.name} was removed while it was being restored, as old backups are. Nothing was restored; choose a newer one`,
    );
  }
}

/** Returns a backup whose manifest lists only the wanted databases. */
function narrowed(backup: LoggedBackup, isWanted: (name: string) => boolean): LoggedBackup {
  const databases = backup.manifest.databases.filter(({ name }) => isWanted(name));
  return { ...backup, manifest: { ...backup.manifest, databases } };
}

/** Decrypts a backup's files and replays its Raft log on them. Throws BACKUP_DAMAGED if the result is corrupt. */
async function databasesAt(
  { backup, stop }: RestorePoint,
  fetched: string[],
  isWanted: (name: string) => boolean,
): Promise<Files> {
  const { place, folder, manifest, temporary, signal } = backup;
  // Decrypt one file at a time, so that each downloaded file frees its disk space before the next is decrypted.
  const files = await inParallel(fetched, 1, (file) =>
    unsealed(file, temporary, place.encryptionKey),
  );
  if (stop === undefined)
    return Object.fromEntries(manifest.databases.map(({ name }, i) => [name, files[i]]));
  const databases = await replayLog(backup, files, stop, isWanted);
  const checked = await checkFiles({ integrity: true, files: Object.values(databases) }, signal);
  const at = checked.findIndex(({ problem }) => problem !== undefined);
  if (at < 0) return databases;
  throw new QuorateError(
    'BACKUP_DAMAGED',
    `${folder.name} with its log gives no sound ${Object.keys(databases)[at]}: ${checked[at].problem}. Without the log: name the folder of the backup`,
  );
}

/** Returns the databases that match the patterns in `only`. Throws DATABASE_NOT_FOUND if a pattern matches none. */
function matching(databases: Files, only: RestoreBackupOptions['only'], backup: string): Files {
  if (only === undefined) return databases;
  const found = [only].flat().flatMap((pattern) => {
    const some = Object.entries(databases).filter(([name]) => matchesDatabase(pattern, name));
    if (some.length > 0) return some;
    throw new QuorateError('DATABASE_NOT_FOUND', `no database in ${backup} matches ${pattern}`);
  });
  return Object.fromEntries(found);
}

/** Whether the backup was deleted during the restore. A running cluster deletes its old backups. */
function isGone({ place, folder }: LoggedBackup): Promise<boolean> {
  const lacksManifest = place.folder(folder.name).then((now) => now?.files.has(MANIFEST) !== true);
  return lacksManifest.catch(() => false);
}

/** Describes the first file whose hash differs from the manifest; undefined = all match. */
async function wrongFile(backup: LoggedBackup, files: string[]): Promise<string | undefined> {
  const checked = await checkFiles({ integrity: false, files }, backup.signal);
  const wrong = backup.manifest.databases.find(({ sha256 }, i) => sha256 !== checked[i].sha256);
  return wrong && `is damaged: ${wrong.file} is not what was written`;
}

/** Fetches a backup's database files and returns local paths. Throws OPTIONS if the key cannot decrypt one. */
function fetchAll({ place, folder, manifest, temporary, signal }: LoggedBackup): Promise<string[]> {
  return inParallel(manifest.databases, PARALLEL, async ({ file }) => {
    const path = await place.local(folder.name, file, temporary, signal);
    openSealed(path, place.encryptionKey).close();
    return path;
  });
}
