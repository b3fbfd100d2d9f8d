import { numberOf } from '../numbers.ts';
import { type Contents, SQL_FILE } from './contents.ts';
import { inOrder, type MigrationFile, refuseGaps } from './order.ts';
import { folderError } from './text.ts';

/** Matches a file name like `0001_name.expand.up.sql`. The migration kind (`expand`) and `up`/`down` are optional. */
const NUMBERED =
  /^(\d{1,20}(?:[_-].+?|(?!\d).*?))(?:\.(expand|data|contract|breaking))?(?:\.(up|down))?\.sql$/;
/** Matches a down migration's file name, such as `0001_name_down`, and captures the part before the suffix. */
const DOWN_SUFFIX = /^(.+)[-_.](?:down|undo|rollback|revert)$/;
/** Matches postgrator's `001.undo.name.sql`, beside `001.do.name.sql`. */
const UNDO = /^(\d+)\.undo(?=\.|$)/;

/**
 * Returns the migration files of a plain, golang-migrate or goose directory, sorted by their leading numbers. Throws
 * MIGRATION_FOLDER, MIGRATION_DUPLICATE, MIGRATION_GAP.
 */
export function numberedFiles({ directory, texts }: Contents, gaps: boolean): MigrationFile[] {
  const ups: (MigrationFile & { readonly number: readonly bigint[] })[] = [];
  /** Files of down migrations, by the name of their up migration. */
  const downs = new Map<string, string>();
  const stems = new Set(texts.map(stemOf));
  for (const file of texts) {
    const [, name, kindInName, direction] = NUMBERED.exec(file.replace(SQL_FILE, '.sql')) ?? [];
    const number = numberOf(file);
    if (name === undefined || number === undefined) {
      throw folderError(`${directory}/${file}`, whyUnnumbered(file));
    }
    const upper = direction === 'down' ? pairingKey(name) : upOf(stemOf(file), stems);
    if (upper !== undefined) downs.set(upper, file);
    else ups.push({ name, file, kindInName, number });
  }
  const sorted = inOrder(ups);
  if (!gaps) refuseGaps(sorted);
  for (const { name, file } of sorted) {
    if (!downs.delete(pairingKey(name))) downs.delete(stemOf(file));
  }
  for (const file of downs.values()) {
    throw folderError(
      `${directory}/${file}`,
      'this down migration has no matching up migration; restore that file',
    );
  }
  return sorted;
}

/** golang-migrate pairs files by number, so a stray dot as in `1_a..up.sql` goes unnoticed there. */
function pairingKey(name: string): string {
  return name.toLowerCase().replace(/\.+$/, '');
}

function stemOf(file: string): string {
  return file.replace(SQL_FILE, '').toLowerCase();
}

/**
 * If the file name `stem` marks a down migration, as `0001_a_down` does, returns the name of its up migration. Returns
 * undefined if there is none, and the file then counts as an ordinary migration.
 */
function upOf(stem: string, stems: ReadonlySet<string>): string | undefined {
  if (UNDO.test(stem)) return stem.replace(UNDO, '$1.do');
  const [, base] = DOWN_SUFFIX.exec(stem) ?? [];
  if (base === undefined) return undefined;
  return [base, ...['-up', '_up', '.up'].map((end) => base + end)].find((up) => stems.has(up));
}

function whyUnnumbered(file: string): string {
  if (/^[vur]\d*_/i.test(file)) {
    return "a Flyway file name needs a capital letter and two underscores; name the file like 'V1__name.sql', or like '0001_name.sql'";
  }
  if (/^\d/.test(file))
    return 'the number in the file name has more than 20 digits; use a shorter one';
  return "the file name does not start with a number; name the file like '0001_name.sql', or move it out of the migrations directory";
}
