import { resolve } from 'node:path';
import { fillNewDirectory, openImportedFile, restoreDatabases } from '../../backups/index.ts';
import { isNewNameAllowed, LIMITS, QuorateError } from '../../common/base/index.ts';
import { checkRestoreOptions } from '../option-checks/option-rules.ts';
import type { RestoreOptions, RestoreResult } from '../options.ts';

/**
 * Creates the data directory of a new cluster, with databases from SQLite files of any size. The files are only
 * read, and must pass SQLite's integrity check. Start the first node with `startNode` and the same `dir` and `address`;
 * others join it. Throws QuorateError: ALREADY_BOOTSTRAPPED, BAD_ADDRESS, DATABASE_NAME, NOT_A_DATABASE,
 * SCHEMA_UNUSABLE, FILE_FAILED, DIRECTORY_LOCKED, DIRECTORY_UNUSABLE, DISK_FULL, DISK_FAILED.
 * @example
 * await restoreCluster({ dir: 'data/1', address: '127.0.0.1:9001', databases: { app: 'backups/app.sqlite' } });
 * const node = await startNode({ dir: 'data/1', address: '127.0.0.1:9001' });
 */
export async function restoreCluster(options: RestoreOptions): Promise<RestoreResult> {
  checkRestoreOptions(options);
  const wrong = Object.keys(options.databases).find((name) => !isNewNameAllowed(name));
  if (wrong !== undefined) {
    throw new QuorateError(
      'DATABASE_NAME',
      `'${wrong}' is not a valid database name: use only letters, digits, '.', '_' and '-', do not begin with '.', and do not end in -wal or -journal. The limit is ${LIMITS.databaseNameBytes} characters`,
    );
  }
  // Paths are resolved now, since the application may change its working directory before all files are open.
  const sources = Object.entries(options.databases).map(([name, path]) => [name, resolve(path)]);
  const databases = Object.fromEntries(sources);
  return await fillNewDirectory(options, (directory) =>
    restoreDatabases(directory, { ...options, databases }, openImportedFile),
  );
}
