import { statementStart } from '../../common/sql/index.ts';
import type { Contents } from './contents.ts';
import { withoutBreakpoints } from './drizzle.ts';
import { refuseSettings } from './flyway.ts';
import { gooseUp } from './goose.ts';
import { fileOptions, ignoredOptions, withoutJudgedKind } from './header.ts';
import { hiddenByComment } from './hidden-statements.ts';
import { refuseUnsupportedChangesets } from './liquibase.ts';
import type { MigrationFile } from './order.ts';
import { folderError, readText } from './text.ts';
import type { FolderFormat, FolderMigration, FolderText } from './types.ts';
import { type UpSection, withoutDownSection } from './up-and-down.ts';

/** Reads a migration, with the options in its name and header. Throws MIGRATION_FOLDER. */
export async function readMigration(
  { files, directory }: Contents,
  { file, name, number, when, kindInName, isRepeatable }: MigrationFile,
  format: FolderFormat,
): Promise<FolderMigration> {
  const read = await readText(files, `${directory}/${file}`);
  if (format === 'flyway') await refuseSettings(files, read);
  refuseUnsupportedChangesets(read);
  const options = fileOptions(read.source, read.text, kindInName);
  const up = upSection(read, format);
  const doubt = hiddenByComment(read.text) ?? up.doubt;
  // Repeatable SQL runs again, so it is never applied for good.
  if (isRepeatable && doubt) throw folderError(read.source, `${doubt.text}: ${doubt.fix}`);
  const sql = withoutJudgedKind(up.sql);
  const misreadSql = up.misreadSql && withoutJudgedKind(up.misreadSql);
  const notices = [...ignoredOptions(read.text, sql), ...(doubt ? [doubt] : [])];
  const hasJudgedKind = withoutJudgedKind(read.text) !== read.text;
  const isUnwritten = hasJudgedKind && statementStart(sql) === sql.length;
  return {
    ...read,
    name,
    options,
    sql,
    misreadSql,
    notices: notices.length > 0 ? notices : undefined,
    isUnwritten,
    version: number?.join('.'),
    when,
  };
}

function upSection({ source, text }: FolderText, format: FolderFormat): UpSection {
  if (format === 'drizzle' || format === 'drizzle-v1') return { sql: withoutBreakpoints(text) };
  return format === 'goose' ? { sql: gooseUp(source, text) } : withoutDownSection(source, text);
}
