import { QuorateError } from '../../../../common/base/index.ts';
import type { ColumnChange } from '../../../../common/migration-rules/index.ts';

/** A column change with the name of the migration that is being applied. */
export interface NamedChange extends ColumnChange {
  readonly migration: string;
}

/** The remedy if columns cannot be changed while two releases write them. */
export const REBUILD = 'rebuild the table in a breaking migration (rebuildTable)';

/** Returns the error for a column change that would not be exact. */
export function refusal({ migration, table, old }: NamedChange, why: string): QuorateError {
  const message = `${migration} cannot change ${table}.${old.join(', ')}: ${why}`;
  return new QuorateError('PRECHECK_FAILED', message);
}
