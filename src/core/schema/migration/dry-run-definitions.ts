import type {
  DryRunRequest,
  NeedlessRebuild,
  WrongDefault,
} from '../../../common/migration-rules/index.ts';
import type { CreateCheck } from './checks/check.ts';
import { wrongDefaults, wrongDefaultsInRows } from './checks/wrong-defaults.ts';
import type { RunningMigration } from './context.ts';
import { NeedlessRebuilds } from './needless-rebuilds.ts';

interface Result {
  wrongDefaults?: readonly WrongDefault[] | undefined;
  needlessRebuilds?: readonly NeedlessRebuild[] | undefined;
}

/**
 * Returns the check of a migration's new definitions. A dry run that decides on a release refuses what the leader would. One
 * that is linted refuses nothing, and notes what it finds in `result`.
 */
export function definitionCheck(
  { guardsDefaults, withoutCounts, fromScratch }: DryRunRequest,
  result: Result,
): CreateCheck<RunningMigration> {
  return (migration) => {
    if (guardsDefaults) return wrongDefaultsInRows(migration);
    if (withoutCounts || fromScratch) return undefined;
    const hasRebuilds = Boolean(migration.script?.rebuilds.length);
    const rebuilds = hasRebuilds ? new NeedlessRebuilds(migration) : undefined;
    return {
      prepareFor: (statement) => rebuilds?.inspect(statement),
      check(after) {
        result.wrongDefaults = wrongDefaults(migration, after);
        result.needlessRebuilds = rebuilds?.found(after);
      },
    };
  };
}
