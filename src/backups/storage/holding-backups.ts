import { parseBackupName } from '../../common/base/index.ts';
import { inParallel } from '../../common/platform/index.ts';
import { oldestFirst } from './catalogue.ts';
import { logFilesIn } from './log-files.ts';
import { MANIFEST } from './manifest.ts';
import { type BackupFolder, type BackupStorage, readManifest } from './storage.ts';

/** Number of manifests that are read at the same time. */
const AT_ONCE = 16;

/** A backup that holds data of a deleted database, or may. */
export interface HoldingBackup {
  readonly name: string;
  /** 'copy' = it has a file of the database; 'log' = its log may have its changes; 'unknown' = it cannot be read. */
  readonly holds: 'copy' | 'log' | 'unknown';
}

/** A database that had been deleted by the log entry `index`. */
export interface Deletion {
  readonly database: string;
  readonly index: number;
  /** Name of the cluster's newest backup, which tells its backups from those of other clusters in the same storage. */
  readonly newest: string;
}

/**
 * Lists the backups in a storage that hold data of a deleted database, oldest first. Only manifests are read, so no key is
 * needed, and a log counts if the database may have been created in its time. Throws the read errors of the storage.
 */
export async function backupsHolding(
  storage: BackupStorage,
  deletion: Deletion,
): Promise<HoldingBackup[]> {
  const folders = oldestFirst(await storage.folders());
  const found = await inParallel(folders, AT_ONCE, (folder) =>
    holdingOf(storage, folder, deletion),
  );
  return folders.flatMap(({ name }, i) => {
    const holds = found[i];
    return holds === undefined ? [] : [{ name, holds }];
  });
}

async function holdingOf(
  storage: BackupStorage,
  folder: BackupFolder,
  { database, index, newest }: Deletion,
): Promise<HoldingBackup['holds'] | undefined> {
  const cluster = parseBackupName(folder.name)?.cluster;
  if (cluster === undefined) return folder.name.endsWith('.partial') ? 'unknown' : undefined;
  if (!folder.files.has(MANIFEST)) return 'unknown';
  const manifest = await readManifest(storage, folder.name, undefined).catch(() => undefined);
  if (manifest === undefined) return 'unknown';
  if (manifest.databases.some(({ name }) => name === database)) return 'copy';
  // The indexes of another cluster, such as the one that this was restored from, say nothing about the deletion.
  const isOwn = cluster === parseBackupName(newest)?.cluster;
  return logFilesIn(folder).some(({ first }) => !isOwn || first <= index) ? 'log' : undefined;
}
