import type { GuardedSql } from '../context.ts';
import type { MigrationCheck } from './check.ts';

/** Decides for each statement whether foreign keys act, and refuses a DROP whose meaning is unclear. */
export function foreignKeyActions({ keys }: GuardedSql): MigrationCheck {
  return {
    prepareFor: (statement) => keys.prepareFor(statement),
    follow: (statement, execute, position) => keys.follow(statement, execute, position),
    onFailure: (error) => keys.adviceOn(error),
    end: () => keys.checkDrops(),
  };
}

/** Refuses cleared references and new violations. */
export function foreignKeyLosses({ keys }: GuardedSql): MigrationCheck {
  return { check: (after, tableNames) => keys.check(after, tableNames) };
}
