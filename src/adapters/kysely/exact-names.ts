import { TextCache } from '../../common/base/index.ts';
import { backquoted, tokens, unquoted } from '../../common/sql/index.ts';

const known = new TextCache<string>();

/**
 * Replaces the double quotes around names by backquotes. SQLite reads an unknown name in double quotes as a string
 * literal, so a query would silently compare with, or sort by, the text of a misspelt column name.
 */
export function exactNames(sql: string): string {
  let exact = known.get(sql);
  if (exact === undefined) {
    exact = '';
    for (const { kind, start, end } of tokens(sql)) {
      const token = sql.slice(start, end);
      exact += kind === 'quoted' && token.startsWith('"') ? backquoted(unquoted(token)) : token;
    }
    known.set(sql, exact);
  }
  return exact;
}
