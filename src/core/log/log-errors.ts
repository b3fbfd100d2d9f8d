import {
  DecodeError,
  DiskError,
  isDiskFull,
  QuorateError,
  withAdvice,
} from '../../common/base/index.ts';
import { REPLACEMENT_ADVICE } from '../../common/cluster/index.ts';

const ADVICE =
  `Nothing was changed. ${REPLACEMENT_ADVICE}. ` +
  'If the cluster has only this node, restore its newest backup into a new data directory (quorate restore), ' +
  'or continue with the intact part of this one (quorate recover). ' +
  'Do not use an old copy of the data directory, because the cluster could lose acknowledged writes';

const BROKEN_DISK =
  "Check the disk and the kernel's log, then restart the node or replace it (docs/operate/disk-lost.md)";

export interface DamageLocation {
  readonly directory: string;
  readonly file: string;
  readonly offset?: number;
}

/** LOG_DAMAGED: the bytes on disk are not what was written, and no crash explains that. */
export function logDamaged(location: DamageLocation, what: string, affected: string): QuorateError {
  const at = location.offset === undefined ? '' : ` at byte ${location.offset}`;
  return new QuorateError(
    'LOG_DAMAGED',
    `${location.directory}/${location.file} is damaged${at}: ${what}. Affected: ${affected}. ${ADVICE}.`,
  );
}

/** FORMAT_UNSUPPORTED: the file was written by a newer version, in a format that this version cannot read. */
export function formatUnsupported(location: DamageLocation, what: string): QuorateError {
  return new QuorateError(
    'FORMAT_UNSUPPORTED',
    `${location.directory}/${location.file} cannot be read: ${what}. The file was written by a newer release. ` +
      'Nothing was changed. Start the node with that release.',
  );
}

/** Whether an error is about the content of a file, as opposed to an I/O failure. */
export function isUnreadable(error: unknown): error is QuorateError {
  const codes = ['LOG_DAMAGED', 'FORMAT_UNSUPPORTED', 'MALFORMED'];
  return error instanceof QuorateError && codes.includes(error.code);
}

/** A `catch` handler that ignores unreadable content and rethrows every other error. */
export function ignoreDamage(error: unknown): undefined {
  if (!isUnreadable(error)) throw error;
}

/** Decodes a file whose first 8 bytes must hold the format version 1. Throws LOG_DAMAGED or FORMAT_UNSUPPORTED. */
export function decodeFile<T>(
  location: DamageLocation,
  bytes: Uint8Array,
  decode: (bytes: Uint8Array) => T,
  affected: string,
): T {
  // A format version from 2 to 255 is taken to come from a newer release. A larger number is treated as damage.
  if (bytes[0] > 1 && bytes.subarray(1, 8).every((byte) => byte === 0)) {
    throw formatUnsupported(location, `its format version is ${bytes[0]}`);
  }
  try {
    return decode(bytes);
  } catch (error) {
    throw error instanceof DecodeError ? logDamaged(location, error.message, affected) : error;
  }
}

/** Maps a DiskError to DISK_FULL (retryable), DIRECTORY_LOCKED or DISK_FAILED. Other errors pass through. */
export function diskFailure(error: unknown, doing: string): unknown {
  if (!(error instanceof DiskError)) return error;
  if (isFull(error)) {
    const text = `the disk is full while ${doing}: free some disk space, or enlarge the volume (${error.message})`;
    return new QuorateError('DISK_FULL', text, { retryable: true, cause: error });
  }
  if (error.code === 'ELOCKED') {
    return new QuorateError('DIRECTORY_LOCKED', error.message, { cause: error });
  }
  const text = `the disk failed while ${doing}: ${withAdvice(error, BROKEN_DISK)}`;
  return new QuorateError('DISK_FAILED', text, { cause: error });
}

/** Awaits a disk operation, and converts its error with `diskFailure`. */
export async function withDiskErrors<T>(operation: Promise<T>, doing: string): Promise<T> {
  try {
    return await operation;
  } catch (error) {
    throw diskFailure(error, doing);
  }
}

/** Whether the file system, or the user's quota, has no space left. */
export function isFull(error: unknown): boolean {
  if (error instanceof DiskError) return isDiskFull(error);
  return error instanceof QuorateError && error.code === 'DISK_FULL';
}

/** A `catch` handler for optional writes: ignores a full disk and rethrows every other error. */
export function ignoreFull(error: unknown): undefined {
  if (!isFull(error)) throw error;
}

/** Awaits a sync that must not be retried. Turns a full disk into EIO, because the written data may be lost. */
export async function fullDiskIsFatal(syncing: Promise<void>): Promise<void> {
  try {
    await syncing;
  } catch (error) {
    if (!(error instanceof DiskError && isFull(error))) throw error;
    throw new DiskError(
      'EIO',
      `a sync failed, so recently written data may be lost: ${error.message}`,
      error,
    );
  }
}
