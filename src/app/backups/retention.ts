import { ignore } from '../../common/base/index.ts';
import { isLogFile } from './log-files.ts';
import { type BackupName, MANIFEST, type Manifest, parseBackupName } from './manifest.ts';
import { type BackupFolder, type BackupPlace, readManifest } from './place.ts';

/** Matches the `-journal`, `-wal` and `-shm` files that appear if somebody opens a backup's file with SQLite. */
const JOURNAL = /-(journal|wal|shm)$/;

/**
 * Removes a cluster's interrupted backups, and its oldest complete ones so that `keep` remain. It never removes
 * `newest`, backups of other clusters, or files that Quorate has not written, even in the folder of a backup. Returns
 * the backups that are kept besides `newest`.
 */
export async function removeOld(
  place: Pick<BackupPlace, 'folders' | 'text' | 'remove' | 'removeStaged'>,
  newest: Manifest,
  keep: number,
  signal?: AbortSignal,
): Promise<readonly BackupFolder[]> {
  const own = (await place.folders(signal)).flatMap((folder) => {
    const name = parseBackupName(folder.name);
    return name?.cluster === newest.cluster ? [{ folder, name }] : [];
  });
  const isWhole = ({ files }: BackupFolder): boolean => files.has(MANIFEST);
  const isNewest = ({ index, time }: BackupName): boolean =>
    index === newest.index && time === newest.time;
  const older = own
    .filter(({ folder, name }) => isWhole(folder) && !isNewest(name))
    // Backups are ordered by their log index, since clocks may be set back.
    .sort((one, other) => other.name.index - one.name.index || other.name.time - one.name.time);
  for (const { folder } of older.slice(keep - 1)) {
    const manifest = await readManifest(place, folder.name, signal).catch(ignore('BACKUP_DAMAGED'));
    await place.remove(ownFiles(folder, manifest ?? newest), signal);
  }
  // An interrupted backup has no manifest that lists its files, so delete the file names that the newest one has.
  for (const { folder } of own) {
    if (!isWhole(folder)) await place.remove(ownFiles(folder, newest), signal);
  }
  await place.removeStaged(`${newest.cluster}-`);
  return older.slice(0, keep - 1).map(({ folder }) => folder);
}

function ownFiles({ name, files }: BackupFolder, { databases }: Manifest): BackupFolder {
  const own = new Set([MANIFEST, ...databases.map(({ file }) => file)]);
  const isOwn = (file: string): boolean => own.has(file.replace(JOURNAL, '')) || isLogFile(file);
  return { name, files: new Map([...files].filter(([file]) => isOwn(file))) };
}
