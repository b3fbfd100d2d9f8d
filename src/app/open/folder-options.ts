import type { MigrationsFromFolderOptions } from '../files/migration-files.ts';
import type { OpenOptions } from './open-options.ts';

/** Returns those options of `openDatabase` that say how its folder of migrations is read. */
export function folderOptionsOf(options: OpenOptions): Required<MigrationsFromFolderOptions> {
  const { namespace, handle, format, gaps, lenientUntil } = options;
  return { namespace, handle, format, gaps, lenientUntil };
}
