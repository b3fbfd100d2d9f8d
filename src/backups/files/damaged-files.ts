import { LIMITS, QuorateError, sizeText } from '../../common/base/index.ts';
import { checkFiles } from './check-files.ts';
import type { DatabaseFile } from './database-file.ts';

/**
 * Runs SQLite's integrity check on files that a user has named, so that a damaged one does not become a database in use.
 * Also refuses rows that are too large to use. `remedies` are the caller's ways out, apart from skipping the check.
 * Throws NOT_A_DATABASE.
 */
export async function refuseDamage(
  files: readonly DatabaseFile[],
  remedies: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const sources = files.map(({ source }) => source);
  const wanted = { integrity: true, findsLargeRows: true, isUrgent: true, files: sources };
  for (const [at, { problem, largeRow }] of (await checkFiles(wanted, signal)).entries()) {
    const { path } = files[at];
    if (largeRow !== undefined) {
      throw new QuorateError(
        'NOT_A_DATABASE',
        `${path} has a row of ${sizeText(largeRow.bytes)} in ${largeRow.table}, which is too large: Quorate cannot read a value or write a row above ${sizeText(LIMITS.valueBytes)}. Split or remove such values in a copy of the file, and restore that copy`,
      );
    }
    if (problem !== undefined) {
      throw new QuorateError(
        'NOT_A_DATABASE',
        `${path} fails SQLite's integrity check: ${problem}. ${remedies}, or skip the check (allowUnusable, --allow-unusable) and run REINDEX before you query the database`,
      );
    }
  }
}
