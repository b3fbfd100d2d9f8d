import type { MigrationKind, RenameTerms } from './manifest.ts';
import { renamedNames } from './renames.ts';
import { namesOf } from './script.ts';

/** A migration as an instance declares it. `sql` is missing for one that is code or a backfill. */
interface Step {
  readonly name: string;
  readonly kind?: MigrationKind | undefined;
  readonly sql?: string;
  readonly origin?: { readonly isMade?: boolean | undefined } | undefined;
}

/**
 * Returns the terms of a migration of the kind `expand` that renames something; undefined for any other migration.
 * `steps` is the whole list.
 */
export function renameTerms(step: Step, steps: readonly Step[]): RenameTerms | undefined {
  if (step.sql === undefined || step.kind !== 'expand') return undefined;
  const old = renamedNames(step.sql);
  if (old.length === 0) return undefined;
  const at = steps.indexOf(step);
  const tables = namesOf(step.sql).filter((_, i, all) => all[i - 1] === 'table');
  const mayUseOldNames = (other: Step): boolean => {
    // The SQL of a column change only outlines its last step, which may use any column of the table.
    const names = other.origin?.isMade === true ? [...old, ...tables] : old;
    return other.sql === undefined || namesOf(other.sql).some((name) => names.includes(name));
  };
  const after = steps
    .slice(0, at)
    .filter((other) => other.kind === 'contract' && mayUseOldNames(other))
    .map(({ name }) => name);
  const next = steps.at(at + 1);
  const isOwnEnd = next?.origin?.isMade === true && next.name === `${step.name}.drop`;
  return { after, until: isOwnEnd ? next.name : undefined };
}
