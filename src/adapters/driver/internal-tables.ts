import {
  classify,
  findOutside,
  foldCase,
  isAt,
  type Word,
  wordsOf,
} from '../../common/sql/index.ts';

/** Also true of NULL, which is the name of a table during its CREATE TABLE … AS. */
const NOT_INTERNAL = "GLOB '__quorate_*' IS NOT 1";
/** The tables that list a schema, and the condition for the application's own rows. */
const CATALOGS: ReadonlyMap<string, string> = new Map([
  ['sqlite_master', `name ${NOT_INTERNAL} AND tbl_name ${NOT_INTERNAL}`],
  ['sqlite_schema', `name ${NOT_INTERNAL} AND tbl_name ${NOT_INTERNAL}`],
  ['pragma_table_list', `name ${NOT_INTERNAL}`],
]);
/** Spares all other statements the tokenizer. */
const MAY_LIST = /sqlite_master|sqlite_schema|table_list/i;
const ROWIDS = ['rowid', '_rowid_', 'oid'];

/**
 * Hides Quorate's tables from a query of the schema, because schema tools drop the tables that they do not know. The
 * query gets a common table expression with the catalog's name, so it is SQLite that decides which names refer to it.
 * A query that such an expression cannot serve stays as it is.
 */
export function withoutInternalTables(sql: string): string {
  if (!MAY_LIST.test(sql)) return sql;
  const { kind, isDml, target, pragma } = classify(sql);
  if (kind === 'pragma' && pragma?.name === 'table_list' && pragma.value === undefined) {
    const where = pragma.schema === 'main' ? " WHERE schema = 'main'" : '';
    if ((pragma.schema ?? 'main') !== 'main') return sql;
    return withoutInternalTables(`SELECT * FROM pragma_table_list${where}`);
  }
  const words = wordsOf(sql);
  if (kind === 'create') return inTableFromQuery(sql, words);
  if (isDml ? CATALOGS.has(foldCase(target?.name ?? '')) : kind !== 'select') return sql;
  const definitions = [...CATALOGS].flatMap(([name, own]) => definitionOf(name, own, words) ?? []);
  if (definitions.length === 0) return sql;
  const text = withBareNames(sql, words);
  if (!isAt(words, 0, 'with')) return `WITH ${definitions} ${text.slice(words[0].start)}`;
  const { end } = words[isAt(words, 1, 'recursive') ? 1 : 0];
  return `${text.slice(0, end)} ${definitions}, ${text.slice(end)}`;
}

/** Handles CREATE TABLE … AS. A view or trigger would store the expression in the schema. */
function inTableFromQuery(sql: string, words: readonly Word[]): string {
  const as = findOutside(words, ['as']);
  if (as < 0 || findOutside(words.slice(0, as), ['table']) < 0) return sql;
  const { end } = words[as];
  return `${sql.slice(0, end)} ${withoutInternalTables(sql.slice(end))}`;
}

function definitionOf(name: string, own: string, words: readonly Word[]): string | undefined {
  const uses = words.flatMap((word, at) => (foldCase(word.written) === name ? [at] : []));
  const isCalledOrDefined = (at: number): boolean =>
    (isAt(words, at + 1, '(') && !isAt(words, at + 2, ')')) || isAt(words, at + 1, 'as', '(');
  if (uses.length === 0 || uses.some(isCalledOrDefined)) return undefined;
  // The expression has a rowid only as an ordinary column, which `SELECT *` would return too.
  const rowids = ROWIDS.filter((rowid) => words.some(({ text }) => text === rowid));
  const selectsAll = words.some((_, at) => isAt(words, at, '*') && !isAt(words, at - 1, '('));
  if (rowids.length > 0 && selectsAll) return undefined;
  const columns = ['*', ...rowids.map((rowid) => `rowid AS ${rowid}`)];
  return `${name} AS (SELECT ${columns} FROM main.${name} WHERE ${own})`;
}

/** `main.sqlite_master` would bypass the expression, and `pragma_table_list()` cannot call it. */
function withBareNames(sql: string, words: readonly Word[]): string {
  return words.reduceRight((text, word, at) => {
    if (!CATALOGS.has(foldCase(word.written))) return text;
    const isQualified = isAt(words, at - 1, '.') && foldCase(words[at - 2].written) === 'main';
    const isCalled = isAt(words, at + 1, '(', ')');
    const before = isQualified
      ? `${text.slice(0, words[at - 2].start)} `
      : text.slice(0, word.start);
    const after = isCalled ? ` ${text.slice(words[at + 2].end)}` : text.slice(word.end);
    return before + text.slice(word.start, word.end) + after;
  }, sql);
}
