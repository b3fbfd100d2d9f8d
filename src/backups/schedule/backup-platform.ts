import type { Clock, Disk } from '../../common/base/index.ts';
import type { CheckedFile } from '../files/check-files.ts';

/** What scheduled backups need of their host. None of it decides anything, so the simulator can supply its own. */
export interface BackupPlatform {
  readonly clock: Clock;
  /** Compresses bytes with gzip, or only wraps them in its format. */
  gzip(bytes: Uint8Array<ArrayBuffer>, level: 'fast' | 'none'): Promise<Uint8Array>;
  /** Rejects if the bytes are not valid gzip. */
  gunzip(bytes: Uint8Array): Promise<Uint8Array>;
  /** Opens a directory that `BackupStorage.stage` has created. The methods below work on such a directory, too. */
  open(staged: string): Promise<Disk>;
  /** Throws DISK_FULL if a backup of this size would not fit, or would take space that the node needs. */
  requireFreeSpace(staged: string, bytes: number): Promise<void>;
  /** Stores a file of Raft entries, completely or not at all. */
  writeLog(staged: string, file: string, bytes: Uint8Array): Promise<void>;
  /** Hashes copies of databases, and checks their integrity. */
  check(
    staged: string,
    files: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly CheckedFile[]>;
}
