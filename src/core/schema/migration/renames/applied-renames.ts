import type { Rename } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';

/** The renames of one applied migration, as its row in the history stores them. */
export interface AppliedRenames {
  readonly namespace: string;
  readonly version: number;
  /** In the order in which they are undone. */
  readonly renames: readonly Rename[];
  /** Name of a `contract` migration. Until it is applied, callers that declare nothing may use the old names. */
  readonly until: string | undefined;
}

/** Returns the migrations whose renames can be undone for older code, the newest first. */
export function appliedRenames(sql: InternalSql): AppliedRenames[] {
  const rows = sql.texts`select ns, cast(version as text), x ->> 'renames', x ->> 'until'
    from __quorate_schema_history where kind = 'expand' and x ->> 'renames' is not null order by seq desc`;
  return rows.map(([namespace, version, renames, until]) => ({
    namespace,
    version: Number(version),
    renames: JSON.parse(renames),
    until: until || undefined,
  }));
}

/** Returns the renames that an instance does not know. `knows` has its newest schema version in each namespace. */
export function renamesAfter(
  applied: readonly AppliedRenames[],
  knows: ReadonlyMap<string, number>,
): Rename[] {
  return applied
    .filter(({ namespace, version }) => version > (knows.get(namespace) ?? version))
    .flatMap(({ renames }) => renames);
}
