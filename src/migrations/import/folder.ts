import { type Contents, contentsOf, firstMigration, sqlFilesBelow } from './contents.ts';
import { filesInDirectories, PRISMA_LOCK } from './directories.ts';
import { filesInJournal } from './drizzle.ts';
import { flywayFiles, isFlyway } from './flyway.ts';
import { readMigration } from './folder-migration.ts';
import { isGoose } from './goose.ts';
import { lastLenient, lenient } from './lenient.ts';
import { numberedFiles } from './numbered.ts';
import type { MigrationFile } from './order.ts';
import { refuseSkippedFiles } from './skipped-files.ts';
import { folderError, readText } from './text.ts';
import type {
  FolderFormat,
  FolderMigration,
  FolderOptions,
  MigrationFiles,
  MigrationFolder,
} from './types.ts';

const REPEATABLE = /^(.+)\.repeatable\.sql$/i;
const CHECKPOINT = /^\s*--\s*atlas:checkpoint\b/i;

/**
 * Reads a directory of migrations in the format of this or another tool. Throws QuorateError MIGRATION_FOLDER,
 * MIGRATION_DUPLICATE or MIGRATION_GAP; the text says what to do.
 * @example const { migrations } = await readFolder(files, 'migrations');
 */
export async function readFolder(
  files: MigrationFiles,
  directory: string,
  { format: wanted = 'auto', gaps = false, lenientUntil }: FolderOptions = {},
): Promise<MigrationFolder> {
  const all = await contentsOf(files, directory);
  const texts = all.texts.filter((name) => !isRepeatableFile(name));
  const contents = { ...all, texts };
  const format = wanted === 'auto' ? await detectFormat(contents) : wanted;
  const migrations: FolderMigration[] = [];
  const repeatable: FolderMigration[] = [];
  const places = await listMigrationFiles(contents, format, gaps);
  const last = lastLenient(directory, places, lenientUntil);
  for (const [i, place] of places.entries()) {
    const migration = await readMigration(contents, place, format);
    if (place.isRepeatable === true) repeatable.push(migration);
    else migrations.push(i <= last ? lenient(migration) : migration);
  }
  repeatable.push(...(await readRepeatable(all)));
  await refuseSkippedFiles(contents, [...migrations, ...repeatable]);
  if (migrations.length + repeatable.length === 0) {
    throw folderError(directory, `the directory contains no migration in the ${format} format`);
  }
  const [, ...later] = migrations;
  const checkpoint = later.find(({ text }) => CHECKPOINT.test(text));
  if (checkpoint === undefined) return { format, migrations, repeatable };
  throw folderError(
    checkpoint.source,
    'this Atlas checkpoint would recreate what the earlier files create; ' +
      'move either the checkpoint or the earlier files out of the migrations directory',
  );
}

export function isRepeatableFile(name: string): boolean {
  return REPEATABLE.test(name);
}

/** Reads the files named like `triggers.repeatable.sql`, which a folder of any format may have. */
export async function readRepeatable(contents: Contents): Promise<FolderMigration[]> {
  const read: FolderMigration[] = [];
  for (const file of contents.texts) {
    const [, name] = REPEATABLE.exec(file) ?? [];
    if (name !== undefined)
      read.push(await readMigration(contents, { name, file, isRepeatable: true }, 'plain'));
  }
  return read;
}

async function detectFormat(contents: Contents): Promise<FolderFormat> {
  const { files, directory, names, texts, directories } = contents;
  if (names.includes(PRISMA_LOCK)) return 'prisma';
  if (names.includes('sqitch.plan')) {
    throw folderError(
      directory,
      "Sqitch plans are not supported; copy the deploy scripts, in the order of the plan, to files named like '0001_name.sql'",
    );
  }
  const meta = directories.get('meta');
  if (meta?.includes('_journal.json')) return 'drizzle';
  if (meta !== undefined && texts.length > 0) {
    throw folderError(directory, "Drizzle's meta/_journal.json is missing; restore it");
  }
  if (texts.length === 0) {
    const inside = [...directories.values()];
    if (inside.some((each) => each.includes('migration.sql'))) return 'drizzle-v1';
    if (inside.some((each) => each.includes('up.sql'))) return 'diesel';
  }
  if (texts.some(isFlyway)) return 'flyway';
  if (texts.some((name) => /\.(?:up|down)\.sql$/i.test(name))) return 'golang-migrate';
  const [first] = texts;
  if (first === undefined) return await refuseEmpty(contents);
  return isGoose((await readText(files, `${directory}/${first}`)).text) ? 'goose' : 'plain';
}

/** Throws for a directory without migrations. The error says where they are, or why the files cannot be read. */
async function refuseEmpty(contents: Contents): Promise<never> {
  const { files, directory } = contents;
  for (const name of contents.directories.keys()) {
    const found = await firstMigration(files, `${directory}/${name}`);
    if (found === undefined) continue;
    const path = found.replace(/(?:\/[^/]+\/(?:migration|up)\.sql|\/[^/]+)$/, '');
    throw folderError(
      directory,
      `the directory contains no migration, but ${path} does; use that path`,
    );
  }
  await refuseSkippedFiles(contents, []);
  throw folderError(
    directory,
    "the directory contains no migration; migration files are named like '0001_name.sql'",
  );
}

async function listMigrationFiles(
  contents: Contents,
  format: FolderFormat,
  gaps: boolean,
): Promise<MigrationFile[]> {
  const { files, directory } = contents;
  switch (format) {
    case 'prisma':
    case 'drizzle-v1':
    case 'diesel':
      return await filesInDirectories(contents, format);
    case 'drizzle':
      return await filesInJournal(contents);
    case 'flyway':
      return flywayFiles(directory, await sqlFilesBelow(files, directory));
    case 'plain':
    case 'golang-migrate':
    case 'goose':
      return numberedFiles(contents, gaps);
  }
}
