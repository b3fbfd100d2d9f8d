import type { FollowerReport, NodeStatusReport } from '../client/index.ts';
import {
  conditionOf,
  EVIDENCE_LIMIT_MS,
  type HealthEvidence,
  type HealthFacts,
  type Member,
} from '../common/base/index.ts';

/** A member that lags by more entries than this cannot catch up in moments. */
const LAG_MAX = 10_000;

/**
 * Returns what a member is judged by. `own` is its status, if it reports one, and `seen` is what the leader reports of
 * it. The leader's view counts where the member reports no evidence, and where it shows what the member has yet to find.
 */
export function memberFacts(
  own: Pick<NodeStatusReport, 'health' | 'quarantined' | 'diskFull'> | undefined,
  seen: FollowerReport | undefined,
): HealthFacts {
  const { health, quarantined, diskFull } = own ?? {};
  const fromLeader = seen?.health ?? evidenceWithoutTimes(seen);
  if (health === undefined) return { health: fromLeader, quarantined, diskFull };
  const isUnaware =
    conditionOf({ health }) === 'healthy' && conditionOf({ health: fromLeader }) === 'cut-off';
  return { health: isUnaware ? fromLeader : health, quarantined, diskFull };
}

/** Names those of `members` on which neither they nor the leader report any evidence. */
export function missingEvidenceWarnings(
  members: readonly Member[],
  states: readonly NodeStatusReport[],
): string[] {
  const reports = [...states, ...states.flatMap(({ followers }) => followers)];
  const addresses = members
    .filter(({ role }) => role !== 'spare')
    .filter(({ id }) => !reports.some((each) => each.id === id && each.health !== undefined))
    .map(({ address }) => address);
  if (addresses.length === 0) return [];
  return [
    `it is not known whether the disks work on ${addresses.join(', ')}, because earlier releases and C dqlite do not report that`,
  ];
}

/**
 * For leaders up to 86e31e1d, which report a follower's state and lag but no times. Of such a leader itself, and of the
 * followers of a C dqlite leader, nothing is known but that they answer.
 */
function evidenceWithoutTimes(seen: FollowerReport | undefined): HealthEvidence {
  const { state, lag = 0 } = seen ?? {};
  return {
    roundTripAgeMs: state === 'silent' ? undefined : 0,
    caughtUpAgeMs: state === 'snapshot' || lag > LAG_MAX ? undefined : 0,
    diskWaitMs: 0,
    limitMs: EVIDENCE_LIMIT_MS,
  };
}
