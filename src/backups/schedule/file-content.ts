import { createHash } from 'node:crypto';
import { keyIdIn } from '../../common/platform/index.ts';
import { readRuns } from '../../core/offline/index.ts';
import { decryptedBytes } from '../storage/encrypted-files.ts';
import { bytesOf } from '../storage/log-entries.ts';
import type { LogFile } from '../storage/log-files.ts';
import type { BackedUpDatabase } from '../storage/manifest.ts';
import type { BackupPlatform } from './backup-platform.ts';

/** The stored bytes of a file. The functions below pass its read errors on. */
export type Content = AsyncIterable<Uint8Array>;

export interface LogFileReader extends Pick<BackupPlatform, 'gunzip'> {
  readonly encryptionKey: string | undefined;
  /** Id of the key that the backup's manifest names. */
  readonly keyId: string | undefined;
}

export async function isDatabaseIntact(
  content: Content,
  { sha256 }: BackedUpDatabase,
): Promise<boolean> {
  const hash = createHash('sha256');
  for await (const chunk of content) hash.update(chunk);
  return hash.digest('hex') === sha256;
}

/**
 * Whether a log file passes its checksums and has all the entries that its name promises. The checksums alone are not
 * enough: a file that is empty, or is cut between two of its parts, is valid gzip.
 */
export async function isLogFileIntact(
  content: Content,
  file: Pick<LogFile, 'first' | 'last'>,
  { gunzip, encryptionKey, keyId }: LogFileReader,
): Promise<boolean> {
  const stored = await bytesOf(content);
  const packed = decryptedBytes(stored, encryptionKey);
  // A missing key is no damage, and `BackupSurvey` reports it. Manifests of older releases name no key.
  if (packed === undefined) return keyId === undefined || keyId === keyIdIn(stored);
  let next = file.first;
  try {
    for (const { first, entries } of readRuns(await gunzip(packed))) {
      if (first !== next) return false;
      next += entries.length;
    }
  } catch {
    return false;
  }
  return next > file.last;
}
