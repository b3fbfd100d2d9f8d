import { printable, QuorateError } from '../common/base/index.ts';
import type { ClusterDatabase } from '../migrations/index.ts';
import { nearest } from './nearest.ts';

/** Timeout for requests that only produce a hint. A hint is not worth a longer wait. */
const HINT_MS = 2_000;

/**
 * Returns why no leader can be reached, or '' if a leader answers. Ordinary calls retry until their deadline, so
 * without this quick check the user would see nothing until then.
 */
export async function silence(database: ClusterDatabase): Promise<string> {
  try {
    await database.cluster.members({ timeoutMs: HINT_MS });
    return '';
  } catch (error) {
    // Only a timeout means "no leader". Any other error will also fail the user's own call, which reports it.
    if (database.closed || !(error instanceof QuorateError) || error.code !== 'TIMEOUT') return '';
    return printable(error.message.replace(/^no result within \d+ ms; /, ''));
  }
}

/**
 * Returns a hint if the database does not exist, with a similar name if there is one. SQL treats a mistyped name as a
 * database without tables. Returns '' if the database exists or the check fails.
 */
export async function missingDatabase(database: ClusterDatabase): Promise<string> {
  try {
    const names = await database.cluster.databases(undefined, { timeoutMs: HINT_MS });
    if (names.includes(database.name)) return '';
    const told = `there is no database ${database.name} yet`;
    if (names.length === 0) return printable(told);
    const near = nearest(database.name, names);
    return printable(
      near === undefined
        ? `${told}; .databases in the shell lists those that are there`
        : `${told}; did you mean ${near}?`,
    );
  } catch {
    return '';
  }
}

/** Prints the text of `missingDatabase` after an error that a mistyped name can cause. */
export async function tellDatabase(error: unknown, database: ClusterDatabase): Promise<void> {
  const isAboutTable = error instanceof QuorateError && /^no such table: /.test(error.message);
  const hint = isAboutTable ? await missingDatabase(database) : '';
  if (hint !== '') console.error(hint);
}
