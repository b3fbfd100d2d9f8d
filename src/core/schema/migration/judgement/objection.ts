/** Why older code cannot keep running after a migration, in the words of the migration's author. */
export interface Objection {
  /** A clause about the migration: 'it drops the column user.nick'. */
  readonly why: string;
  /** What to write instead, if there is a way without a pause. */
  readonly fix?: string | undefined;
  /** True if the migration has failed on the current rows, so that it may be judged again once they are corrected. */
  readonly isUndecided?: boolean | undefined;
  /** If set, only code that knows one of these is concerned. */
  readonly subjects?: readonly Subject[];
}

/** An object of the schema, or a column of a table, under its name before the migration. */
export interface Subject {
  readonly type: string;
  readonly name: string;
  readonly column?: string;
}

export const ANYWAY = 'if the older release works with that, add -- quorate: kind=expand';
export const NULL_BY_DEFAULT = 'to avoid the downtime, let the new column be NULL by default';

/** Returns the advice to use a column change. `rest` is the line after the column's name. */
export function changeLine(table: string, column: string, rest: string): string {
  return `to avoid the downtime, replace the statement with this line: -- quorate: change=${table}.${column} to ${rest}`;
}

export const DROP_LATER =
  'if only older code uses the dropped objects, drop them in a migration of its own and add -- quorate: kind=contract, so that new instances need not wait for it';
