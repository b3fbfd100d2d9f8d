/* Puts a query in place of a table, as a common table expression of its name. So SQLite decides which names refer to it. */
import { classify, findOutside, foldCase, isAt, type Word } from '../../common/sql/index.ts';

/** What may follow the name of a common table expression that has no list of columns. */
const DEFINITIONS = [
  ['as', '('],
  ['as', 'materialized', '('],
  ['as', 'not', 'materialized', '('],
];

/** Whether a statement has the name, and neither passes arguments to it nor defines it itself. */
export function canShadow(name: string, words: readonly Word[]): boolean {
  const uses = words.flatMap((word, at) => (foldCase(word.written) === name ? [at] : []));
  const isCalledOrDefined = (at: number): boolean =>
    (isAt(words, at + 1, '(') && !isAt(words, at + 2, ')')) ||
    DEFINITIONS.some((texts) => isAt(words, at + 1, ...texts));
  return uses.length > 0 && !uses.some(isCalledOrDefined);
}

/** `queries` has the query for each name. Returns undefined for a kind of statement that cannot take them. */
export function withShadowedTables(
  sql: string,
  words: readonly Word[],
  queries: ReadonlyMap<string, string>,
): string | undefined {
  if (queries.size === 0) return sql;
  const first = startOfQuery(sql, words);
  if (first === undefined) return undefined;
  const definitions = [...queries].map(([name, query]) => `${name} AS (${query})`);
  const query = words.slice(first);
  const text = withBareNames(sql, query, queries);
  if (!isAt(query, 0, 'with')) {
    const { start } = query[0];
    return `${text.slice(0, first === 0 ? 0 : start)}WITH ${definitions} ${text.slice(start)}`;
  }
  const { end } = query[isAt(query, 1, 'recursive') ? 1 : 0];
  return `${text.slice(0, end)} ${definitions}, ${text.slice(end)}`;
}

/** Of all CREATE statements, only CREATE TABLE … AS has one. A view or trigger would store the expression in the schema. */
function startOfQuery(sql: string, words: readonly Word[]): number | undefined {
  const { kind, isDml } = classify(sql);
  if (isDml || kind === 'select') return 0;
  const as = kind === 'create' ? findOutside(words, ['as']) : -1;
  const isTable = as >= 0 && findOutside(words.slice(0, as), ['table']) >= 0;
  return isTable && as + 1 < words.length ? as + 1 : undefined;
}

/** `main.sqlite_master` would bypass the expression, and `pragma_table_list()` cannot call it. */
function withBareNames(
  sql: string,
  words: readonly Word[],
  names: ReadonlyMap<string, string>,
): string {
  return words.reduceRight((text, word, at) => {
    if (!names.has(foldCase(word.written))) return text;
    const isQualified = isAt(words, at - 1, '.') && foldCase(words[at - 2].written) === 'main';
    const isCalled = isAt(words, at + 1, '(', ')');
    const before = isQualified
      ? `${text.slice(0, words[at - 2].start)} `
      : text.slice(0, word.start);
    const after = isCalled ? ` ${text.slice(words[at + 2].end)}` : text.slice(word.end);
    return before + text.slice(word.start, word.end) + after;
  }, sql);
}
