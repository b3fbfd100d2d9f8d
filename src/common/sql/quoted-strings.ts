/**
 * The comment with which a statement asks for SQLite's rule that an unknown name in double quotes is a string. As part
 * of the text, it takes every path and passes every statement cache, and a C leader ignores it.
 */
const HINT = '/*quorate:dqs*/';
/** A node puts EXPLAIN before a statement in order to examine it. */
const EXPLAINED_HINT = `EXPLAIN ${HINT}`;
/** The end of SQLite's message about an unknown name in double quotes. */
export const QUOTED_STRING_ADVICE = 'should this be a string literal in single-quotes?';

export function withQuotedStrings(sql: string): string {
  return sql.includes('"') ? HINT + sql : sql;
}

export function allowsQuotedStrings(sql: string): boolean {
  return sql.startsWith(HINT) || sql.startsWith(EXPLAINED_HINT);
}

export function withoutQuotedStrings(sql: string): string {
  return sql.startsWith(HINT) ? sql.slice(HINT.length) : sql;
}
