import { refuseUnknownOptions } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { dryRunFromScratch } from '../../core/machine/index.ts';
import { withEngine } from '../../host/index.ts';
import { dryRunRequest, findingsFromScratch, lintFromScratch } from '../../migrations/index.ts';
import type { LintFinding, Migrations } from '../../migrations/public.ts';

/**
 * Checks lists of migrations without a cluster: lints their SQL, and applies them to an empty database in memory, with
 * the code that a leader uses. `only` has, for each list, the migrations to report; undefined = all.
 */
export function checkWithoutCluster(
  lists: readonly Migrations[],
  only: readonly (ReadonlySet<string> | undefined)[] = [],
): LintFinding[] {
  return withEngine((engine) => {
    const requests = lists.map((list) => dryRunRequest(list, 'without rows', { repeats: true }));
    return dryRunFromScratch(engine, systemClock, requests).flatMap((tried, i) => {
      return findingsFromScratch(lists[i], tried, only[i]);
    });
  });
}

/**
 * Finds statements that destroy data, break older code or cannot run. To learn the schema, it applies the migrations to an
 * empty database in memory. `quorate migrate check` and `planMigrations` also report SQL errors, and which migrations
 * would wait for older instances. `only` restricts the findings to these migrations, such as the pending ones.
 * @example const errors = lintMigrations(migrations).filter(({ level }) => level === 'error');
 */
export function lintMigrations(
  migrations: Migrations,
  options: { readonly only?: ReadonlySet<string> | undefined } = {},
): LintFinding[] {
  refuseUnknownOptions('lintMigrations()', options, ['only']);
  const request = dryRunRequest(migrations, 'without rows', { passesFunctions: true });
  const [tried] = withEngine((engine) => dryRunFromScratch(engine, systemClock, [request]));
  return lintFromScratch(migrations, tried, options.only);
}
