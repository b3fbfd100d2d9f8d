import { systemClock } from '../../common/platform/index.ts';
import { replay } from '../../core/machine/index.ts';
import { withEngine } from '../../host/index.ts';
import {
  dryRunRequest,
  type LintFinding,
  type Migrations,
  replayFindings,
} from '../../migrations/index.ts';

/**
 * Checks lists of migrations without a cluster: lints their SQL, and applies them to an empty database in memory, with
 * the code that a leader uses. `only` has, for each list, the migrations to report; undefined = all.
 */
export function checkWithoutCluster(
  lists: readonly Migrations[],
  only: readonly (ReadonlySet<string> | undefined)[] = [],
): LintFinding[] {
  return withEngine((engine) => {
    const requests = lists.map((list) => dryRunRequest(list, 'without rows'));
    return replay(engine, systemClock, requests).flatMap((tried, i) => {
      return replayFindings(lists[i], tried, only[i]);
    });
  });
}
