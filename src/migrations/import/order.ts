import { printable, QuorateError } from '../../common/base/index.ts';
import { compareNumbers } from '../numbers.ts';
import type { FolderMigration } from './types.ts';

/** Numbers with at least this many digits are timestamps, so gaps between them are normal. */
const TIME_DIGITS = 8;

const RENUMBER =
  'give the one that must run second the next number, and raise the numbers of the later files as far as needed to keep them behind it. ' +
  'Change nothing else, so that Quorate recognises the files that it has applied; only an applied column change must keep its number. ' +
  "If you have yet to import another tool's history, renumber its entries too. " +
  'Then run quorate migrate check, because a table rebuild drops the columns that it does not know';

interface Numbered {
  readonly number: readonly bigint[];
  readonly file: string;
}

/** The file of a migration, and what its name and position in the directory say about the migration. */
export interface MigrationFile extends Partial<Numbered>, Pick<FolderMigration, 'name' | 'when'> {
  /** Path within the directory. */
  readonly file: string;
  /** The migration kind that the file's name states, such as 'expand' in `0001_user.expand.sql`. */
  readonly kindInName?: string | undefined;
  readonly isRepeatable?: boolean;
}

/** Returns migrations in the order of their numbers. Throws MIGRATION_DUPLICATE if two have the same. */
export function inOrder<T extends Numbered>(all: readonly T[]): T[] {
  const sorted = all.toSorted((a, b) => compareNumbers(a.number, b.number));
  for (const [at, each] of sorted.entries()) {
    const before = sorted[at - 1];
    if (before === undefined || compareNumbers(before.number, each.number) !== 0) continue;
    throw duplicate(
      before.file,
      each.file,
      `have the same ${each.number.length > 2 ? 'date; add the time of day to their names' : `number; ${RENUMBER}`}`,
    );
  }
  return sorted;
}

/** Throws MIGRATION_GAP if sequential migration numbers (not timestamps) skip one, as when a file was not committed. */
export function refuseGaps(sorted: readonly Numbered[]): void {
  for (const [at, { number, file }] of sorted.entries()) {
    const [before, now] = [sorted[at - 1]?.number[0], number[0]];
    if (before === undefined || now === undefined || now === before + 1n) continue;
    if (number.length > 1 || String(now).length >= TIME_DIGITS) continue;
    const why =
      `migration number ${before + 1n} is missing before ${printable(file)}: add the file, or, if there never was one, ` +
      'allow gaps with --gaps (in migrationsFromFolder, { gaps: true })';
    throw new QuorateError('MIGRATION_GAP', why);
  }
}

/** Returns the error for two files that claim the same position in the order of migrations. */
export function duplicate(first: string, second: string, what: string): QuorateError {
  const files = `${printable(first)} and ${printable(second)}`;
  return new QuorateError('MIGRATION_DUPLICATE', `${files} ${what}`);
}
