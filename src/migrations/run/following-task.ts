import { emptyState, pending } from '../../common/migration-rules/index.ts';
import type { CoordinatorState, MigrateTask } from './coordinator-state.ts';

/**
 * Returns the migration that may be sent right after this instance has applied one; undefined = it must register first.
 *
 * While the instance builds a new database, the leader's answer to a registration would only name the next file. But it
 * costs time in proportion to the number of migrations, so that building would take quadratic time.
 */
export function followingTask(
  { mode, lists, round }: CoordinatorState,
  { migrations, step: applied }: MigrateTask,
): MigrateTask | undefined {
  // Namespaces take turns, since one may need the tables of another.
  if (!round.isBuilding || mode !== 'coordinate' || lists.length > 1) return undefined;
  const { program, namespace } = migrations;
  const version = program.ordinal(applied.name);
  if (version === undefined || version >= program.min) return undefined;
  const [entry, ...others] = pending(program, { ...emptyState(namespace), version });
  const step = migrations.step(entry.name);
  if (others.length > 0 || step?.step !== 'sql' || (step.hooks ?? entry.tasks) !== undefined)
    return undefined;
  return { kind: 'migrate', migrations, step, version };
}
