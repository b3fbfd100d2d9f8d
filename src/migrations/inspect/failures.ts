import type { AnyDatabase, CallOptions } from '../../client/public.ts';
import { TABLES_EXIST } from '../../common/migration-rules/index.ts';
import { type FailedMigration, readOverview, type SchemaOverview } from './status.ts';

/**
 * Query for failed migrations. Failure records outlive renamed or deleted migrations, so one counts only if some
 * instance's migration list contains it and also every applied migration (except squashed old ones, see `base`).
 */
const FAILURES = `select ns as namespace, name, attempts, error from __quorate_schema_job j
  where error <> '' and ns = coalesce(?1, ns) and exists (
    select 1 from __quorate_schema_manifest m, json_tree(m.body) e
    where m.ns = j.ns and e.key = 'name' and e.value = j.name and not exists (
      select 1 from __quorate_schema_history h
      where h.ns = j.ns and h.version > coalesce(m.body ->> '$.base.version', 0)
        and h.name not in (select value ->> 'name' from json_each(m.body, '$.entries'))))`;

/** Returns the migration status (`readOverview`), plus failed migrations that it does not list. Throws QuorateError. */
export async function readOverviewWithFailures(
  database: AnyDatabase,
  namespace: string | undefined,
  options?: CallOptions,
): Promise<SchemaOverview> {
  // Read failures before the status. A running attempt is stored like a failure, and the later status filters it out.
  const hasTables = (await database.first(TABLES_EXIST, [], options)) !== undefined;
  const all = hasTables
    ? await database.query<FailedMigration>(FAILURES, [namespace ?? null], options)
    : [];
  const failedIn = all.map((each) => each.namespace);
  const look = await readOverview(database, namespace, options, failedIn);
  const failures = look.statuses.flatMap((status) => {
    const shown = new Set([...status.pending, ...status.applied].map(({ name }) => name));
    return all.filter((each) => each.namespace === status.namespace && !shown.has(each.name));
  });
  return { ...look, failures };
}
