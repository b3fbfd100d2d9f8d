import { statementStart } from '../../common/sql/index.ts';
import type { Contents } from './contents.ts';
import { withoutBreakpoints } from './drizzle.ts';
import { refuseSettings } from './flyway.ts';
import { gooseUp } from './goose.ts';
import { fileOptions, withoutJudgedKind } from './header.ts';
import { refuseOtherRuns } from './liquibase.ts';
import type { PlacedFile } from './order.ts';
import { readText } from './text.ts';
import type { FolderFormat, FolderMigration, FolderText } from './types.ts';
import { withoutWayBack } from './up-and-down.ts';

/** Reads a migration, with the options in its name and header. Throws MIGRATION_FOLDER. */
export async function readMigration(
  { files, directory }: Contents,
  { file, name, number, when, named, back }: PlacedFile,
  format: FolderFormat,
): Promise<FolderMigration> {
  const read = await readText(files, `${directory}/${file}`);
  if (format === 'flyway') await refuseSettings(files, read);
  // The down migration is never run. Its file is read anyway, so that every damaged file is reported.
  if (back !== undefined) await readText(files, `${directory}/${back}`);
  refuseOtherRuns(read);
  const options = fileOptions(read.source, read.text, named);
  const sql = withoutJudgedKind(wayUp(read, format));
  const hasJudgedKind = withoutJudgedKind(read.text) !== read.text;
  const isUnwritten = hasJudgedKind && statementStart(sql) === sql.length;
  return { ...read, name, options, sql, isUnwritten, version: number?.join('.'), when };
}

function wayUp({ source, text }: FolderText, format: FolderFormat): string {
  if (format === 'drizzle' || format === 'drizzle-v1') return withoutBreakpoints(text);
  return format === 'goose' ? gooseUp(source, text) : withoutWayBack(source, text);
}
