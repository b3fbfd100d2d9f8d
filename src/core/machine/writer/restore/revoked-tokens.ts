import type { Connection, InternalSql } from '../../../engine/index.ts';
import { readLive } from './live-state.ts';

/**
 * Removes from the source of a restore the access tokens that the live database lacks. Revoking a token deletes its row,
 * so each of them may have been revoked. If the live table is missing or damaged, no revocation is known, and all stay.
 */
export function dropRevokedTokens(source: InternalSql, openLive: () => Connection): void {
  const ids = readLive(openLive, (live) => live.texts('select id from token').flat());
  if (ids === undefined || !source.has("select 1 from pragma_table_list('token')")) return;
  source.transaction(
    () =>
      source.rows`delete from token where id not in (select value from json_each(${JSON.stringify(ids)}))`,
  );
}
