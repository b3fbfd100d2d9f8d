import type { FollowerReport, StatusReport } from '../client/index.ts';
import { conditionOf, type HealthFacts } from '../common/cluster/index.ts';
import { evidenceWithoutTimes } from './dqlite/missing-evidence.ts';

/**
 * Returns what a member is judged by. `own` is its status, if it reports one, and `seen` is what the leader reports of
 * it. The leader's view counts where the member reports no evidence, and where it shows what the member has yet to find.
 */
export function memberFacts(
  own: Pick<StatusReport, 'health' | 'quarantined' | 'diskFull'> | undefined,
  seen: FollowerReport | undefined,
): HealthFacts {
  const { health, quarantined, diskFull } = own ?? {};
  const fromLeader = seen?.health ?? evidenceWithoutTimes(seen);
  if (health === undefined) return { health: fromLeader, quarantined, diskFull };
  const isUnaware =
    conditionOf({ health }) === 'healthy' && conditionOf({ health: fromLeader }) === 'cut-off';
  return { health: isUnaware ? fromLeader : health, quarantined, diskFull };
}

/**
 * Returns how many of the leader's entries a member lacks. Until the member has acknowledged one, as with a full disk
 * after an election, only its own status shows what it has.
 */
export function lagOf(
  seen: FollowerReport | undefined,
  own: Pick<StatusReport, 'stored'> | undefined,
  leader: Pick<StatusReport, 'lastIndex'> | undefined,
): number | undefined {
  if (seen?.match !== 0 || own === undefined || leader === undefined) return seen?.lag;
  return own.stored < leader.lastIndex ? leader.lastIndex - own.stored : seen.lag;
}
