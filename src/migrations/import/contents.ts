import { folderError } from './text.ts';
import type { MigrationFiles } from './types.ts';

const FILES_MAX = 20_000;
const DEPTH_MAX = 8;
export const SQL_FILE = /\.sql$/i;
/** Matches the start of a migration's file name, with any extension: a number, or Flyway's prefix letter. */
export const MIGRATION_NAME = /^(?:\d|[VUBR]\d*(?:[._]\d+)*__)/i;

/** A directory and its content, without hidden files. */
export interface Contents {
  readonly files: MigrationFiles;
  readonly directory: string;
  readonly names: readonly string[];
  /** Names of the `.sql` files. */
  readonly texts: readonly string[];
  /** Subdirectories, with the names of their content. */
  readonly directories: ReadonlyMap<string, readonly string[]>;
}

/** Lists a directory and its subdirectories. Throws MIGRATION_FOLDER. */
export async function contentsOf(files: MigrationFiles, directory: string): Promise<Contents> {
  const all = await files.list(directory).catch((cause: unknown) => {
    throw folderError(
      directory,
      'the directory does not exist or cannot be read; check the path and its permissions',
      cause,
    );
  });
  if (all.length > FILES_MAX)
    throw folderError(
      directory,
      `the directory contains more than ${FILES_MAX} files, which is the limit for migrations`,
    );
  const names = visible(all);
  const directories = new Map<string, readonly string[]>();
  for (const name of names) {
    if (SQL_FILE.test(name)) continue;
    // `files.list` fails for a plain file, so a name that can be listed is a subdirectory.
    const inside = await files.list(`${directory}/${name}`).catch(() => undefined);
    if (inside !== undefined) directories.set(name, visible(inside));
  }
  const texts = names.filter((name) => SQL_FILE.test(name));
  return { files, directory, names, texts, directories };
}

function visible(names: readonly string[]): string[] {
  return names.filter((name) => !name.startsWith('.')).toSorted();
}

/** Paths of all files with SQL in a directory and below, relative to it. */
export async function sqlFilesBelow(
  files: MigrationFiles,
  directory: string,
  depth = DEPTH_MAX,
): Promise<string[]> {
  const { texts, directories } = await contentsOf(files, directory);
  const found = [...texts];
  if (depth === 0) return found;
  for (const name of directories.keys()) {
    const below = await sqlFilesBelow(files, `${directory}/${name}`, depth - 1);
    found.push(...below.map((path) => `${name}/${path}`));
  }
  return found;
}

/** Returns the first file in a directory or its subdirectories that looks like a migration of some tool. */
export async function firstMigration(
  files: MigrationFiles,
  directory: string,
): Promise<string | undefined> {
  const paths = await sqlFilesBelow(files, directory);
  const found = paths.find((path) => {
    const name = path.slice(path.lastIndexOf('/') + 1);
    return MIGRATION_NAME.test(name) || name === 'migration.sql' || name === 'up.sql';
  });
  return found === undefined ? undefined : `${directory}/${found}`;
}
