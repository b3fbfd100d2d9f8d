import type { CallOptions, Executor, PlainRow } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { fingerprintOf, isInternalName } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { historyOf } from '../recorded.ts';

const TABLES = "select name from sqlite_schema where type = 'table'";
/** Finds a row if the history begins with an empty database, and every release that has used it has the migration ?3. */
const IS_BEING_BUILT = `select 1 from (select fp_before from __quorate_schema_history order by seq limit 1)
  where fp_before = ?1 and not exists (
    select 1 from __quorate_schema_manifest where ns = ?2
      and not exists (select 1 from json_each(body, '$.entries') where json_extract(value, '$.name') = ?3))`;

/** Returns the migrations that TypeORM would run in another order, or together with another class. */
export function unlikeTypeorm(
  migrations: Migrations,
): { name: string; text: string; fix: string }[] {
  return migrations.program.manifest.entries.flatMap(({ name }) => {
    const notices = migrations.step(name)?.origin?.notices ?? [];
    return notices.flatMap(({ code, text, fix }) => (code === 'O7' ? { name, text, fix } : []));
  });
}

/**
 * Returns MIGRATION_INVALID if such a migration is pending in a database that may have rows. A new database is built like
 * those that have already applied the history. Throws QuorateError.
 */
export async function typeormRefusal(
  database: Executor<PlainRow>,
  migrations: Migrations,
  call: CallOptions,
): Promise<QuorateError | undefined> {
  const unlike = unlikeTypeorm(migrations);
  if (unlike.length === 0) return undefined;
  const { namespace } = migrations;
  const tables = (await database.query(TABLES, [], call)).map(({ name }) => String(name));
  if (tables.every(isInternalName)) return undefined;
  const hasHistory = tables.includes('__quorate_schema_history');
  const applied = new Set((await historyOf(database, namespace, 0, call)).map(({ name }) => name));
  for (const { name, text, fix } of unlike.filter((each) => !applied.has(each.name))) {
    if (
      hasHistory &&
      (await database.first(IS_BEING_BUILT, [fingerprintOf([]), namespace, name], call))
    )
      continue;
    const why = `${name} is refused: ${text}. To run what TypeORM would, ${fix}. If Quorate has already applied the file elsewhere, load its directory with lenientUntil (--lenient-until)`;
    return new QuorateError('MIGRATION_INVALID', why);
  }
  return undefined;
}
