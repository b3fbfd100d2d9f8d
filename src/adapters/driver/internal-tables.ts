import {
  classify,
  foldCase,
  IS_AUTOMATIC_STATISTICS,
  isAt,
  ROWID_NAMES,
  type Word,
  wordsOf,
} from '../../common/sql/index.ts';
import { canShadow, withShadowedTables } from './shadowed-tables.ts';

/** Also true of NULL, which is the name of a table during its CREATE TABLE … AS. */
const NOT_INTERNAL = "GLOB '__quorate_*' IS NOT 1";
const OWN_OBJECT = `name ${NOT_INTERNAL} AND tbl_name ${NOT_INTERNAL} AND NOT ${IS_AUTOMATIC_STATISTICS}`;
const AUTOMATIC_TABLE = `SELECT 'main', name FROM main.sqlite_schema WHERE ${IS_AUTOMATIC_STATISTICS}`;
/** The tables that list a schema, and the condition for the application's own rows. */
const CATALOGS: ReadonlyMap<string, string> = new Map([
  ['sqlite_master', OWN_OBJECT],
  ['sqlite_schema', OWN_OBJECT],
  ['pragma_table_list', `name ${NOT_INTERNAL} AND (schema, name) NOT IN (${AUTOMATIC_TABLE})`],
]);
/** Spares all other statements the tokenizer. */
const MAY_LIST = /sqlite_master|sqlite_schema|table_list/i;

/**
 * Hides Quorate's tables from a query of the schema, because schema tools drop the tables that they do not know. A query
 * in which the catalog cannot be shadowed stays as it is.
 */
export function withoutInternalTables(sql: string): string {
  if (!MAY_LIST.test(sql)) return sql;
  const { kind, isDml, target, pragma } = classify(sql);
  if (kind === 'pragma' && pragma?.name === 'table_list' && pragma.value === undefined) {
    const where = pragma.schema === 'main' ? " WHERE schema = 'main'" : '';
    if ((pragma.schema ?? 'main') !== 'main') return sql;
    return withoutInternalTables(`SELECT * FROM pragma_table_list${where}`);
  }
  if (isDml && CATALOGS.has(foldCase(target?.name ?? ''))) return sql;
  const words = wordsOf(sql);
  const definitions = new Map<string, string>();
  for (const [name, own] of CATALOGS) {
    const query = queryOf(name, own, words);
    if (query !== undefined) definitions.set(name, query);
  }
  return withShadowedTables(sql, words, definitions) ?? sql;
}

function queryOf(name: string, own: string, words: readonly Word[]): string | undefined {
  if (!canShadow(name, words)) return undefined;
  // The expression has a rowid only as an ordinary column, which `SELECT *` would return too.
  const rowids = ROWID_NAMES.filter((rowid) => words.some(({ text }) => text === rowid));
  const selectsAll = words.some((_, at) => isAt(words, at, '*') && !isAt(words, at - 1, '('));
  if (rowids.length > 0 && selectsAll) return undefined;
  const columns = ['*', ...rowids.map((rowid) => `rowid AS ${rowid}`)];
  return `SELECT ${columns} FROM main.${name} WHERE ${own}`;
}
