import type { AnyDatabase, NamespaceStatus } from '../../client/index.ts';
import { ignore, type Value } from '../../common/base/index.ts';
import type { Sample } from '../../common/metrics/index.ts';
import { quoteIdentifier } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';

/** Maximum number of rows to count, so that counting takes only milliseconds for a table of any size. */
const REMAINING_MAX = 100_000;
const CURSOR = 'select after_key as after from __quorate_schema_job where ns = ?1 and name = ?2';

/**
 * Returns how many rows each pending backfill (a migration that updates a table in batches) has yet to scan. Skips
 * those that are not in `migrations` or whose table is missing. Throws QuorateError.
 */
export async function backfillRemaining(
  database: AnyDatabase,
  migrations: readonly Migrations[],
  statuses: readonly NamespaceStatus[],
): Promise<Sample[]> {
  const found: Sample[] = [];
  for (const { namespace, pending } of statuses) {
    const own = migrations.find((each) => each.namespace === namespace);
    for (const { name } of pending) {
      const step = own?.step(name);
      if (step?.step !== 'batch') continue;
      const job = await database.first<{ after: Value }>(CURSOR, [namespace, name]);
      const after = job?.after ?? null;
      const [where, args] =
        after === null ? ['', []] : [` where ${quoteIdentifier(step.key)} > ?1`, [after]];
      const query = `select count(*) as n from (select 1 from ${quoteIdentifier(step.table)}${where} limit ${REMAINING_MAX})`;
      // Skip the backfill if the query fails: its table may be created by a migration that has not run yet.
      const row = await database.first(query, args).catch(ignore('SQLITE_ERROR'));
      if (row !== undefined)
        found.push({ labels: { namespace, migration: name }, value: Number(row.n) });
    }
  }
  return found;
}
