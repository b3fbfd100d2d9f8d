import { rmSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import process from 'node:process';
import type { DatabaseRestoreOptions, DatabaseRestoreResult } from '../../client/public.ts';
import { codeOf, QuorateError } from '../../common/base/index.ts';
import { checkAborted, makeTemporary } from '../../common/platform/index.ts';
import { openSource, type RestoreTarget } from '../storage/catalogue.ts';
import { S3_URL } from '../storage/s3-options.ts';
import { systemTemporaryRoot } from '../storage/temporary-directory.ts';
import type { ChosenSource, ClusterChoice } from './choose-cluster.ts';
import {
  type BackupDatabases,
  type WantedDatabases,
  withBackupDatabases,
} from './restore-backup.ts';
import { DamagedFiles } from './restore-point.ts';

/** The databases that a restore into a running cluster is going to send, as SQLite files on this host. */
export interface RestoreSource
  extends Pick<DatabaseRestoreResult, 'backup' | 'loggedTo' | 'notes'> {
  /** The path of a file for each name of a database. */
  readonly databases: Readonly<Record<string, string>>;
  /** The databases of a backup that fail their integrity check. A SQLite file has not been checked yet. */
  readonly damaged?: BackupDatabases['damaged'];
  /** The wanted databases that are not among `databases` because their files in the backup are damaged, and how. */
  readonly lost?: ReadonlyMap<string, string>;
  /** The directory in which the files of a backup were built. One that needed no change may be in the backup itself. */
  readonly temporary?: string;
}

export interface RestoreSourceOptions
  extends Pick<DatabaseRestoreOptions, 'backupKey' | 's3' | 'signal'>,
    Pick<WantedDatabases, 'skipsCheck' | 'sizeRefusal' | 'buildProgress'>,
    ClusterChoice {
  readonly at?: RestoreTarget | undefined;
  /** Names or patterns of the databases to take from backups. For a SQLite file, the one name that it gets. */
  readonly only: readonly string[];
  /** Names or patterns of databases to leave out. */
  readonly except?: readonly string[] | undefined;
  /** Where the temporary directory is created. Default: TMPDIR, or that of the system. */
  readonly temporaryRoot?: string;
}

/** Whether a source is a SQLite file, as opposed to a directory or bucket with backups. */
export function isFileSource(from: string): boolean {
  return !S3_URL.test(from) && statSync(from, { throwIfNoEntry: false })?.isFile() === true;
}

/**
 * Calls `use` with the databases of a SQLite file, or of scheduled backups at a moment. Temporary files are removed
 * afterwards. Throws INVALID_ARGUMENT, ABORTED and the errors of `withBackupDatabases`.
 */
export async function withRestoreSource<T>(
  from: string,
  options: RestoreSourceOptions,
  use: (source: RestoreSource) => Promise<T>,
): Promise<T> {
  const { at, only, cluster, ownCluster, isReverted, signal } = options;
  if (isFileSource(from)) {
    if (at !== undefined) {
      const why = `${from} is a SQLite file, so it cannot be restored to a point in time: omit the option at (--at), or pass the backup destination instead`;
      throw new QuorateError('INVALID_ARGUMENT', why);
    }
    if (cluster !== undefined) {
      const why = `${from} is a SQLite file, so it belongs to no cluster: omit the option cluster (--cluster)`;
      throw new QuorateError('INVALID_ARGUMENT', why);
    }
    const databases = { [only[0]]: from };
    return await use({ databases, backup: undefined, loggedTo: undefined, notes: [] });
  }
  const backups = {
    ...(await openSource(from, options.s3, options.backupKey)),
    cluster,
    ownCluster,
    isReverted,
  };
  const temporary = await makeTemporary(
    options.temporaryRoot ?? systemTemporaryRoot(),
    'quorate-restore-',
  );
  // The files may be decrypted, and a command exits at once if its output is closed, as by `| head`.
  const removeAtExit = (): void => rmSync(temporary, { recursive: true, force: true });
  process.on('exit', removeAtExit);
  try {
    const wanted = { ...options, temporary, mustReachAt: true };
    const source = await intactDatabases(backups, wanted).catch((error: unknown) => {
      checkAborted(signal, 'the restore');
      throw error;
    });
    return await use({ ...source, temporary });
  } finally {
    await rm(temporary, { recursive: true, force: true }).finally(() =>
      process.off('exit', removeAtExit),
    );
  }
}

/** Builds the wanted databases, apart from those whose files are damaged. Throws BACKUP_DAMAGED if all are. */
async function intactDatabases(
  backups: ChosenSource,
  wanted: WantedDatabases & Pick<RestoreSourceOptions, 'only'>,
): Promise<RestoreSource> {
  try {
    return await withBackupDatabases(backups, wanted, ({ databases, damaged }) =>
      Promise.resolve({ databases, damaged }),
    );
  } catch (error) {
    if (!(error instanceof DamagedFiles)) throw error;
    const except = [...(wanted.except ?? []), ...error.lost.keys()];
    const hasOthers = wanted.only.some((pattern) => !except.includes(pattern));
    if (!hasOthers) throw error;
    const rest = await intactDatabases(backups, { ...wanted, except }).catch((next: unknown) => {
      throw codeOf(next) === 'DATABASE_NOT_FOUND' ? error : next;
    });
    return { ...rest, lost: new Map([...error.lost, ...(rest.lost ?? [])]) };
  }
}
