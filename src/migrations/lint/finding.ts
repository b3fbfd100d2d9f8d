/** Kinds of problems in a migration; docs/migrations/check-migrations.md says what the letters mean. */
export type LintCode =
  | `D${1 | 2 | 3 | 4 | 5}`
  | `C${1 | 2 | 3}`
  | `S${1 | 2 | 3 | 4 | 5 | 6}`
  | `N${1 | 2}`
  /** T1 (BEGIN or COMMIT in a migration) is no longer reported, because the leader removes these statements. */
  | `T${1 | 2 | 3 | 4 | 5 | 6}`
  | `V${1 | 2 | 3 | 4 | 5}`
  | `O${1 | 2 | 3 | 4 | 5 | 6 | 7}`;

/** One certain or possible problem. */
export interface LintFinding {
  readonly code: LintCode;
  /** 'error': the migration will fail, lose data or break older code; 'warn': review it; 'info': nothing to do. */
  readonly level: 'error' | 'warn' | 'info';
  readonly migration: string;
  /** Number of the statement, from 1; undefined if the finding is about the whole migration. */
  readonly statement: number | undefined;
  /** Line (from 1) on which the statement begins in the migration's file, or in its SQL string if it has no file. */
  readonly line?: number | undefined;
  /** Table of the finding, in lower case. */
  readonly table?: string | undefined;
  readonly text: string;
  readonly fix: string;
}

export function finding(
  code: LintCode,
  level: LintFinding['level'],
  migration: string,
  text: string,
  fix: string,
): LintFinding {
  return { code, level, migration, statement: undefined, text, fix };
}
