import { keepChangesExact } from '../column-change/steps.ts';
import type { RunningMigration } from '../context.ts';
import type { MigrationCheck } from './check.ts';

/** Refuses a new schema that would make an unfinished column change inexact. */
export function openColumnChanges({
  context: { store },
  name,
  script,
  before,
}: RunningMigration): MigrationCheck | undefined {
  if (script?.definesSchema === false) return undefined;
  return { check: () => keepChangesExact(store, name, before) };
}
