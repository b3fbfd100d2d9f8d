import { nearest, printable, QuorateError } from '../common/base/index.ts';
import type { ClusterDatabase } from '../migrations/index.ts';

/** Short timeout for requests whose only purpose is a hint to the user, such as "there is no database X yet". */
const HINT_MS = 2_000;

/**
 * Returns why no leader can be reached, or undefined if a leader answers. Ordinary calls retry until their deadline, so
 * without this quick check the user would see nothing until then.
 */
export async function whyNoLeader(database: ClusterDatabase): Promise<string | undefined> {
  try {
    await database.cluster.members({ timeoutMs: HINT_MS });
    return undefined;
  } catch (error) {
    // Only a timeout means that there is no leader. Other errors are left for the user's own request to report.
    if (database.closed || !(error instanceof QuorateError) || error.code !== 'TIMEOUT')
      return undefined;
    return printable(error.message.replace(/^no result within \d+ ms; /, ''));
  }
}

/**
 * Returns a hint if the database does not exist, suggesting a similar name, or undefined if it exists or the check fails.
 * Without the hint a mistyped name is hard to notice, because SQL sees an empty database under any new name.
 */
export async function missingDatabaseHint(database: ClusterDatabase): Promise<string | undefined> {
  try {
    const names = await database.cluster.databases(undefined, { timeoutMs: HINT_MS });
    if (names.includes(database.name)) return undefined;
    const missing = `there is no database ${database.name} yet`;
    if (names.length === 0) return printable(missing);
    const near = nearest(database.name, names);
    return printable(
      near === undefined
        ? `${missing}; to list the existing databases, type .databases in the shell`
        : `${missing}; did you mean ${near}?`,
    );
  } catch {
    return undefined;
  }
}

/** After a "no such table" error, prints a hint if the whole database is missing, since its name may be mistyped. */
export async function hintAtMissingDatabase(
  error: unknown,
  database: ClusterDatabase,
): Promise<void> {
  const isAboutTable = error instanceof QuorateError && /^no such table: /.test(error.message);
  const hint = isAboutTable ? await missingDatabaseHint(database) : undefined;
  if (hint !== undefined) console.error(hint);
}
