import { logIndex, QuorateError, TOKENS_DATABASE } from '../../common/base/index.ts';
import { checkAborted } from '../../common/platform/index.ts';
import { bootstrapWithDatabases } from '../../core/node/index.ts';
import { refuseDamage } from '../files/damaged-files.ts';
import type { DatabaseFile, openDatabaseFile } from '../files/database-file.ts';
import { LibsqlIndexes } from '../files/libsql-indexes.ts';
import { refuseUnusableObjects } from '../files/unusable-objects.ts';
import type { RestoreOptions, RestoreResult } from '../options.ts';
import type { NewDirectory } from './new-directory.ts';
import { tokensIn } from './restored-tokens.ts';

/**
 * Fills a directory with databases of an earlier cluster. They keep their names, even those that are no longer allowed
 * for new databases. `onUnusable` is for those of a scheduled backup, whose integrity the caller has checked: a schema
 * that cannot work is reported to it, and refused only if all have one.
 */
export async function restoreDatabases(
  { disk, identity }: NewDirectory,
  options: Pick<RestoreOptions, 'databases' | 'allowUnusable' | 'signal' | 'progress'>,
  open: typeof openDatabaseFile,
  onUnusable?: (database: string) => void,
): Promise<RestoreResult> {
  const { signal, progress } = options;
  let donePages = 0;
  let totalPages = 0;
  const read = (pages: number): void => {
    checkAborted(signal, 'the restore');
    donePages += pages;
    progress?.(donePages, totalPages);
  };
  const files: DatabaseFile[] = [];
  try {
    for (const [name, path] of Object.entries(options.databases)) {
      files.push(await open(name, path, read));
    }
    if (options.allowUnusable !== true) checkSchemas(files, onUnusable);
    const libsqlIndexes = new LibsqlIndexes();
    const databases = files.map((file) => libsqlIndexes.converted(file));
    if (options.allowUnusable !== true && onUnusable === undefined) {
      // A file of libSQL fails the check because of the indexes just converted.
      const unconverted = files.filter((file, i) => file === databases[i]);
      await refuseDamage(unconverted, 'Repair it, restore another file', signal).finally(() =>
        checkAborted(signal, 'the restore'),
      );
    }
    const tokens = files.filter(({ name }) => name === TOKENS_DATABASE).flatMap(tokensIn);
    totalPages = files.reduce((sum, { pages }) => sum + pages, 0);
    checkAborted(signal, 'the restore');
    // Start the new log at a high index: a client session may wait for an index that it saw in the old cluster.
    const index = logIndex(Date.now());
    await bootstrapWithDatabases(disk, { ...identity, index, databases });
    return {
      databases: databases.map(({ name, pages }) => ({ name, pages })),
      ...(tokens.length > 0 && { tokens }),
    };
  } finally {
    for (const file of files) await file.close();
  }
}

function checkSchemas(
  files: readonly DatabaseFile[],
  onUnusable: ((database: string) => void) | undefined,
): void {
  let unusable = 0;
  for (const file of files) {
    try {
      refuseUnusableObjects(file);
    } catch (error) {
      const isLast = ++unusable === files.length;
      if (onUnusable === undefined || isLast || !(error instanceof QuorateError)) throw error;
      onUnusable(file.name);
    }
  }
}
