import type { GuardedSql, MigrationContext, RunningMigration, RunningSql } from '../context.ts';
import type { CreateCheck } from './check.ts';
import { checkQueries } from './check-queries.ts';
import { keptCounters } from './counters.ts';
import { danglingObjects } from './dangling-objects.ts';
import { emptiedIndexes } from './emptied-indexes.ts';
import { foreignKeyActions, foreignKeyLosses } from './foreign-keys.ts';
import { lateContract } from './late-contract.ts';
import { copiedNames } from './missing-columns.ts';
import { movedRowids } from './moved-rowids.ts';
import { olderSchemas, olderStatementsAndNames } from './older-releases.ts';
import { onlineWork } from './online-work.ts';
import { openColumnChanges } from './open-column-changes.ts';
import { recreatedObjects } from './recreated-objects.ts';
import { rowCounts } from './row-counts.ts';
import { ruinedIndexes } from './ruined-indexes.ts';

/** The checks that also apply to the plan for an online migration. */
export const STATEMENT_CHECKS: readonly CreateCheck<RunningSql>[] = [
  // It reads changes(), so no other check may have written since the previous statement.
  copiedNames,
  ruinedIndexes,
  recreatedObjects,
];

/** The checks for lost data (MI7), which also apply to repeatable SQL. They come after `foreignKeyActions`. */
export const LOSS_CHECKS: readonly CreateCheck<GuardedSql>[] = [
  rowCounts,
  foreignKeyLosses,
  danglingObjects,
];

/** Returns all checks of a migration, in their order. The first that objects gives the error. */
export function allChecks({ checks = [] }: MigrationContext): CreateCheck<RunningMigration>[] {
  return [
    onlineWork,
    ...STATEMENT_CHECKS,
    olderSchemas,
    // The checks below compile each statement, and must see the actions that it will run with.
    foreignKeyActions,
    lateContract,
    ...checks,
    ...LOSS_CHECKS,
    movedRowids,
    emptiedIndexes,
    keptCounters,
    openColumnChanges,
    checkQueries,
    olderStatementsAndNames,
    // It is innermost, so that it has noted a statement's renames when the others look.
    ({ tracker }) => tracker,
  ];
}
