import { QuorateError } from '../../common/base/index.ts';
import { classify, foldCase, isAt, tableReferences, wordsOf } from '../../common/sql/index.ts';
import { canShadow, withShadowedTables } from './shadowed-tables.ts';

const PREFIX = 'pragma_';
/** Spares all other statements the tokenizer. */
const MAY_NAME = /pragma_/i;

/** Returns the pragmas whose table-valued form a statement may read. */
export function pragmaTablesIn(sql: string): string[] {
  if (!MAY_NAME.test(sql)) return [];
  const names = tableReferences(wordsOf(sql)).map(({ written }) => foldCase(written));
  return names.flatMap((name) => (name.startsWith(PREFIX) ? name.slice(PREFIX.length) : []));
}

/**
 * Makes the table-valued form of a pragma agree with a driver's own answer to it. `queryOf` returns the query that gives
 * this answer; undefined for a pragma that SQLite answers. Throws NOT_SUPPORTED where the table cannot be shadowed.
 */
export function withPragmaAnswers(
  sql: string,
  queryOf: (pragma: string) => string | undefined,
): string {
  const queries = new Map<string, string>();
  for (const pragma of pragmaTablesIn(sql)) {
    const query = queryOf(pragma);
    if (query !== undefined) queries.set(PREFIX + pragma, query);
  }
  if (queries.size === 0) return sql;
  const words = wordsOf(sql);
  const { target } = classify(sql);
  const isStored = target?.type === 'view' || target?.type === 'trigger';
  for (const name of queries.keys()) {
    const isInOtherSchema = words.some(
      ({ written }, at) =>
        foldCase(written) === name && isAt(words, at - 1, '.') && words[at - 2]?.text === 'temp',
    );
    if (!isStored && !isInOtherSchema && canShadow(name, words)) continue;
    const pragma = name.slice(PREFIX.length);
    throw new QuorateError(
      'NOT_SUPPORTED',
      `${name} would not agree with PRAGMA ${pragma} in a view, in a trigger, or for a given schema: select from it directly, or use the pragma`,
    );
  }
  return withShadowedTables(sql, words, queries) ?? sql;
}
