import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { constants, gunzip, gzip } from 'node:zlib';
import { QuorateError } from '../../common/base/index.ts';
import { diskSpace, openDisk, systemClock } from '../../common/platform/index.ts';
import { checkFiles } from '../files/check-files.ts';
import { writeLogFile } from '../storage/directory-storage.ts';
import type { BackupStorage } from '../storage/storage.ts';
import type { BackupPlatform } from './backup-platform.ts';

const MEGABYTE = 1024 * 1024;
/** Disk space to reserve for the node's own Raft log, which keeps growing while a backup is made. */
const LOG_BYTES = 200 * MEGABYTE;
const LEVELS = { fast: constants.Z_BEST_SPEED, none: constants.Z_NO_COMPRESSION } as const;

/** Returns the real clock, files and threads, for a node with this data directory. */
export function hostPlatform(dataDirectory: string, storage: BackupStorage): BackupPlatform {
  const { url, encryptionKey } = storage;
  return {
    clock: systemClock,
    gzip: (bytes, level) => promisify(gzip)(bytes, { level: LEVELS[level] }),
    gunzip: promisify(gunzip),
    open: (staged) => openDisk(staged, { existing: true }),
    requireFreeSpace: (staged, bytes) => requireFreeSpace(staged, bytes, dataDirectory, url),
    writeLog: writeLogFile,
    check: (staged, names, signal) => {
      const files = names.map((name) => join(staged, name));
      return checkFiles({ integrity: true, files, encryptionKey }, signal);
    },
  };
}

async function requireFreeSpace(
  staged: string,
  bytes: number,
  dataDirectory: string,
  storageUrl: string,
): Promise<void> {
  const [{ dev: here }, { dev: data }] = await Promise.all([stat(staged), stat(dataDirectory)]);
  // If the backup shares a disk with the data directory, leave room for the node's next snapshot and its Raft log.
  const needed = here === data ? 2 * bytes + LOG_BYTES : bytes;
  const { freeBytes } = await diskSpace(staged);
  if (freeBytes >= needed) return;
  const [needs, free] = [needed, freeBytes].map((each) => Math.ceil(each / MEGABYTE));
  const reserve =
    here === data
      ? ', including a reserve for the node, whose data directory is on the same disk'
      : '';
  const isInStorage = dirname(staged) === storageUrl;
  const remedy = isInStorage
    ? 'keep fewer backups, or use another disk'
    : 'or set TMPDIR to a directory on another disk, where backups are then staged until they are uploaded';
  throw new QuorateError(
    'DISK_FULL',
    `${dirname(staged)} has ${free} MB free, but a backup needs ${needs} MB${reserve}: free some space, ${remedy}`,
  );
}
