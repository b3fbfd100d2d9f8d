import { inLine } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import type { PendingList } from '../inspect/dry-run-request.ts';
import { knownEntries } from '../inspect/goal.ts';
import type { Step } from '../steps.ts';

/**
 * Returns the migrations after the schema `version`, without contracts, as far as a dry run can prove anything. It cannot
 * know what a function, a hook or a task does, so the list ends at the first of these. The hook and the tasks before
 * the migration `due` have already run.
 */
export function provableSteps(migrations: Migrations, version: number, due?: string): Step[] {
  const steps: Step[] = [];
  for (const { name, tasks } of knownEntries(migrations).filter(inLine)) {
    if ((migrations.program.ordinal(name) ?? 0) <= version) continue;
    const step = migrations.step(name);
    if (step === undefined) break;
    if (name !== due && (step.hooks?.before ?? tasks) !== undefined) break;
    steps.push(step);
    if (step.step === 'code' || step.hooks?.after !== undefined) break;
  }
  return steps;
}

/** Returns what the instance's other namespaces have yet to apply, given the schema version of each. */
export function pendingElsewhere(
  lists: readonly Migrations[],
  namespace: string,
  versionOf: (namespace: string) => number,
): PendingList[] {
  return lists.flatMap((migrations) => {
    const version = versionOf(migrations.namespace);
    if (migrations.namespace === namespace || version >= migrations.program.max) return [];
    const names = provableSteps(migrations, version).map(({ name }) => name);
    return { migrations, only: new Set(names) };
  });
}
