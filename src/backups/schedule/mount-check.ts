import { settingNamed } from '../../common/base/index.ts';
import type { BackupStorage } from '../storage/storage.ts';
import { NO_PROBLEM } from './absent.ts';
import type { Claims, LastBackup } from './claims.ts';

/**
 * Checks that the disk for backups is still mounted. Without it the backup directory just looks empty, and new backups
 * would fill the parent file system.
 */
export class MountCheck {
  readonly #storage: BackupStorage;
  readonly #claims: Claims;
  /** Mount point of the disk when this member last checked; undefined = only `Claims` may know it. */
  #mountedAt: string | undefined;

  constructor(storage: BackupStorage, claims: Claims) {
    this.#storage = storage;
    this.#claims = claims;
  }

  /** Returns an error message, or `NO_PROBLEM`. */
  async check(last: LastBackup | undefined, signal: AbortSignal): Promise<string> {
    const storage = this.#storage;
    if (storage.mount === undefined) return NO_PROBLEM;
    const point = await storage.mount();
    const before = this.#mountedAt ?? (await this.#claims.mountOf(storage.url, signal)) ?? point;
    const isGone = before.length > point.length && before.startsWith(point);
    // If the backup disk is unmounted but the last backup is still found, the operator has moved the backups.
    const isMoved = isGone && last !== undefined && (await storage.folder(last.name, signal));
    if (isGone && !isMoved) {
      return `the backup disk is no longer mounted at ${before}: mount it again. If you removed the disk on purpose, copy the newest backup into the backup directory, or choose another directory with ${settingNamed('--backup-to', 'backup.to')}`;
    }
    if (point !== this.#mountedAt) await this.#claims.recordMount(storage.url, point, signal);
    this.#mountedAt = point;
    return NO_PROBLEM;
  }
}
