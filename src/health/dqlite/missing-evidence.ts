import type { FollowerReport, StatusReport } from '../../client/index.ts';
import type { HealthEvidence, Member } from '../../common/base/index.ts';
import { EVIDENCE_LIMIT_MS } from '../../common/cluster/index.ts';

/* Serves C dqlite: its nodes report no evidence of their progress. */

/** A member that lags by more entries than this cannot catch up in moments. */
const LAG_MAX = 10_000;

/** Names those of `members` on which neither they nor the leader report any evidence. */
export function missingEvidenceWarnings(
  members: readonly Member[],
  states: readonly StatusReport[],
): string[] {
  const reports = [...states, ...states.flatMap(({ followers }) => followers)];
  const addresses = members
    .filter(({ role }) => role !== 'spare')
    .filter(({ id }) => !reports.some((each) => each.id === id && each.health !== undefined))
    .map(({ address }) => address);
  if (addresses.length === 0) return [];
  return [
    `it is not known whether the disks work on ${addresses.join(', ')}, because C dqlite does not report that`,
  ];
}

/** Of a C leader and its followers, nothing is known but that they answer. */
export function evidenceWithoutTimes(seen: FollowerReport | undefined): HealthEvidence {
  const { state, lag = 0 } = seen ?? {};
  return {
    roundTripAgeMs: state === 'silent' ? undefined : 0,
    caughtUpAgeMs: state === 'snapshot' || lag > LAG_MAX ? undefined : 0,
    diskWaitMs: 0,
    limitMs: EVIDENCE_LIMIT_MS,
  };
}
