import type { CreateCheck } from './checks/check.ts';
import type { RunningMigration } from './context.ts';

/** Returns a check that refuses nothing, and says how far a migration has come, as in "statement 2 of 5". */
export function statementProgress(
  report: (progress: string) => void,
): CreateCheck<RunningMigration> {
  return ({ script, context }) => {
    if (context.lacksRows) return undefined;
    const total = script === undefined ? '' : ` of ${script.statements.length}`;
    let begun = 0;
    return {
      prepareFor: () => report(`statement ${++begun}${total}`),
      end: () => report('final checks'),
    };
  };
}
