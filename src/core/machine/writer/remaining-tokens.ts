import { failure, SQLITE, TOKENS_DATABASE } from '../../../common/base/index.ts';
import { sameName } from '../../../common/sql/index.ts';
import type { RequestFailure } from '../messages.ts';
import type { MachineParts } from './parts.ts';
import { readLive } from './restore/live-state.ts';
import type { WriterJob } from './writer-session.ts';

/** The argument of `PRAGMA delete_database` with which a caller says that the same owner will use the name again. */
const KEEP_TOKENS = 'keep_tokens';
const OWN_TOKENS = 'select name from token where databases = ?1 order by name';

/**
 * Returns why a job must not delete its database: a token refers to a database by name, so one for exactly this database
 * would open the next one of that name. The leader checks this, since a caller with a token cannot list the others.
 */
export function tokenRefusal(state: MachineParts, job: WriterJob): RequestFailure | undefined {
  const tokens = state.databases.get(TOKENS_DATABASE);
  const keepsTokens = sameName(job.statement.pragma?.value ?? '', KEEP_TOKENS);
  if (tokens === undefined || keepsTokens) return undefined;
  const { database } = job.submit;
  const names = readLive(
    () => tokens.openPrivate(),
    (sql) => sql.texts(OWN_TOKENS, database).flat(),
  );
  if (names === undefined || names.length === 0) return undefined;
  return failure(
    'DATABASE_HAS_TOKENS',
    `nothing was deleted: ${database} has access tokens of its own (${names.join(', ')}), which would open the next database of that name. ` +
      'Revoke them first, as quorate delete --purge does. If you will create or restore this database again, keep them with ' +
      `--keep-tokens, the option keepTokens, or PRAGMA delete_database = ${KEEP_TOKENS}`,
    { rawCode: SQLITE.ERROR },
  );
}
