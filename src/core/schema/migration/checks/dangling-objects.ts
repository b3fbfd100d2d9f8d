import { QuorateError } from '../../../../common/base/index.ts';
import type { GuardedSql } from '../context.ts';
import { brokenObjects } from './broken-objects.ts';
import type { MigrationCheck } from './check.ts';

/** Throws DANGLING_OBJECT if a migration breaks a view, a trigger or a foreign key. */
export function danglingObjects({
  sql,
  script,
  options,
  before,
}: GuardedSql): MigrationCheck | undefined {
  // SQLite lets a file break a view that only the next one drops.
  if (script?.definesSchema === false || options.lenient) return undefined;
  const brokenBefore = brokenObjects(sql, before, false);
  return {
    check(after) {
      for (const [name, reason] of brokenObjects(sql, after, false)) {
        if (brokenBefore.has(name)) continue;
        const why = `after the migration, the ${name} would no longer work: ${reason}`;
        throw new QuorateError('DANGLING_OBJECT', why);
      }
    },
  };
}
