/* A member without a backup key writes no backup after an encrypted one (SEALED). */
import { QuorateError, settingNamed } from '../../common/base/index.ts';
import { isEncryptedBackup } from '../storage/encrypted-files.ts';
import { backupName, MANIFEST, type Manifest } from '../storage/manifest.ts';
import { type BackupFolder, type BackupStorage, usableManifest } from '../storage/storage.ts';

const REMEDY = `Give all members the same ${settingNamed('--backup-key-file', 'backup.encryptionKey')}. To stop encrypting backups, choose another destination`;

export const NO_MEMBER_HAS_KEY = `backups are paused, because the newest one is encrypted, and no running member has a backup key. ${REMEDY}`;

/** What a member that has claimed a backup knows about the one before. */
interface Predecessors {
  readonly folders: readonly BackupFolder[];
  /** The newest backup that could be read in the line of the claimed one. */
  readonly newest: Manifest | undefined;
  /** Name of the backup that the leader has recorded. It is another one if a new line begins, or a read has failed. */
  readonly recorded: string | undefined;
}

/** Throws OPTIONS if this member would write an unencrypted backup after an encrypted one, and the errors of an outage. */
export async function refuseMissingKey(
  storage: BackupStorage,
  { folders, newest, recorded }: Predecessors,
  signal: AbortSignal,
): Promise<void> {
  if (storage.encryptionKey !== undefined) return;
  const unread = folders.find(
    ({ name, files }) =>
      name === recorded && files.has(MANIFEST) && name !== (newest && backupName(newest)),
  );
  const manifests = [newest, unread && (await usableManifest(storage, unread.name, signal))];
  if (!manifests.some((manifest) => manifest !== undefined && isEncryptedBackup(manifest))) return;
  throw new QuorateError(
    'OPTIONS',
    `the newest backup is encrypted, and this member has no backup key. ${REMEDY}`,
  );
}
