import type { Rename } from '../../../common/sql/index.ts';
import type { StatementGuard } from './statement-guard.ts';

/**
 * The names by which a caller knows the tables and columns of a database. Each list of renames is in the order in which
 * they are undone, the newest first.
 */
export interface Naming {
  /** Renames that the caller's release does not know. The caller sees the schema as it was without them. */
  readonly undone: readonly Rename[];
  /** Equal for all callers that see the same schema, and who can therefore share a connection; '' = the stored one. */
  readonly schemaKey: string;
  /**
   * For a caller whose release is unknown: the `undone` of each older release that is still running. Such a caller sees
   * the stored schema, but each of its statements may be written for one of these releases instead.
   */
  readonly alternatives: readonly (readonly Rename[])[];
  /**
   * Columns of views that read as NULL for this caller, each as `view.column`. That is how the triggers of a column
   * change find out which release is writing, although they are plain SQL.
   */
  readonly nullColumns: readonly string[];
  /** Set if the caller's statements were written for an earlier schema, and may mean something else now. */
  readonly guard?: StatementGuard;
}

/** The naming of a caller that knows all renames. */
export const STORED_NAMES: Naming = {
  undone: [],
  schemaKey: '',
  alternatives: [],
  nullColumns: [],
};

/** Returns the naming of a release that does not know these renames. */
export function oldNames(undone: readonly Rename[]): Naming {
  if (undone.length === 0) return STORED_NAMES;
  return { ...STORED_NAMES, undone, schemaKey: JSON.stringify(undone) };
}

/** Returns the naming of a caller that may belong to the newest release, or to one that lacks one list of renames. */
export function eitherNames(alternatives: Naming['alternatives']): Naming {
  return alternatives.length === 0 ? STORED_NAMES : { ...STORED_NAMES, alternatives };
}

/** Returns a naming whose caller also reads NULL from these columns of views. */
export function withNullColumns(naming: Naming, nullColumns: readonly string[]): Naming {
  if (nullColumns.length === 0) return naming;
  return { ...naming, nullColumns, schemaKey: naming.schemaKey + JSON.stringify(nullColumns) };
}

/** Whether a caller may use a name that a migration has renamed. */
export function hasOldNames({ undone, alternatives }: Naming): boolean {
  return undone.length > 0 || alternatives.length > 0;
}
