import { numberOf } from '../numbers.ts';
import type { Contents } from './contents.ts';
import { inOrder, type MigrationFile } from './order.ts';
import { folderError, readText } from './text.ts';

/** Matches a migration directory's name that starts with a 14-digit timestamp, such as `20260101120000_name`. */
const TIMED = /^\d{14}_./;
export const PRISMA_LOCK = 'migration_lock.toml';

/** Throws MIGRATION_FOLDER if Prisma's migrations are for a database other than SQLite. */
async function checkPrisma({ files, directory }: Contents): Promise<void> {
  const { source, text } = await readText(files, `${directory}/${PRISMA_LOCK}`);
  const provider = /^\s*provider\s*=\s*"([^"]*)"/m.exec(text)?.[1];
  if (provider === 'sqlite') return;
  throw folderError(
    source,
    `these Prisma migrations are for the provider ${provider ?? 'unknown'}; only sqlite is supported`,
  );
}

type DirectoryFormat = 'prisma' | 'drizzle-v1' | 'diesel';

/** Returns the number at the start of a migration directory's name. Throws MIGRATION_FOLDER if there is none. */
function numberIn(directory: string, name: string, format: DirectoryFormat): readonly bigint[] {
  const isTimed = format === 'drizzle-v1';
  const number = isTimed && !TIMED.test(name) ? undefined : numberOf(name);
  if (number !== undefined) return number;
  const why = isTimed
    ? `the name of a drizzle-kit migration directory must start with 14 digits; if Prisma created this one, restore ${PRISMA_LOCK}`
    : "the directory name does not start with a number; name it like '0001_name', or move it out of the migrations directory";
  throw folderError(`${directory}/${name}`, why);
}

/** Lists the migrations of tools that use one directory per migration: Prisma, drizzle-kit 1, Diesel, Hasura. */
export async function filesInDirectories(
  contents: Contents,
  format: DirectoryFormat,
): Promise<MigrationFile[]> {
  const { directory, names, directories } = contents;
  if (format === 'prisma' && names.includes(PRISMA_LOCK)) await checkPrisma(contents);
  const text = format === 'diesel' ? 'up.sql' : 'migration.sql';
  // Treat a directory with a timestamp name as a migration even if its SQL file is missing, so that this is reported.
  const own = [...directories.keys()].filter((name) => {
    return directories.get(name)?.includes(text) || TIMED.test(name);
  });
  // Prisma sorts by the whole name. This allows names like 0_init, and two migrations in the same second.
  if (format === 'prisma') return own.toSorted().map((name) => ({ name, file: `${name}/${text}` }));
  const numbered = own.map((file) => ({ file, number: numberIn(directory, file, format) }));
  // Drizzle sorts by the whole name too, and `drizzle-kit up` can give two migrations the same second.
  if (format === 'drizzle-v1') {
    return own.toSorted().map((name) => ({ name, file: `${name}/${text}`, when: timeOf(name) }));
  }
  return inOrder(numbered).map(({ file: name, number }) => ({
    name,
    file: `${name}/${text}`,
    number,
  }));
}

/** Parses the UTC timestamp in a directory's name. Returns ms since 1970. */
function timeOf(name: string): number {
  const part = (from: number, to: number) => Number(name.slice(from, to));
  return Date.UTC(part(0, 4), part(4, 6) - 1, part(6, 8), part(8, 10), part(10, 12), part(12, 14));
}
