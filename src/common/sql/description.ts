import { classify } from './classify.ts';
import { withoutQuotedStrings } from './quoted-strings.ts';
import { statementStart } from './tokenizer.ts';

/*
 * Unlike the request Describe, a query for a description runs wherever a statement does, and so sees what its transaction
 * and connection have created. It is an EXPLAIN with a comment, so a server that ignores the comment runs nothing either.
 */

const HINT = '/*quorate:description*/';
export const EXPLAIN = 'EXPLAIN QUERY PLAN ';
/** The answer's only column. Its one row has a `StatementDescription` as JSON. */
export const DESCRIPTION_COLUMN = 'quorate_description';

export interface StatementDescription {
  /** sqlite3_stmt_readonly */
  readonly readonly: boolean;
  /** The names with their prefix, or '' for a plain `?`. */
  readonly parameters: readonly string[];
  readonly columns: ColumnOrigin[];
}

/** A result column. What SQLite does not know, as for an expression, is null. */
export interface ColumnOrigin {
  readonly name: string;
  readonly column: string | null;
  readonly table: string | null;
  readonly database: string | null;
  readonly type: string | null;
}

/** Returns the query that asks for a statement's description. It needs no parameters. */
export function descriptionQuery(sql: string): string {
  return (classify(sql).kind === 'explain' ? '' : EXPLAIN) + HINT + sql.slice(statementStart(sql));
}

/** Returns the statement whose description `sql` asks for, if it does. */
export function describedSql(sql: string): string | undefined {
  const text = withoutQuotedStrings(sql);
  const at = text.startsWith(EXPLAIN) ? EXPLAIN.length : 0;
  return text.startsWith(HINT, at) ? text.slice(at + HINT.length) : undefined;
}

/** Reads the answer to a `descriptionQuery`. It has none for a pragma, or from C dqlite. */
export function descriptionIn(answer: {
  readonly columns: readonly string[];
  readonly rows: readonly { readonly [column: number]: unknown }[];
}): StatementDescription | undefined {
  return answer.columns[0] === DESCRIPTION_COLUMN
    ? JSON.parse(String(answer.rows[0][0]))
    : undefined;
}

/**
 * What SQLite's manual says of `sqlite3_stmt_readonly` for each kind of statement. This is only for those without a
 * description: transaction control, which needs no node to be prepared, and what a node declines to compile.
 */
export function isReadOnlyKind(sql: string): boolean {
  const { kind, isRead, control } = classify(sql);
  if (control !== undefined) return (control.mode ?? 'deferred') === 'deferred';
  return isRead || kind === 'pragma' || kind === 'attach' || kind === 'detach';
}
