import type { AnyDatabase, CallOptions } from '../../client/public.ts';
import { TABLES_EXIST } from '../../common/migration-rules/index.ts';
import { type FailedMigration, readOverview, type SchemaOverview } from './status.ts';

/**
 * Query for failed migrations. Failure records outlive renamed or deleted migrations, so one counts only if some
 * instance's migration list contains it and also every applied migration (except squashed old ones, see `base`).
 */
const FAILURES = `select ns as namespace, name from __quorate_schema_job j
  where error <> '' and ns = coalesce(?1, ns) and exists (
    select 1 from __quorate_schema_manifest m, json_tree(m.body) e
    where m.ns = j.ns and e.key = 'name' and e.value = j.name and not exists (
      select 1 from __quorate_schema_history h
      where h.ns = j.ns and h.version > coalesce(m.body ->> '$.base.version', 0)
        and h.name not in (select value ->> 'name' from json_each(m.body, '$.entries'))))`;

/** A running attempt is stored like a failure, so only the status can tell. */
type Suspect = Pick<FailedMigration, 'namespace' | 'name'>;

/** Returns the migration status (`readOverview`), plus failed migrations that it does not list. Throws QuorateError. */
export async function readOverviewWithFailures(
  database: AnyDatabase,
  namespace: string | undefined,
  options?: CallOptions,
): Promise<SchemaOverview> {
  const hasTables = (await database.first(TABLES_EXIST, [], options)) !== undefined;
  const suspects = hasTables
    ? await database.query<Suspect>(FAILURES, [namespace ?? null], options)
    : [];
  return await readOverview(database, namespace, options, suspects);
}
