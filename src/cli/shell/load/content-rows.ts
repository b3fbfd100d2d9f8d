import { foldCase, quoteIdentifier } from '../../../common/sql/index.ts';

/**
 * Returns the INSERT that gives an FTS5 table `rows` of its shadow table `_content`. The values of a row are those of
 * `stored`: id, then c0, c1 … for the table's `columns`, and with `locale=1` l0, l1 … for the locales of the indexed ones.
 */
export function contentInsert(
  name: string,
  columns: readonly string[],
  stored: readonly string[],
  rows: string,
): string {
  const folded = stored.map(foldCase);
  const sourceOf = (column: string): string => `column${folded.indexOf(column) + 1}`;
  const targets: string[] = [];
  const values: string[] = [];
  for (const own of folded.filter((each) => !each.startsWith('l'))) {
    const at = own.slice(1);
    const [value, locale] = [sourceOf(own), sourceOf(`l${at}`)];
    targets.push(own === 'id' ? 'rowid' : quoteIdentifier(columns[Number(at)] ?? own));
    // Without a locale, that function would turn a number or a blob into text.
    values.push(
      folded.includes(`l${at}`)
        ? `iif(${locale} IS NULL,${value},fts5_locale(${locale},${value}))`
        : value,
    );
  }
  const head = `INSERT INTO ${quoteIdentifier(name)}(${targets.join(',')})`;
  return values.length === folded.length
    ? `${head} VALUES${rows}`
    : `${head} SELECT ${values.join(',')} FROM (VALUES${rows})`;
}
