import { QuorateError } from '../../common/base/index.ts';
import {
  classify,
  findOutside,
  foldCase,
  isAt,
  partsOf,
  tableReferences,
  type Word,
  wordsOf,
} from '../../common/sql/index.ts';
import { canShadow, withShadowedTables } from './shadowed-tables.ts';

const PREFIX = 'pragma_';
const OWN_TABLES = `SELECT schema, name FROM pragma_table_list WHERE name LIKE '${PREFIX}%'`;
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
export async function withPragmaAnswers(
  sql: string,
  queryOf: (pragma: string) => string | undefined,
  run: (query: string) => Promise<{ readonly rows: readonly (readonly unknown[])[] }>,
): Promise<string> {
  const queries = new Map<string, string>();
  for (const pragma of pragmaTablesIn(sql)) {
    const query = queryOf(pragma);
    if (query !== undefined) queries.set(PREFIX + pragma, query);
  }
  if (queries.size === 0) return sql;
  const own = (await run(OWN_TABLES)).rows.map((row) => row.map((text) => foldCase(String(text))));
  const words = wordsOf(sql);
  const { target } = classify(sql);
  const isStored = target?.type === 'view' || target?.type === 'trigger';
  for (const name of queries.keys()) {
    // The application's own tables and views hide that of a pragma, except where another schema is named.
    const owners = own.flatMap(([schema, table]) => (table === name ? schema : []));
    const isHidden = owners.length > 0 || definesTable(name, words);
    const schemas = schemasBefore(name, words).filter((schema) => !owners.includes(schema));
    if (isHidden && schemas.length === 0) {
      queries.delete(name);
      continue;
    }
    const isInMain = schemas.every((schema) => schema === 'main');
    if (!isHidden && !isStored && isInMain && canShadow(name, words)) continue;
    const pragma = name.slice(PREFIX.length);
    throw new QuorateError(
      'NOT_SUPPORTED',
      `${name} would not agree with PRAGMA ${pragma} in a view, in a trigger, or for a given schema: select from it directly, or use the pragma`,
    );
  }
  return withShadowedTables(sql, words, queries) ?? sql;
}

/** Returns the schemas with which a statement qualifies the name of a table. */
function schemasBefore(name: string, words: readonly Word[]): string[] {
  const tables = new Set(tableReferences(words));
  return words.flatMap((word, at) =>
    tables.has(word) && foldCase(word.written) === name && isAt(words, at - 1, '.')
      ? foldCase(words[at - 2]?.written ?? '')
      : [],
  );
}

/** Whether a statement begins with a common table expression of this name, which hides the pragma's table in all its parts. */
function definesTable(name: string, words: readonly Word[]): boolean {
  if (!isAt(words, 0, 'with')) return false;
  const first = isAt(words, 1, 'recursive') ? 2 : 1;
  const end = findOutside(words, ['select', 'values', 'insert', 'replace', 'update', 'delete']);
  return partsOf(words.slice(first, end)).some(([word]) => foldCase(word?.written ?? '') === name);
}
