import { FUNCTION } from '../wasm/sqlite-exports.ts';
import type { SqlFunction, SqliteLibrary } from '../wasm/sqlite-library.ts';

/** The functions that FTS5 overloads, with their numbers of arguments; -1 = any. */
const OVERLOADED = { MATCH: 2, bm25: -1, highlight: -1, snippet: -1, fts5_get_locale: -1 };

/**
 * Returns replacements for SQLite's placeholders of these functions. Its own are not marked as innocuous, so with an
 * untrusted schema (M17), no view or trigger could search. A placeholder runs only if it is not applied to a full-text index.
 */
export function fullTextFunctions(library: SqliteLibrary): SqlFunction[] {
  return Object.entries(OVERLOADED).map(([name, arity]) => {
    const message = library.allocateText(`unable to use function ${name} in the requested context`);
    return library.sqlFunction(name, arity, FUNCTION.innocuous, (context) => {
      library.exports.sqlite3_result_error(context, message, -1);
    });
  });
}
