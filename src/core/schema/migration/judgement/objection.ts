import { plainIdentifier } from '../../../../common/sql/index.ts';

/** Why older code cannot keep running after a migration, in the words of the migration's author. */
export interface Objection {
  /** A clause about the migration: 'it drops the column user.nick'. */
  readonly why: string;
  /** What to write instead, if there is a way without a pause. */
  readonly fix?: string | undefined;
  /** The condition under which the author may waive it with `kind=expand`; undefined = that is never advised. */
  readonly waivableIf?: string | undefined;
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

export const IT_COPES = 'the older release works with that';
export const NULL_BY_DEFAULT = 'to avoid the downtime, let the new column be NULL by default';

/** Returns the advice to use a column change. `rest` gets the column's name as SQL, and returns the line after "to". */
export function changeLine(table: string, column: string, rest: (name: string) => string): string {
  const name = plainIdentifier(column);
  return `to avoid the downtime, try a column change, which is refused if the column does not allow one. Take only the change of this column out of the migration, and add a later file with this line, using the names that apply by then: -- quorate: change=${plainIdentifier(table)}.${name} to ${rest(name)}`;
}

export const DROP_LATER =
  'if only older code uses the dropped objects, drop them in a migration of its own and add -- quorate: kind=contract, so that new instances need not wait for it';

/**
 * Joins all objections to a migration into one. `kind=expand` waives them together, so it is advised only if each is
 * waivable, and under all their conditions.
 */
export function joined(objections: readonly Objection[]): Objection {
  const distinct = (of: (objection: Objection) => string | undefined): string[] => [
    ...new Set(objections.flatMap((each) => of(each) ?? [])),
  ];
  const why = distinct((each) => each.why).join('; ');
  if (!objections.every(({ fix, waivableIf }) => fix ?? waivableIf)) return { why };
  const fixes = distinct(({ fix }) => fix);
  if (!objections.every(({ waivableIf }) => waivableIf)) return { why, fix: fixes.join('; ') };
  const conditions = distinct(({ waivableIf }) => waivableIf).join(', and ');
  const waiver = `if ${conditions}, add -- quorate: kind=expand`;
  const canBeRewritten = objections.every(({ fix }) => fix);
  return { why, fix: canBeRewritten ? `${fixes.join('; ')}, or, ${waiver}` : waiver };
}
