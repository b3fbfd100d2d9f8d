import type { SchemaScript } from '../../../../common/migration-rules/index.ts';
import { foldCase, type Rename } from '../../../../common/sql/index.ts';
import { type InternalSql, inSavepoint, isSqlError } from '../../../engine/index.ts';
import { readCatalog } from '../catalog.ts';
import { TableTracker } from '../table-tracker.ts';
import type { AppliedRenames } from './applied-renames.ts';
import {
  derivedColumns,
  redoRenames,
  undoRenames,
  vectorIndexWords,
  viewAndTriggerWords,
  whyReused,
  whyUnreadable,
} from './schema-names.ts';

/** Earlier renames that cannot be undone any more, the newest first, and why. */
export interface LostRenames {
  readonly lost: readonly AppliedRenames[];
  readonly why: string;
}

/**
 * Checks after a migration's statements whether the renames of earlier migrations can still be undone; undefined = they
 * can. They cannot if it has reused an old name or dropped a new one, or put a new one into a vector index or a
 * virtual table. `own` are the renames of the migration itself.
 */
export function lostRenames(
  sql: InternalSql,
  script: SchemaScript | undefined,
  own: readonly Rename[],
  earlier: readonly AppliedRenames[],
): LostRenames | undefined {
  const isNamed = ({ table = '', from, to }: Rename): boolean =>
    [table, from, to].some((name) => script?.names.has(foldCase(name)) !== false);
  if (script?.definesSchema === false) return undefined;
  if (!earlier.some(({ renames }) => renames.some(isNamed))) return undefined;
  let found: LostRenames | undefined;
  for (let kept = earlier.length; kept > 0; kept--) {
    const undone = [...own, ...earlier.slice(0, kept).flatMap(({ renames }) => renames)];
    const why = whyNotUndone(sql, undone);
    if (why === undefined) break;
    found = { lost: earlier.slice(kept - 1), why };
  }
  return found;
}

/** Undoes renames and repeats them. A view or trigger comes back changed if an old name means something else in it. */
function whyNotUndone(sql: InternalSql, undone: readonly Rename[]): string | undefined {
  const names = new Set(
    undone.flatMap(({ table = '', from, to }) => [table, from, to].map(foldCase)),
  );
  const current = readCatalog(sql, names);
  const columns = derivedColumns(sql, current);
  try {
    return inSavepoint(sql, () => {
      undoRenames(sql, undone);
      const old = readCatalog(sql, names);
      const unreadable = whyUnreadable(columns, derivedColumns(sql, old));
      const tracker = new TableTracker(sql, old);
      redoRenames(sql, undone, tracker);
      // Vectors are checked and searched by the stored definition, whose new names older code does not have.
      const index = firstChanged(vectorIndexWords(current), vectorIndexWords(old));
      const object = firstChanged(
        viewAndTriggerWords(current),
        viewAndTriggerWords(readCatalog(sql, new Set())),
      );
      return (
        // A later rename may have taken an old name. Feeds and callers that declare nothing cannot tell which is meant.
        whyReused(tracker.renames, current) ??
        (index && `the vector index ${index} uses a renamed table or column`) ??
        unreadable ??
        (object && `${object} uses the old name of a renamed table or column for something else`)
      );
    });
  } catch (error) {
    if (!isSqlError(error)) throw error;
    return error.message;
  }
}

function firstChanged(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): string | undefined {
  return [...after].find(([key, words]) => before.get(key) !== words)?.[0];
}
