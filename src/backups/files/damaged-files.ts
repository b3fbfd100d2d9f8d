import { QuorateError } from '../../common/base/index.ts';
import { checkFiles } from './check-files.ts';
import type { DatabaseFile } from './database-file.ts';

/**
 * Runs SQLite's integrity check on files that a user has named, so that a damaged one does not become a database in use.
 * `remedies` are the caller's ways out, apart from skipping the check. Throws NOT_A_DATABASE.
 */
export async function refuseDamage(
  files: readonly DatabaseFile[],
  remedies: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const sources = files.map(({ source }) => source);
  const checked = await checkFiles({ integrity: true, isUrgent: true, files: sources }, signal);
  const at = checked.findIndex(({ problem }) => problem !== undefined);
  if (at < 0) return;
  throw new QuorateError(
    'NOT_A_DATABASE',
    `${files[at].path} fails SQLite's integrity check: ${checked[at].problem}. ${remedies}, or skip the check (allowUnusable, --allow-unusable) and run REINDEX before you query the database`,
  );
}
