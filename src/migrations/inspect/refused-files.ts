import type { CallOptions, Executor, PlainRow } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { fingerprintOf, isInternalName } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { historyOf } from '../recorded.ts';
import type { FileNotice } from '../steps.ts';

const TABLES = "select name from sqlite_schema where type = 'table'";
/** Finds a row if the history begins with an empty database, and every release that has used it has the migration ?3. */
const IS_BEING_BUILT = `select 1 from (select fp_before from __quorate_schema_history order by seq limit 1)
  where fp_before = ?1 and not exists (
    select 1 from __quorate_schema_manifest where ns = ?2
      and not exists (select 1 from json_each(body, '$.entries') where json_extract(value, '$.name') = ?3))`;

/** A notice, with the name of its migration. */
type NamedNotice = FileNotice & { readonly name: string };

/** Returns what the files of a list do not do as their authors would expect. */
export function noticesOf(migrations: Migrations): NamedNotice[] {
  return migrations.program.manifest.entries.flatMap(({ name }) =>
    (migrations.step(name)?.origin?.notices ?? []).map((notice) => ({ ...notice, name })),
  );
}

/**
 * Returns MIGRATION_INVALID if a file with a notice is pending. A new database has no rows to lose, and is built like those
 * that have already applied the history, unless it is unclear which statements the file has. Throws QuorateError.
 */
export async function fileRefusal(
  database: Executor<PlainRow>,
  migrations: Migrations,
  call: CallOptions,
): Promise<QuorateError | undefined> {
  const notices = noticesOf(migrations);
  if (notices.length === 0) return undefined;
  const { namespace } = migrations;
  const tables = (await database.query(TABLES, [], call)).map(({ name }) => String(name));
  const isNewFor = async (name: string): Promise<boolean> => {
    if (tables.every(isInternalName)) return true;
    if (!tables.includes('__quorate_schema_history')) return false;
    const parameters = [fingerprintOf([]), namespace, name];
    return (await database.first(IS_BEING_BUILT, parameters, call)) !== undefined;
  };
  const applied = new Set((await historyOf(database, namespace, 0, call)).map(({ name }) => name));
  for (const notice of notices.filter(({ name }) => !applied.has(name))) {
    if (notice.code === 'T6' || !(await isNewFor(notice.name)))
      return new QuorateError('MIGRATION_INVALID', refusalText(notice));
  }
  return undefined;
}

function refusalText({ name, code, text, fix }: NamedNotice): string {
  if (code !== 'O7') return `${name} is refused: ${text}. To apply it, ${fix}`;
  return `${name} is refused: ${text}. To run what TypeORM would, ${fix}. If Quorate has already applied the file elsewhere, load its directory with lenientUntil (--lenient-until)`;
}
