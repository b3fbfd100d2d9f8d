import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import process from 'node:process';
import { isDiskFull, QuorateError } from '../../common/base/index.ts';

/** Unlike the system's default for temporary files, this directory is on a disk and not in memory. */
const ON_DISK = '/var/tmp';

/**
 * Returns the directory for large temporary files: TMPDIR if set, else the data directory. The system's default is
 * avoided because it is in memory on many hosts.
 */
export function temporaryRoot(dataDirectory: string): string {
  return process.env.TMPDIR || dataDirectory;
}

/** Like `temporaryRoot`, for a process without a data directory. */
export function systemTemporaryRoot(): string {
  return temporaryRoot(existsSync(ON_DISK) ? ON_DISK : tmpdir());
}

/** Turns a full-disk error in a temporary directory into DISK_FULL with advice. Returns other errors unchanged. */
export function temporaryFailure(error: unknown, directory: string): unknown {
  if (!isDiskFull(error)) return error;
  return new QuorateError(
    'DISK_FULL',
    `the disk of ${directory} is full: free some space, or set TMPDIR to a directory on another disk`,
    { cause: error },
  );
}
