import type { RunningMigration } from '../context.ts';
import type { MigrationCheck } from './check.ts';

/** Lets an online migration skip statements, and account for the rows that it has copied ahead of time. */
export function onlineWork({
  sql,
  context: { prepared },
}: RunningMigration): MigrationCheck | undefined {
  if (prepared === undefined) return undefined;
  return {
    follow(statement, execute) {
      if (prepared.skips(statement)) return;
      execute();
      prepared.after(sql, statement);
    },
  };
}
