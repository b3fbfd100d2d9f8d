import { foldCase, sameName } from './names.ts';
import { isAt, nameAt, partsIn, type Word, wordsOf } from './words.ts';

/** A row of sqlite_schema. */
interface Definition {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
}

/**
 * Returns the option `content` of an FTS5 table, for which SQLite has no pragma: the name of its external content, or ''
 * if it is contentless. Undefined if the table stores its own content, or if `create` defines something else.
 */
export function fts5ContentOption(create: string): string | undefined {
  return fts5Option(create, 'content');
}

/** Returns an option of an FTS5 table; undefined if it is not set, or if `create` defines something else. */
export function fts5Option(
  create: string,
  name: 'content' | 'content_rowid' | 'columnsize' | 'locale' | 'contentless_unindexed',
): string | undefined {
  const option = fts5Arguments(create)?.find((part) => isAt(part, 0, name, '='));
  return option && (option[2]?.written ?? '');
}

export function isFts5(create: string): boolean {
  return fts5Arguments(create) !== undefined;
}

function fts5Arguments(create: string): readonly (readonly Word[])[] | undefined {
  const words = wordsOf(create);
  if (!isAt(words, 0, 'create', 'virtual', 'table')) return undefined;
  const module = nameAt(words, nameAt(words, 3).end + 1);
  return module.name === 'fts5' ? partsIn(words, module.end) : undefined;
}

/**
 * Returns the FTS5 tables with external content that no longer match it once the tables `replaced` have the rows of
 * another time. An index that is replaced together with all its content still matches.
 */
export function outdatedFullTextIndexes(
  schema: readonly Definition[],
  replaced: readonly string[],
): string[] {
  const isReplaced = (table: string): boolean => replaced.some((each) => sameName(each, table));
  return schema.flatMap(({ name, sql }) => {
    const content = fts5ContentOption(sql);
    const tables = content ? tablesBehind(content, schema) : [];
    return tables.some((table) => isReplaced(table) !== isReplaced(name)) ? name : [];
  });
}

/**
 * Returns the table of this name, or all tables that a view mentions. SQLite's authorizer would miss a table that is only
 * joined with USING, and could not compile a view that has lost a column.
 */
export function tablesBehind(content: string, schema: readonly Definition[]): string[] {
  const names = new Set([foldCase(content)]);
  const views = schema.filter(({ type }) => type === 'view');
  // The iteration also visits the names that it adds.
  for (const name of names) {
    const view = views.find((each) => sameName(each.name, name));
    for (const { written } of wordsOf(view?.sql ?? '')) names.add(foldCase(written));
  }
  return schema.flatMap(({ type, name }) =>
    type === 'table' && names.has(foldCase(name)) ? name : [],
  );
}
