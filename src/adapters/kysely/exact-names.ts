import { tokens } from '../../common/sql/index.ts';

/** Maximum number of query texts in the cache. Programs have few distinct queries. */
const TEXTS_MAX = 512;
const known = new Map<string, string>();

/**
 * Returns the statement with backquotes around its names. SQLite reads an unknown name in double quotes as a text, so a
 * misspelt column would be compared, or sorted by, as a text.
 */
export function exactNames(sql: string): string {
  let exact = known.get(sql);
  if (exact === undefined) {
    exact = '';
    for (const { kind, start, end } of tokens(sql)) {
      const token = sql.slice(start, end);
      exact += kind === 'quoted' && token.startsWith('"') ? backquoted(token) : token;
    }
    if (known.size >= TEXTS_MAX) known.clear();
    known.set(sql, exact);
  }
  return exact;
}

function backquoted(name: string): string {
  return `\`${name.slice(1, -1).replaceAll('""', '"').replaceAll('`', '``')}\``;
}
