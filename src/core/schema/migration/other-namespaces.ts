import type { DryRunRequest, MigrationDryRun } from '../../../common/migration-rules/index.ts';

/** Applies the migrations of a request to the copy, as the requests before it have left it. */
export type TryOnCopy = (
  request: DryRunRequest,
) => Generator<undefined, readonly MigrationDryRun[]>;

/**
 * Finds out whether the migration `name`, which has just failed, needs the pending migrations of other namespaces. These
 * are applied in turns, as an instance would, and then it is tried again. If one of them cannot be tried, it may be the
 * one that is needed.
 */
export function* needsOtherNamespaces(
  request: DryRunRequest,
  name: string,
  tryOnCopy: TryOnCopy,
): Generator<undefined, boolean> {
  const plain = { ...request, repeats: false, others: [] };
  let rounds = 0;
  for (let hasApplied = true; hasApplied; rounds++) {
    hasApplied = false;
    for (const other of request.others) {
      const tried = yield* tryOnCopy({ ...plain, ...other });
      const end = tried.find(({ kind, outcome }) => kind !== 'contract' && outcome !== 'applied');
      if (end?.outcome === 'skipped') return true;
      hasApplied ||= tried.some(({ outcome }) => outcome === 'applied');
    }
  }
  if (rounds === 1) return false;
  const steps = request.steps.filter((step) => step.name === name);
  const again = yield* tryOnCopy({ ...plain, steps });
  return again.some(({ outcome }) => outcome === 'applied');
}
